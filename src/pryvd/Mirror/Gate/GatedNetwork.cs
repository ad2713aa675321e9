using System.Globalization;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Sender;

namespace Pryvd.Mirror.Gate;

/// <summary>The network namespace of one or more containers. Its rules stay when this object or its process ends.</summary>
internal sealed class GatedNetwork : IDisposable
{
    private const string OwnNamespace = "/proc/thread-self/ns/net";

    /// <summary>The least, first and greatest size of a TCP socket's send buffer, in the network of the calling thread.</summary>
    private const string SendBufferSizes = "/proc/sys/net/ipv4/tcp_wmem";

    private readonly Lock _gate = new();
    private readonly Dictionary<int, SharedLease> _leases = [];
    private readonly Descriptor _rules;
    private readonly PacketQueue _queue;
    private volatile uint[]? _siblings;
    private bool _acceptsConnections;
    private long _lapseBootMs;

    public GatedNetwork(Descriptor space, Outbox outbox)
    {
        using var own = Descriptor.OpenPath(OwnNamespace, Posix.ReadOnly);
        if (own.Stat().Id == space.Stat().Id)
        {
            throw new IOException("a container has the network of the node");
        }

        var nodeSizes = File.ReadAllText(SendBufferSizes);
        Posix.Check(Posix.setns(space.Number, 0), "entering a container's network");
        try
        {
            using var rules = NetlinkWriter.OpenSocket();
            using var packets = NetlinkWriter.OpenSocket();
            Address = ReadAddress();
            PrepareForDelays(rules, nodeSizes);

            // The queue's thread inherits this namespace, which it needs for nothing.
            _queue = new PacketQueue(packets, outbox, () => HasLease, FollowLease);
            _rules = rules.Share();
        }
        finally
        {
            if (Posix.setns(own.Number, 0) != 0)
            {
                Environment.FailFast("A thread could not leave the network of a container.");
            }
        }
    }

    /// <summary>The IPv4 address in the project's network, in the byte order of packets.</summary>
    public uint? Address { get; }

    /// <summary>Null unless the network is that of a job.</summary>
    public JobDelivery? Delivery { get; private set; }

    public bool HasRules => _siblings is not null;

    public bool HasLease
    {
        get
        {
            using var gate = _gate.EnterScope();
            var hasLease = _leases.Count == 0 || _leases.Values.Any(lease => lease.IsValid);
            _lapseBootMs = hasLease ? _lapseBootMs : Posix.BootTimeMs;
            return hasLease;
        }
    }

    /// <summary>The last time at which the gate was closed for want of a lease, or 0.</summary>
    public long LapseBootMs
    {
        get
        {
            using var gate = _gate.EnterScope();
            return HasLease ? _lapseBootMs : Posix.BootTimeMs;
        }
    }

    /// <summary>Keeps the network until the job's last packets have left. Call this before <see cref="LoadRules"/>.</summary>
    public void DelayExit(int pid, Descriptor space) => Delivery = JobDelivery.Start(pid, space, () => _queue.Count > 0);

    /// <param name="siblings">The addresses to which packets pass at once.</param>
    public void LoadRules(uint[] siblings)
    {
        using var gate = _gate.EnterScope();
        var hasLease = HasLease;
        if (hasLease != _acceptsConnections || _siblings?.SequenceEqual(siblings) != true)
        {
            GateRules.Load(_rules, siblings, acceptsConnections: hasLease);
            (_siblings, _acceptsConnections) = (siblings, hasLease);
        }
    }

    /// <summary>Call this only after <see cref="LoadRules"/>.</summary>
    public void EnforceLeases(List<GatedContainer> containers)
    {
        using var gate = _gate.EnterScope();
        foreach (var container in containers.Where(container => !_leases.ContainsKey(container.Pid)))
        {
            if (container.Lease is { } path && SharedLease.TryOpen(path, container.Pid) is { } lease)
            {
                _leases[container.Pid] = lease;
                lease.MarkEnforced();
            }
        }

        foreach (var ended in _leases.Keys.Except(containers.Select(container => container.Pid)).ToList())
        {
            _leases.Remove(ended, out var lease);
            lease!.Dispose();
        }
    }

    public void Dispose()
    {
        _queue.Dispose();
        using var gate = _gate.EnterScope();
        _siblings = null;
        _rules.Dispose();
        EnforceLeases([]);
    }

    /// <summary>Without a lease, a connect must fail. A proxy can then still send the request to the project's new node.</summary>
    private void FollowLease()
    {
        using var gate = _gate.EnterScope();
        try
        {
            if (_siblings is { } siblings)
            {
                LoadRules(siblings);
            }
        }
        catch (IOException)
        {
            // The previous rules stay, and hold the same data. The next call tries again.
        }
    }

    /// <summary>
    /// A held segment stays in its send buffer until it is acknowledged, so the buffer may grow to twice the node's limit. A limit
    /// that the container has set stays.
    /// </summary>
    private static void PrepareForDelays(Descriptor socket, string nodeSizes)
    {
        try
        {
            GateRules.LoadDetaching(socket);
            if (File.ReadAllText(SendBufferSizes) == nodeSizes && nodeSizes.Split('\t') is [var least, var first, var greatest])
            {
                var doubled = Math.Min(2 * long.Parse(greatest, CultureInfo.InvariantCulture), int.MaxValue);
                File.WriteAllText(SendBufferSizes, $"{least} {first} {doubled}");
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            MirrorLog.Write($"A container sends more slowly while the project writes: {failure.Message}.");
        }
    }

    private static unsafe uint? ReadAddress()
    {
        const int internet = 2;
        const int datagram = 2;
        const nuint getAddress = 0x8915;
        const int requestWords = 10;
        const int addressWord = 5;
        using var socket = new Descriptor((int)Posix.Check(Posix.socket(internet, datagram | Posix.CloseOnExec, 0), "socket"));
        var request = stackalloc uint[requestWords];
        request[0] = BitConverter.ToUInt32("eth0"u8);
        return Posix.ioctl(socket.Number, getAddress, request) == 0 ? request[addressWord] : null;
    }
}
