using Pryvd.Certificates;

namespace Pryvd.Tests.Certificates;

/// <summary>The logs follow the formats in the sources of lego 4.9, 4.14 and 5.3.</summary>
public sealed class OrderResultTests
{
    private const string Problem = "one or more domains had a problem:";
    private const string Unauthorized = "acme: error: 403 :: urn:ietf:params:acme:error:unauthorized :: wrong answer";
    private const string Caa =
        "acme: error: 403 :: POST :: https://ca/finalize/1 :: urn:ietf:params:acme:error:caa :: b.test forbids it";

    private static readonly string[] Names = ["a.test", "b.test", "*.c.test"];

    [Theory]
    [InlineData($"2027/01/15 08:00:00 error: {Problem}\n[*.c.test] {Unauthorized}\n[b.test] {Unauthorized} from a.test")]
    [InlineData(
        $"08:00:00 ERROR Error error=\"resolver: {Problem} [*.c.test: {Unauthorized}] [b.test: {Unauthorized} from a.test]\""
    )]
    public void A_failed_challenge_refuses_only_its_own_name(string log)
    {
        var order = new OrderResult(null, log);

        Assert.Equal(["*.c.test", "b.test"], order.FailedChallenges);
        Assert.Equal(
            [null, "unauthorized :: wrong answer from a.test", "unauthorized :: wrong answer"],
            Names.Select(order.FindError)
        );
    }

    [Theory]
    [InlineData($"2027/01/15 08:00:00 error: {Problem}\n[a.test] {Caa}\n[b.test] {Caa}")]
    [InlineData($"2027/01/15 08:00:00 error: {Problem}\na.test: {Caa}\nb.test: {Caa}\n*.c.test: {Caa}")]
    [InlineData($"08:00:00 ERROR Error error=\"certificates: {Problem} [*.c.test: {Caa}] [a.test: {Caa}] [b.test: {Caa}]\"")]
    public void An_error_of_the_last_step_refuses_only_the_name_that_it_mentions(string log)
    {
        var order = new OrderResult(null, log);

        Assert.Empty(order.FailedChallenges);
        Assert.Equal([null, "caa :: b.test forbids it", null], Names.Select(order.FindError));
    }
}
