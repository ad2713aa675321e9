using Grpc.Core;
using Pryv.V1;
using Pryvd.Identity;
using Pryvd.Rpc;

namespace Pryvd.Tests.Api;

/// <summary>
/// Requirements M10 and G6: tokens decide which nodes may join, and the cluster stores only their hashes. Also tests invariant 5
/// for token creation.
/// </summary>
public sealed class TokenServiceTests(OneNode cluster) : IClassFixture<OneNode>
{
    /// <summary>Tokens expire by the cluster time, which follows the system clock only to within a scheduling delay.</summary>
    private const long ClockToleranceMs = 500;

    private TestNode Node => cluster.Node;

    [Fact]
    public async Task A_token_comes_with_its_join_line_and_only_its_hash_is_kept()
    {
        var reply = await Node.Tokens.CreateTokenAsync(new CreateTokenRequest { Role = "witness" }, TestCalls.WithDeadline);

        var token = JoinToken.Parse(reply.Token);
        Assert.Equal(token.Id, reply.Id);
        Assert.Equal("witness", reply.Role);
        Assert.Equal(AuthorityFingerprint.From(Node.Session.Identity.Authority), token.Authority);
        Assert.True(token.Matches(Node.Session.Store.Read().State.Tokens[token.Id].Hash.Span));
        Assert.Equal($"pryvd join {Node.Host.Address} --token-file FILE", reply.JoinLine);
        Assert.InRange(
            reply.ExpiresMs - DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            23.9 * 3_600_000,
            (24 * 3_600_000) + ClockToleranceMs
        );
        var secret = reply.Token.Split('.')[2];
        Assert.DoesNotContain(Node.Log.Lines, line => line.Contains(secret, StringComparison.Ordinal));
        var events = await Node.Events.ListEventsAsync(new ListEventsRequest { Limit = 1_000 }, TestCalls.WithDeadline);
        Assert.DoesNotContain(secret, events.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_retry_returns_the_token_that_was_recorded()
    {
        var request = new CreateTokenRequest
        {
            RequestId = RequestIds.New(Node.Session.Store.Applied).ToString(),
            TtlSeconds = 600,
        };
        var first = await Node.Tokens.CreateTokenAsync(request, TestCalls.WithDeadline);
        var count = Node.Session.Store.Read().State.Tokens.Count;
        request.TtlSeconds = 1_200;
        var again = await Node.Tokens.CreateTokenAsync(request, TestCalls.WithDeadline);

        Assert.Equal(first, again);
        Assert.Equal(count, Node.Session.Store.Read().State.Tokens.Count);
    }

    [Fact]
    public async Task Two_requests_make_two_tokens()
    {
        var one = await Node.Tokens.CreateTokenAsync(new CreateTokenRequest(), TestCalls.WithDeadline);
        var two = await Node.Tokens.CreateTokenAsync(new CreateTokenRequest(), TestCalls.WithDeadline);
        Assert.NotEqual(one.Id, two.Id);
        Assert.NotEqual(one.Token.Split('.')[2], two.Token.Split('.')[2]);
    }

    [Fact]
    public async Task The_request_id_of_another_request_makes_no_token()
    {
        var id = RequestIds.New(Node.Session.Store.Applied).ToString();
        var set = TestCalls.Set("cluster", "token-test", "1");
        set.RequestId = id;
        await Node.Vars.SetVarsAsync(set, TestCalls.WithDeadline);

        await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () =>
            await Node.Tokens.CreateTokenAsync(new CreateTokenRequest { RequestId = id }, TestCalls.WithDeadline)
        );
    }

    [Theory]
    [InlineData(30 * 86_400 + 1, "")]
    [InlineData(-1, "")]
    [InlineData(0, "king")]
    public async Task An_invalid_lifetime_or_role_is_rejected(long ttl, string role) =>
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Tokens.CreateTokenAsync(new CreateTokenRequest { TtlSeconds = ttl, Role = role }, TestCalls.WithDeadline)
        );

    [Theory]
    [InlineData(1)]
    [InlineData(30 * 86_400)]
    public async Task The_minimum_and_maximum_lifetime_are_accepted(long ttl)
    {
        var reply = await Node.Tokens.CreateTokenAsync(new CreateTokenRequest { TtlSeconds = ttl }, TestCalls.WithDeadline);
        Assert.InRange(
            reply.ExpiresMs - DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            (ttl - 30) * 1_000,
            (ttl * 1_000) + ClockToleranceMs
        );
    }

    [Fact]
    public async Task Tokens_are_listed_with_their_state_and_can_be_revoked()
    {
        var token = await Node.Tokens.CreateTokenAsync(new CreateTokenRequest(), TestCalls.WithDeadline);
        Assert.Equal("usable", (await ListedAsync(token.Id)).State);

        Assert.True(
            (await Node.Tokens.RevokeTokenAsync(new RevokeTokenRequest { Id = token.Id }, TestCalls.WithDeadline)).Index > 0
        );
        var listed = await ListedAsync(token.Id);
        Assert.Equal("revoked", listed.State);
        Assert.Equal($"{Pryvd.Hosting.Libc.EffectiveUser()}@n1", listed.CreatedBy);
    }

    [Theory]
    [InlineData("never-made", StatusCode.NotFound)]
    [InlineData("no name at all", StatusCode.InvalidArgument)]
    [InlineData("", StatusCode.InvalidArgument)]
    public async Task An_unknown_token_cannot_be_revoked(string id, StatusCode expected) =>
        await TestCalls.AssertRejectedAsync(expected, async () =>
            await Node.Tokens.RevokeTokenAsync(new RevokeTokenRequest { Id = id }, TestCalls.WithDeadline)
        );

    private async Task<TokenInfo> ListedAsync(string id) =>
        (await Node.Tokens.ListTokensAsync(new ListTokensRequest(), TestCalls.WithDeadline)).Tokens.Single(token =>
            token.Id == id
        );
}
