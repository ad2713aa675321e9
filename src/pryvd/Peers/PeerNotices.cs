using System.Collections.Concurrent;
using Grpc.Core;

namespace Pryvd.Peers;

/// <summary>The last error for each peer, for status output and logs.</summary>
public sealed class PeerNotices
{
    /// <summary>
    /// Shorter outages are not reported, because they are normal for a node that is restarting or has just joined.
    /// </summary>
    public static readonly TimeSpan Restart = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, Trouble> _last = new();

    /// <summary>The peers that answered but rejected this node, with their reasons.</summary>
    public IEnumerable<(string Node, string Reason)> Refusals =>
        _last.Where(p => p.Value.Notice.Refused).Select(p => (p.Key, p.Value.Notice.Reason));

    /// <summary>
    /// Returns the reason why a peer is unreachable, or an empty string if it is reachable or has not been contacted.
    /// </summary>
    public string Of(string node) => _last.GetValueOrDefault(node)?.Notice.Reason ?? "";

    /// <summary>
    /// The reason why a peer no longer accepts this node as part of the cluster, or null if no peer has denied it.
    /// </summary>
    public string? Denial => _last.Values.FirstOrDefault(trouble => trouble.Notice.Denied)?.Notice.Reason;

    /// <summary>
    /// Describes the data that this node, after its removal from the cluster, still has of instances that now run elsewhere.
    /// Empty if there is none.
    /// </summary>
    public string LeftHomes { get; set; } = "";

    /// <returns>Whether to report the error now: it is new, and it is a rejection or a long outage.</returns>
    public bool Put(string node, PeerNotice notice, TimeProvider clock)
    {
        lock (_gate)
        {
            var now = clock.GetTimestamp();
            var before = _last.GetValueOrDefault(node);
            var goesOn = before is not null && clock.GetElapsedTime(before.Seen, now) < Restart;
            var begun = goesOn ? before!.Begun : now;
            var told = goesOn || notice.Refused ? before?.Told : null;
            var isNews = told != notice && (notice.Refused || clock.GetElapsedTime(begun, now) >= Restart);
            _last[node] = new Trouble(notice, begun, now, isNews ? notice : told);
            return isNews;
        }
    }

    public void Clear(string node) => _last.TryRemove(node, out _);

    /// <param name="Begun">The start of the current series of failed attempts.</param>
    /// <param name="Seen">The time of the last attempt.</param>
    /// <param name="Told">The error that was last reported.</param>
    private sealed record Trouble(PeerNotice Notice, long Begun, long Seen, PeerNotice? Told);
}

/// <summary>An error in communicating with a peer.</summary>
/// <param name="Refused">The peer answered but rejected the request.</param>
/// <param name="Denied">The peer rejected this node's identity: the certificate is not, or no longer, valid in the
/// cluster.</param>
public sealed record PeerNotice(string Reason, bool Refused, bool Denied)
{
    public static PeerNotice Of(Exception failure, string reason)
    {
        var denied = failure is RpcException { StatusCode: StatusCode.PermissionDenied or StatusCode.Unauthenticated };
        return new PeerNotice(reason, denied || failure is RpcException { StatusCode: StatusCode.FailedPrecondition }, denied);
    }
}
