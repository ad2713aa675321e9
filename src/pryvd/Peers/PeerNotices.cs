using System.Collections.Concurrent;
using Grpc.Core;

namespace Pryvd.Peers;

/// <summary>What went wrong last with each peer, for status and logs.</summary>
public sealed class PeerNotices
{
    /// <summary>A node that restarts, or has just joined, is away for less. Nobody needs to hear of that.</summary>
    public static readonly TimeSpan Restart = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, Trouble> _last = new();

    /// <summary>Peers that answered and refused us, with their reasons.</summary>
    public IEnumerable<(string Node, string Reason)> Refusals =>
        _last.Where(p => p.Value.Notice.Refused).Select(p => (p.Key, p.Value.Notice.Reason));

    /// <summary>Why a peer cannot be reached from here; empty when it can, or nobody tried.</summary>
    public string Of(string node) => _last.GetValueOrDefault(node)?.Notice.Reason ?? "";

    /// <summary>Why a peer does not take this node for one of the cluster any more; null when none says so.</summary>
    public string? Denial => _last.Values.FirstOrDefault(trouble => trouble.Notice.Denied)?.Notice.Reason;

    /// <summary>What a node that was taken out of the cluster has of instances that live elsewhere; empty for nothing.</summary>
    public string LeftHomes { get; set; } = "";

    /// <returns>Whether a person should hear of it now: it is news, and a refusal or no short absence.</returns>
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

    /// <param name="Begun">Since when nothing has come through, as attempts that followed each other showed.</param>
    /// <param name="Seen">The last attempt.</param>
    /// <param name="Told">What a person has heard of it.</param>
    private sealed record Trouble(PeerNotice Notice, long Begun, long Seen, PeerNotice? Told);
}

/// <summary>What went wrong with a peer.</summary>
/// <param name="Reason">In words.</param>
/// <param name="Refused">It answered, and refused us.</param>
/// <param name="Denied">It refused us for who we are: our certificate is none of the cluster's, or no longer.</param>
public sealed record PeerNotice(string Reason, bool Refused, bool Denied)
{
    public static PeerNotice Of(Exception failure, string reason)
    {
        var denied = failure is RpcException { StatusCode: StatusCode.PermissionDenied or StatusCode.Unauthenticated };
        return new PeerNotice(reason, denied || failure is RpcException { StatusCode: StatusCode.FailedPrecondition }, denied);
    }
}
