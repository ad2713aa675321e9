using System.Collections.Concurrent;
using Grpc.Core;
using Pryvd.Model;

namespace Pryvd.Peers;

/// <summary>The last error for each peer, for status output and logs.</summary>
public sealed class PeerNotices
{
    /// <summary>
    /// Minimum duration of a peer outage before it is reported. Shorter outages are normal while a node restarts or joins.
    /// </summary>
    public static readonly TimeSpan RestartGrace = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long a rejection is shown after the last attempt. This is longer than any delay between two attempts, so an older
    /// rejection comes from a peer that this node no longer contacts.
    /// </summary>
    public static readonly TimeSpan RejectionLifetime = TimeSpan.FromSeconds(45);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, Outage> _last = new();

    /// <summary>The peers that answered but rejected this node, with their reasons.</summary>
    public IEnumerable<(string Node, string Reason)> Rejections(TimeProvider clock) =>
        _last
            .Where(p => p.Value.Notice.Refused && clock.GetElapsedTime(p.Value.LastAttemptAt) < RejectionLifetime)
            .Select(p => (p.Key, p.Value.Notice.Reason));

    /// <summary>On the leader, the nodes that would be declared dead if failure detection were not paused.</summary>
    public IReadOnlyList<NodeId> Silent { get; set; } = [];

    /// <summary>The address of a leader that other members know, but that this member does not hear from. Otherwise null.</summary>
    internal string? UnheardLeader { get; set; }

    /// <summary>
    /// Returns the reason why a peer is unreachable, or an empty string if it is reachable or has not been contacted.
    /// </summary>
    public string ReasonFor(string node) => _last.GetValueOrDefault(node)?.Notice.Reason ?? "";

    /// <summary>
    /// The reason that a peer gave for no longer accepting this node as part of the cluster. Null if no peer has rejected this
    /// node's identity.
    /// </summary>
    public string? Denial => _last.Values.FirstOrDefault(outage => outage.Notice.Denied)?.Notice.Reason;

    /// <summary>
    /// Describes local data left over from instances that now run on other nodes. Set after this node is removed from the
    /// cluster. Empty if there is no such data.
    /// </summary>
    public string OrphanedHomes { get; set; } = "";

    /// <summary>Records a failed attempt to contact a peer.</summary>
    /// <returns>Whether to report the error now. A rejection or a long outage is reported once.</returns>
    public bool Record(string node, PeerNotice notice, TimeProvider clock)
    {
        lock (_gate)
        {
            var now = clock.GetTimestamp();
            var previous = _last.GetValueOrDefault(node);
            var continues = previous is not null && clock.GetElapsedTime(previous.LastAttemptAt, now) < RestartGrace;
            var startedAt = continues ? previous!.StartedAt : now;
            var reported = continues || notice.Refused ? previous?.Reported : null;
            var shouldReport = reported != notice && (notice.Refused || clock.GetElapsedTime(startedAt, now) >= RestartGrace);
            _last[node] = new Outage(notice, startedAt, now, shouldReport ? notice : reported);
            return shouldReport;
        }
    }

    public void Clear(string node) => _last.TryRemove(node, out _);

    /// <param name="StartedAt">When the connection attempts began to fail.</param>
    /// <param name="LastAttemptAt">The time of the last attempt.</param>
    /// <param name="Reported">The error that was last reported for this peer.</param>
    private sealed record Outage(PeerNotice Notice, long StartedAt, long LastAttemptAt, PeerNotice? Reported);
}

/// <summary>An error in communicating with a peer.</summary>
/// <param name="Refused">The peer answered but rejected the request.</param>
/// <param name="Denied">The peer rejected this node's identity: the certificate is not, or no longer, valid in the
/// cluster.</param>
public sealed record PeerNotice(string Reason, bool Refused, bool Denied)
{
    public static PeerNotice From(Exception failure, string reason)
    {
        var denied = failure is RpcException { StatusCode: StatusCode.PermissionDenied or StatusCode.Unauthenticated };
        return new PeerNotice(reason, denied || failure is RpcException { StatusCode: StatusCode.FailedPrecondition }, denied);
    }
}
