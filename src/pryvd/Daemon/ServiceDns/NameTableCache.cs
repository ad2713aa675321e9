using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Pryvd.Membership;
using Pryvd.Model;

namespace Pryvd.ServiceDns;

/// <summary>
/// Caches the current name table. It is rebuilt on the first query after a change, so it costs nothing if DNS is not used.
/// </summary>
internal sealed class NameTableCache(NodeHost host) : IDisposable
{
    /// <summary>
    /// Minimum time between two rebuilds of the name table, which matters while the state changes rapidly. Clients cache answers
    /// for longer than this anyway. It does not apply to the writes that this node has confirmed.
    /// </summary>
    private static readonly TimeSpan MinRebuildInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>How often the host names of nodes are resolved to IP addresses again.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _lock = new(1);
    private readonly Dictionary<string, (IPAddress[] Found, long At)> _names = new(StringComparer.Ordinal);
    private volatile Snapshot? _snapshot;

    /// <summary>Returns null while the node is not in a cluster.</summary>
    /// <exception cref="Store.StoreException">The state can no longer be read.</exception>
    public async ValueTask<(NameTable Table, uint Serial)?> ReadAsync()
    {
        if (host.Session is not { } session)
        {
            return null;
        }

        var confirmedWrites = session.ConfirmedWrites;
        if (_snapshot is not { } snapshot || !snapshot.IsValidFor(session.Store.Read().State, confirmedWrites))
        {
            await _lock.WaitAsync();
            try
            {
                var view = session.Store.Read();
                if (_snapshot is not { } current || !current.IsValidFor(view.State, confirmedWrites))
                {
                    _snapshot = new Snapshot(
                        view.State,
                        new NameTable(view.State, await AddressesAsync(view.State), (component, key) =>
                            session.Store.Users.Get(component, key)?.Instance
                        ),
                        (uint)view.Position.Index.Value,
                        Stopwatch.GetTimestamp(),
                        confirmedWrites
                    );
                }

                snapshot = _snapshot;
            }
            finally
            {
                _lock.Release();
            }
        }

        return (snapshot.Table, snapshot.Serial);
    }

    public void Dispose() => _lock.Dispose();

    private async Task<Dictionary<string, IPAddress[]>> AddressesAsync(ClusterState state)
    {
        var hosts = state.Nodes.Active.Select(node => node.Host).Distinct(StringComparer.Ordinal);
        var found = await Task.WhenAll(hosts.Select(async name => (name, await AddressAsync(name))));
        foreach (var (name, addresses) in found.Where(item => !IPAddress.TryParse(item.name, out _)))
        {
            _names[name] = (addresses, Stopwatch.GetTimestamp());
        }

        return found.ToDictionary(item => item.name, item => item.Item2, StringComparer.Ordinal);
    }

    /// <summary>Resolves a node's host name. If the lookup fails, the previous addresses are returned.</summary>
    private async Task<IPAddress[]> AddressAsync(string name)
    {
        if (IPAddress.TryParse(name, out var address))
        {
            return [address];
        }

        var cached = _names.GetValueOrDefault(name, ([], 0));
        if (cached.Item2 > 0 && Stopwatch.GetElapsedTime(cached.Item2) < MaxAge)
        {
            return cached.Item1;
        }

        try
        {
            return await Dns.GetHostAddressesAsync(name).WaitAsync(LookupTimeout);
        }
        catch (Exception failure) when (failure is SocketException or TimeoutException)
        {
            return cached.Item1;
        }
    }

    private sealed record Snapshot(ClusterState State, NameTable Table, uint Serial, long At, long ConfirmedWrites)
    {
        public bool IsValidFor(ClusterState now, long confirmedWrites) =>
            Stopwatch.GetElapsedTime(At) is var age
            && (
                (age < MinRebuildInterval && confirmedWrites == ConfirmedWrites)
                || (
                    age < MaxAge
                    && ReferenceEquals(State.Running, now.Running)
                    && ReferenceEquals(State.Nodes, now.Nodes)
                    && ReferenceEquals(State.Vars, now.Vars)
                    && ReferenceEquals(State.UserReplicas, now.UserReplicas)
                    && ReferenceEquals(State.Addresses, now.Addresses)
                )
            );
    }
}
