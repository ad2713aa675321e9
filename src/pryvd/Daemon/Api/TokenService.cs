using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Api;

/// <summary>
/// Creates, lists and revokes join tokens. A token's secret is sent only once, in the leader's reply to the create request. The
/// cluster stores only a hash of the secret.
/// </summary>
internal sealed class TokenService(NodeHost host, LeaderCalls leader, Reads reads, Writes writes) : Tokens.TokensBase
{
    private const string CreateMethod = "/pryv.v1.Tokens/CreateToken";
    private const string RevokeMethod = "/pryv.v1.Tokens/RevokeToken";
    private const long DefaultLifetimeSeconds = 24 * 3_600;
    private const long MinLifetimeSeconds = 1;
    private const long MaxLifetimeSeconds = Limits.TokenMaxLifeMs / 1_000;

    public void Register()
    {
        leader.Register<CreateTokenRequest, CreateTokenReply>(CreateMethod, CreateAsync);
        writes.Register<RevokeTokenRequest>(
            RevokeMethod,
            "token revoke",
            request => request.RequestId,
            (request, envelope) => envelope.RevokeToken = new RevokeToken { Id = request.Id }
        );
    }

    public override Task<CreateTokenReply> CreateToken(CreateTokenRequest request, ServerCallContext context)
    {
        var lifetime = LifetimeOf(request);
        var nodes = request.Count > 1 ? $", for {request.Count} nodes" : "";
        return writes.SendAsync<CreateTokenReply>(
            request,
            $"token for role {RoleOf(request).Word()}, for {lifetime.TotalSeconds} s{nodes}",
            context
        );
    }

    public override async Task<ListTokensReply> ListTokens(ListTokensRequest request, ServerCallContext context)
    {
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var now = host.RequireSession().Time.NowMs;
        var tokens = view.State.Tokens.Values.OrderByDescending(token => token.Created).Select(token => ToProto(token, now));
        return new ListTokensReply { Tokens = { tokens }, Info = info };
    }

    public override Task<WriteReply> RevokeToken(RevokeTokenRequest request, ServerCallContext context) =>
        Names.IsName(request.Id)
            ? writes.SendAsync<WriteReply>(request, "token/" + request.Id, context)
            : throw Errors.Invalid(
                $"'{Clip.To(request.Id, Names.MaxName)}' is not a valid token id; 'pryvd token list' shows the existing ones."
            );

    /// <summary>
    /// Creates a join token; runs on the leader. The token is derived from the request id, so a retry returns the same token.
    /// </summary>
    private async Task<CreateTokenReply> CreateAsync(CreateTokenRequest request, Actor actor, CancellationToken cancel)
    {
        var session = host.RequireSession();
        RequestIds.Ensure(request, session.Store.Applied);
        session.TokensOfLeapAfter = session.Time.IsSkewed ? session.TokensOfLeapAfter ?? session.Store.Applied : null;
        var token = Derive(session, request.RequestId);
        var envelope = RequestIds.Envelope(request.RequestId, actor, "token create");
        envelope.CreateToken = new CreateToken
        {
            Id = token.Id,
            Hash = ByteString.CopyFrom(token.Hash()),
            Role = RoleOf(request).Word(),
            ExpiresMs = (session.Time.Now + LifetimeOf(request)).ToUnixTimeMilliseconds(),

            // If the token admits only one node, Count is left unset (0). Older nodes, which do not know this field, can then
            // still apply the command.
            Count = request.Count == 1 ? 0 : request.Count,
        };
        await writes.CommitAsync(envelope, cancel);
        return Reply(token, session);
    }

    private JoinToken Derive(ClusterSession session, string requestId)
    {
        using var keys = ClusterKeyLoader.Require(host);
        var authority = session.Store.Read().State.Cluster?.TrustedAuthority.ToByteArray() ?? session.Identity.Authority.RawData;
        return JoinToken.Derive(AuthorityFingerprint.FromEncoded(authority), keys.SealingKey, requestId);
    }

    /// <summary>
    /// Builds the reply from the token as stored in the cluster. A retried request therefore gets the same role and expiry time
    /// as the first attempt.
    /// </summary>
    private CreateTokenReply Reply(JoinToken token, ClusterSession session)
    {
        if (
            session.Store.Read().State.Tokens.GetValueOrDefault(token.Id) is not { } recorded
            || !token.Matches(recorded.Hash.Span)
        )
        {
            throw Errors.Conflict(
                "The request id was used for another request, or the token that it created has been deleted. Try again "
                    + "with a new request id."
            );
        }

        return new CreateTokenReply
        {
            Token = token.Reveal(),
            Id = recorded.Id,
            ExpiresMs = recorded.ExpiresMs,
            Role = recorded.Role.Word(),
            JoinLine = $"pryvd join {host.Address} --token-file FILE",
            Count = recorded.Count,
        };
    }

    private static NodeRole RoleOf(CreateTokenRequest request) =>
        EnumNames.TryParseRole(request.Role, out var role) ? role : throw Errors.Invalid(NodeRecords.ValidateRole(request.Role)!);

    private static TimeSpan LifetimeOf(CreateTokenRequest request) =>
        request.TtlSeconds switch
        {
            0 => TimeSpan.FromSeconds(DefaultLifetimeSeconds),
            >= MinLifetimeSeconds and <= MaxLifetimeSeconds => TimeSpan.FromSeconds(request.TtlSeconds),
            _ => throw Errors.Invalid(
                $"A token lifetime of {request.TtlSeconds} s is not allowed; choose from one second to 30 days."
            ),
        };

    private static TokenInfo ToProto(Token token, long nowMs) =>
        new()
        {
            Id = token.Id,
            Role = token.Role.Word(),
            ExpiresMs = token.ExpiresMs,
            State = token.StateAt(nowMs),
            UsedBy = token.UsedByName,
            CreatedBy = token.CreatedBy.ToString(),
            Count = token.Count,
            Uses = token.Uses,
        };
}
