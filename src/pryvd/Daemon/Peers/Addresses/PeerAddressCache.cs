using System.Collections.Concurrent;
using Grpc.Core;
using Pryvd.Hosting;

namespace Pryvd.Peers.Addresses;

/// <summary>
/// Caches the addresses at which nodes were actually reached. The cluster state is not enough, because it can be outdated and
/// stores only one address per node. Nodes report their address when they connect, and members forward these reports. The reports
/// need no verification, because every connection checks the node's certificate.
/// </summary>
public sealed class PeerAddressCache
{
    private const int MaxAddressesPerNode = 3;

    private readonly ConcurrentDictionary<string, Observation> _observations = new();

    /// <summary>
    /// Returns the addresses to try for a node, most likely first. If the address in the cluster state has changed, that address
    /// is tried before the cached addresses.
    /// </summary>
    public IReadOnlyList<string> CandidatesFor(string node, string recorded)
    {
        if (!_observations.TryGetValue(node, out var observed))
        {
            return [recorded];
        }

        return observed.Recorded == recorded
            ? [.. observed.Addresses.Append(recorded).Distinct()]
            : [.. observed.Addresses.Prepend(recorded).Distinct()];
    }

    /// <summary>The nodes that were seen at an address other than their address in the cluster state.</summary>
    public IEnumerable<(string Node, string Recorded, string Address)> Moved =>
        _observations
            .Select(item => (item.Key, item.Value.Recorded, Address: item.Value.Addresses[0]))
            .Where(item => item.Address != item.Recorded);

    /// <summary>
    /// Records an address that a node reported for itself. Returns true if the address that is tried first for that node has
    /// changed.
    /// </summary>
    public bool RecordSelfReported(string node, string address, string recorded)
    {
        var known = CandidatesFor(node, recorded);
        if (!IsAddress(address))
        {
            return false;
        }

        Put(node, recorded, [address, .. known.Where(other => other != address)]);
        return known[0] != address;
    }

    /// <summary>Records an address that another member reported for the node.</summary>
    public void AddHint(string node, string address, string recorded)
    {
        var known = CandidatesFor(node, recorded);
        if (!known.Contains(address) && IsAddress(address))
        {
            Put(node, recorded, [.. known.Take(MaxAddressesPerNode - 1), address]);
        }
    }

    /// <summary>Tries a node's addresses in turn and caches the address that answered.</summary>
    /// <exception cref="RpcException">No address answered. The exception is the error from the first address.</exception>
    public async Task<T> DialAsync<T>(string node, string recorded, Func<string, Task<T>> dial)
    {
        RpcException? first = null;
        foreach (var address in CandidatesFor(node, recorded))
        {
            try
            {
                var answered = await dial(address);
                Put(node, recorded, [address]);
                return answered;
            }
            catch (RpcException failure)
            {
                first ??= failure;
            }
        }

        throw first!;
    }

    /// <summary>
    /// Whether the text is a valid host:port. Connecting to a malformed address would throw exceptions that callers do not
    /// expect.
    /// </summary>
    private static bool IsAddress(string text) => HostAndPort.Parse(text, DaemonOptions.DefaultPeerPort) is not null;

    private void Put(string node, string recorded, IEnumerable<string> addresses) =>
        _observations[node] = new Observation(recorded, [.. addresses.Take(MaxAddressesPerNode)]);

    private sealed record Observation(string Recorded, IReadOnlyList<string> Addresses);
}
