using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Sender;

namespace Pryvd.Mirror.Gate;

/// <summary>
/// Puts the project's containers behind the gate, where they stay until they end, and tells the outbox whether all of them are.
/// </summary>
internal sealed class ProjectGate(Outbox outbox)
{
    private const int LeasePollMs = 20;

    private readonly Lock _ordering = new();

    /// <summary>By the inode of the namespace. The dictionary is replaced, never changed.</summary>
    private volatile Dictionary<ulong, GatedNetwork> _networks = [];

    /// <summary>The processes that an order has named as covered.</summary>
    private HashSet<int> _covered = [];

    /// <summary>Why the last container could not be put behind the gate, or null.</summary>
    public string? Error { get; private set; }

    /// <summary>A hold for want of a lease counts as a long one.</summary>
    public SenderWaits Waits
    {
        get
        {
            var waits = outbox.Waits;
            return waits with
            {
                LongHoldBootMs = _networks.Values.Select(network => network.LapseBootMs).Append(waits.LongHoldBootMs).Max(),
            };
        }
    }

    /// <summary>Whether a thread belongs to a container behind the gate.</summary>
    public bool Contains(uint thread) =>
        Descriptor.FindCachedId($"/proc/{thread}/ns/net") is { } space
        && _networks.GetValueOrDefault(space.Inode)?.HasRules == true;

    public void Apply(GateOrder order)
    {
        using var ordering = _ordering.EnterScope();
        _covered = [.. order.Containers.Where(item => item.IsCovered || _covered.Contains(item.Pid)).Select(item => item.Pid)];
        var containers = order.Containers.FindAll(container => _covered.Contains(container.Pid));
        try
        {
            Attach(containers);
            Error = containers.Count > 0 ? null : Error;
        }
        catch (IOException failure)
        {
            if (Error != failure.Message)
            {
                MirrorLog.Write($"Calls wait for the standby, because packets cannot be held: {failure.Message}.");
            }

            Error = failure.Message;
        }

        foreach (var delivery in _networks.Values.Select(network => network.Delivery).OfType<JobDelivery>())
        {
            if (containers.Exists(container => container.IsStopping && container.Pid == delivery.Pid))
            {
                delivery.Cancel();
            }
        }

        var coverage = order.IsStarting || containers.Count < order.Containers.Count ? Coverage.Partial : Coverage.Full;
        outbox.SetCoverage(order.IsWanted && Error is null ? coverage : Coverage.None);
    }

    /// <summary>Returns when a packet that the project sends now would leave.</summary>
    public void Pass()
    {
        using var passed = new SemaphoreSlim(0);
        outbox.Hold(() => passed.Release());
        passed.Wait();
        while (!_networks.Values.All(network => network.HasLease))
        {
            passed.Wait(LeasePollMs);
        }
    }

    /// <summary>Returns null if the process has exited.</summary>
    private static Descriptor? OpenNamespace(int pid)
    {
        try
        {
            return Descriptor.OpenPath($"/proc/{pid}/ns/net", Posix.ReadOnly);
        }
        catch (PosixException failure) when (failure.Error is Errno.NoEntry or Errno.NoProcess)
        {
            return null;
        }
    }

    private void Attach(List<GatedContainer> containers)
    {
        var members = new Dictionary<ulong, List<GatedContainer>>();
        foreach (var container in containers)
        {
            using var space = OpenNamespace(container.Pid);
            if (space?.Stat().Id.Inode is not { } inode)
            {
                continue;
            }

            if (!_networks.ContainsKey(inode))
            {
                _networks = new(_networks) { [inode] = new GatedNetwork(space, outbox) };
                if (container.IsJob)
                {
                    _networks[inode].DelayExit(container.Pid, space);
                }
            }

            members[inode] = [.. members.GetValueOrDefault(inode) ?? [], container];
        }

        // The process of a job that still delivers its last packets has no namespace any more.
        var ended = _networks
            .Where(item => !members.ContainsKey(item.Key) && item.Value.Delivery is not { HasEnded: false })
            .ToList();
        _networks = new(_networks.Except(ended));
        ended.ForEach(item => item.Value.Dispose());

        // No container may reach another one freely before that one has its rules.
        foreach (var network in _networks.Values.Where(network => !network.HasRules))
        {
            network.LoadRules([]);
        }

        uint[] siblings = [.. _networks.Values.Select(network => network.Address).OfType<uint>().Order()];
        foreach (var (inode, network) in _networks)
        {
            network.LoadRules(siblings);
            if (members.TryGetValue(inode, out var running))
            {
                network.EnforceLeases(running);
            }
        }
    }
}
