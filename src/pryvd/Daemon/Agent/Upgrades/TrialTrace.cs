using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.NetworkInformation;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Networking;
using Pryvd.Guard.Native;

namespace Pryvd.Agent.Upgrades;

/// <summary>
/// The starts of one instance's services at risk, since the last version that succeeded. Finds out whether they have touched data.
/// Anything that cannot be ruled out counts as touched.
/// </summary>
internal sealed class TrialTrace(ConnectionLog connections)
{
    /// <summary>The two clocks are not read at the same moment.</summary>
    private const int MaxClockErrorMs = 50;

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<(string Service, long Version), TrialStart> _starts = new();

    /// <summary>The address is null until the guard has reported it, and empty for a container that has had none.</summary>
    private readonly ConcurrentDictionary<long, (string Service, string? Address)> _runs = new();

    /// <summary>The table is blind to an engine in another network namespace. podman removes a bridge with its last container.</summary>
    private ImmutableHashSet<IPNetwork> _localSubnets = [.. ReadLocalSubnets()];

    private Task<string?>? _creation;

    public ConnectionLog Connections => connections;

    /// <summary>Must have finished before the process starts.</summary>
    public async Task RecordAsync(TrialStart start, StartRequest request, string? privateRange, CancellationToken cancel)
    {
        var key = (start.Service, request.SpecVersion);
        _starts.AddOrUpdate(key, start, (_, first) => first with { Untraceable = first.Untraceable ?? start.Untraceable });
        if (request.Container?.Network is not { Mode: "" })
        {
            return;
        }

        _runs[request.Run] = (start.Service, null);
        Task creation;
        lock (_gate)
        {
            creation = _creation ??= TryCreateAsync(privateRange, cancel);
        }

        await creation;
    }

    public void Observe(DriverInstance run)
    {
        var wasRefused = run is { End.Cause: RunEndCause.NotStarted, Error: "" };
        if ((run.Address.Length > 0 || wasRefused) && _runs.TryGetValue(run.Run, out var known))
        {
            if (!IsLocal(run.Address))
            {
                _localSubnets = _localSubnets.Union(ReadLocalSubnets());
            }

            // A crash loop would otherwise add an entry for each restart.
            var same = _runs.Where(other => other.Key != run.Run && other.Value == (known.Service, run.Address)).ToList();
            _runs[run.Run] = (known.Service, run.Address);
            same.ForEach(other => _runs.TryRemove(other));
        }
    }

    /// <summary>Returns how data was touched, or why that is unknown. Returns null if none was.</summary>
    /// <param name="areStopped">Whether no service at risk runs or starts. Before that, a container may still lack its address.</param>
    public async Task<string?> FindUseAsync(MountScan scan, bool areStopped, TimeProvider clock, CancellationToken cancel)
    {
        var starts = _starts.Values.OrderBy(start => start.BootMs).ToList();
        if (starts.Find(start => start.Untraceable is not null) is { } untraceable)
        {
            return $"{untraceable.Service} may have changed data through {untraceable.Untraceable}";
        }

        var finding = await FindConnectionAsync(areStopped, cancel);
        var (nowBootMs, now) = (BootClock.NowMs(), clock.GetUtcNow());
        foreach (var start in starts)
        {
            // If the clock was set back in between, later changes have earlier times than the start.
            var byBootClock = now.AddMilliseconds(start.BootMs - nowBootMs + MaxClockErrorMs);
            foreach (var mount in start.Mounts)
            {
                finding ??= await FindInMountAsync(
                    scan,
                    start.Service,
                    mount,
                    byBootClock < start.Time ? byBootClock : start.Time
                );
            }
        }

        return finding;
    }

    private static async Task<string?> FindInMountAsync(
        MountScan scan,
        string service,
        ContainerMount mount,
        DateTimeOffset since
    )
    {
        var hasChange = mount.IsReadOnly ? false : await scan.HasChangeAsync(mount.Source, since);
        return (hasChange, hasChange == false ? await scan.HasSocketAsync(mount.Source) : null) switch
        {
            (true, _) => $"{mount.Target} of {service} has changed since its start",
            (_, true) => $"{service} may have changed data through a socket in {mount.Target}",
            (_, null) => $"{mount.Target} of {service} could not be searched for changes in time",
            _ => null,
        };
    }

    private async Task<string?> FindConnectionAsync(bool areStopped, CancellationToken cancel)
    {
        if (_creation is null)
        {
            return null;
        }

        var runs = _runs.Values.ToList();
        var error = await _creation;
        if (error is null && areStopped && runs.Exists(run => run.Address is null))
        {
            error = "the guard has not reported a container's address; a guard of 0.10 runs until the machine reboots";
        }

        if (error is null && areStopped && !runs.TrueForAll(run => IsLocal(run.Address!)))
        {
            error = "its network was not seen on this node";
        }

        try
        {
            var clients = error is null ? await connections.ReadAsync(cancel) : [];
            if (runs.Where(run => clients.Contains(run.Address)).Select(run => run.Service).FirstOrDefault() is { } service)
            {
                return $"{service} has connected to another service";
            }
        }
        catch (NetworkException failure)
        {
            error = failure.Message;
        }

        return error is null ? null : $"it is unknown whether the new version has connected to another service ({error})";
    }

    private bool IsLocal(string address) =>
        address.Length == 0 || _localSubnets.Any(subnet => subnet.Contains(IPAddress.Parse(address)));

    private static IEnumerable<IPNetwork> ReadLocalSubnets() =>
        from link in NetworkInterface.GetAllNetworkInterfaces()
        from own in link.GetIPProperties().UnicastAddresses
        select new IPNetwork(own.Address, own.PrefixLength);

    private async Task<string?> TryCreateAsync(string? privateRange, CancellationToken cancel)
    {
        try
        {
            await connections.CreateAsync(privateRange, cancel);
            return null;
        }
        catch (Exception failure) when (failure is NetworkException or IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }
}
