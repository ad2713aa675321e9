using Google.Protobuf;
using Grpc.Core;
using Pryvd.Health;
using Pryvd.Membership;
using Pryvd.Model;

namespace Pryvd.Api;

/// <summary>Looks up credentials in this node's state.</summary>
internal sealed class Logins(NodeHost host)
{
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The longest time for which a node that is cut off from the leader can miss a revocation.</summary>
    private static readonly TimeSpan MaxStateAge = TimeSpan.FromMinutes(1);

    /// <summary>Returns the record of a credential, even if it has expired or was revoked.</summary>
    public async Task<Grant?> FindAsync(ByteString keyHash, CancellationToken cancel)
    {
        if (Find(keyHash) is null && host.Session is { } session)
        {
            // The credential may have been granted through another node a moment ago.
            Task caughtUp = session.ReadIndexAsync().WaitAsync(CatchUpTimeout, host.Clock, cancel);
            await caughtUp.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        }

        return Find(keyHash);
    }

    /// <summary>Returns the record of the credential with which a forwarded call was made.</summary>
    /// <exception cref="RpcException">The credential no longer works.</exception>
    public Grant Require(ByteString keyHash)
    {
        var grant = Find(keyHash) ?? throw Unauthenticated("The credential was replaced.");
        return FindRejection(grant, allowStale: true) is { } rejection ? throw rejection : grant;
    }

    /// <summary>Returns the error for a credential that does not work now, or null.</summary>
    /// <param name="allowStale">True to trust this node's state, however old it is.</param>
    public RpcException? FindRejection(Grant grant, bool allowStale)
    {
        if (host.Session is not { } session)
        {
            return Unverifiable();
        }

        var current = session.Store.Read().State.Grants.GetValueOrDefault(grant.Name);
        if (current is null || current.Revoked || current.KeyHash != grant.KeyHash)
        {
            return Unauthenticated($"The credential {grant.Name} was revoked.");
        }

        if (!current.IsActive(session.Time.NowMs))
        {
            return Unauthenticated(
                $"The credential {grant.Name} expired at {DateTimeOffset.FromUnixTimeMilliseconds(current.ExpiresMs):u}."
            );
        }

        // After days without power, the cluster time stays in the past for an hour, in case the clocks are wrong.
        var clock = host.Clock.GetUtcNow();
        if (clock - session.Time.Now > ClusterTime.Leap && !current.IsActive(clock.ToUnixTimeMilliseconds()))
        {
            return Unauthenticated(
                $"The credential {grant.Name} has expired according to this node's clock, which shows {clock:u}."
            );
        }

        return allowStale || session.Age < MaxStateAge ? null : Unverifiable();
    }

    private static RpcException Unauthenticated(string reason) =>
        new(new Status(StatusCode.Unauthenticated, $"{reason} An administrator can issue a new one with 'pryvd access grant'."));

    private static RpcException Unverifiable() =>
        new(
            new Status(
                StatusCode.Unavailable,
                "This node has no contact with a leader, so it cannot tell whether the credential was revoked. Use another "
                    + "node, or log in to this one."
            )
        );

    private Grant? Find(ByteString keyHash) =>
        host.Session?.Store.Read().State.Grants.Values.FirstOrDefault(grant => grant.KeyHash == keyHash);
}
