using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Networking;

namespace Pryvd.Agent.Upgrades;

/// <summary>Relates the addresses in a <see cref="ConnectionLog"/> to the services of one instance.</summary>
internal sealed class TrialNetwork(ConnectionLog log)
{
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<long, Container> _runs = new();

    /// <summary>The table is blind to an engine in another network namespace. podman removes a bridge with its last container.</summary>
    private ImmutableHashSet<IPNetwork> _localSubnets = [.. ReadLocalSubnets()];

    private Task<string?>? _creation;

    public ConnectionLog Log => log;

    /// <summary>Creates the table once. A failure is reported by each later question.</summary>
    public Task CreateAsync(string? privateRange, CancellationToken cancel)
    {
        lock (_gate)
        {
            return _creation ??= TryCreateAsync(privateRange, cancel);
        }
    }

    /// <summary>Follows a container that has an address of its own.</summary>
    public void Add(long run, string service, bool isAtRisk) => _runs.TryAdd(run, new Container(service, isAtRisk, null));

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
            known = known with { Address = run.Address };
            var same = _runs.Where(other => other.Key != run.Run && other.Value == known).ToList();
            _runs[run.Run] = known;
            same.ForEach(other => _runs.TryRemove(other));
        }
    }

    /// <summary>Returns which service at risk has connected to another service, or why that is unknown. Otherwise returns null.</summary>
    /// <param name="areStopped">Whether none of them runs or starts. Before that, a container may still lack its address.</param>
    public async Task<string?> FindConnectionAsync(bool areStopped, CancellationToken cancel)
    {
        var atRisk = _runs.Values.Where(run => run.IsAtRisk).ToList();
        return await FindAsync(atRisk, areStopped, log.ReadClientsAsync, cancel) switch
        {
            ({ } service, _) => $"{service} has connected to another service",
            (_, { } error) => $"it is unknown whether the new version has connected to another service ({error})",
            _ => null,
        };
    }

    /// <summary>Returns which service has spoken, or why that is unknown. Otherwise returns null.</summary>
    /// <param name="areStopped">Whether no service runs or starts.</param>
    public async Task<string?> FindSpeakerAsync(bool areStopped, CancellationToken cancel) =>
        await FindAsync([.. _runs.Values], areStopped, log.ReadSpeakersAsync, cancel) switch
        {
            ({ } service, _) => $"{service} has answered a request or made a connection since the restore point",
            (_, { } error) => $"it is unknown whether the project has answered a request ({error})",
            _ => null,
        };

    /// <summary>Keeps the containers from speaking while they stop. If that fails, their speech is still noted.</summary>
    public Task CloseAsync(CancellationToken cancel) =>
        _runs.Values.Select(run => run.Address).OfType<string>().Except([""]).ToList() is [_, ..] addresses
            ? TryAsync(() => log.CloseAsync(addresses, cancel))
            : Task.CompletedTask;

    public Task OpenAsync(CancellationToken cancel) => TryAsync(() => log.OpenAsync(cancel));

    /// <summary>Leaves out a bridge that routes IPv6, because the table notes only IPv4 addresses.</summary>
    private static IEnumerable<IPNetwork> ReadLocalSubnets() =>
        from link in NetworkInterface.GetAllNetworkInterfaces()
        let addresses = link.GetIPProperties().UnicastAddresses
        where addresses.All(own => own.Address is { AddressFamily: AddressFamily.InterNetwork } or { IsIPv6LinkLocal: true })
        from own in addresses
        select new IPNetwork(own.Address, own.PrefixLength);

    /// <returns>Why the change has failed, or null.</returns>
    private static async Task<string?> TryAsync(Func<Task> change)
    {
        try
        {
            await change();
            return null;
        }
        catch (Exception failure) when (failure is NetworkException or IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }

    private Task<string?> TryCreateAsync(string? privateRange, CancellationToken cancel) =>
        TryAsync(() => log.CreateAsync(privateRange, cancel));

    private async Task<(string? Service, string? Error)> FindAsync(
        List<Container> runs,
        bool areStopped,
        Func<CancellationToken, Task<IReadOnlyList<string>>> read,
        CancellationToken cancel
    )
    {
        if (runs.Count == 0 || _creation is null)
        {
            return (null, null);
        }

        if (await _creation is { } error)
        {
            return (null, error);
        }

        if (areStopped && runs.Exists(run => run.Address is null))
        {
            return (null, "the guard has not reported a container's address; a guard of 0.10 runs until the machine reboots");
        }

        if (areStopped && !runs.TrueForAll(run => IsLocal(run.Address!)))
        {
            return (null, "its network has IPv6, or was not seen on this node");
        }

        try
        {
            var addresses = await read(cancel);
            return (runs.Find(run => addresses.Contains(run.Address))?.Service, null);
        }
        catch (NetworkException failure)
        {
            return (null, failure.Message);
        }
    }

    private bool IsLocal(string address) =>
        address.Length == 0 || _localSubnets.Any(subnet => subnet.Contains(IPAddress.Parse(address)));

    /// <param name="Address">Null until the guard has reported it, and empty for a container that has had none.</param>
    private sealed record Container(string Service, bool IsAtRisk, string? Address);
}
