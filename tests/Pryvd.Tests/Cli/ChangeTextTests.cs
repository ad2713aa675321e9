using Pryvd.Cli.Formatting;
using Pryvd.Specs;

namespace Pryvd.Tests.Cli;

public sealed class ChangeTextTests
{
    [Theory]
    [InlineData("", "", "")]
    [InlineData("", "1", "1")]
    [InlineData("1", "", "removed")]
    [InlineData("1", "\"two\"", "1 -> \"two\"")]
    [InlineData(
        "{\"state\":\"commissioning\",\"name\":\"n1\"}",
        "{\"state\":\"ready\",\"name\":\"n1\"}",
        "state commissioning -> ready"
    )]
    [InlineData("{\"detail\":\"\"}", "{\"detail\":\"exit code 1\"}", "detail none -> exit code 1")]
    [InlineData("", "{\"name\":\"n1\",\"tags\":{}}", "+ name n1")]
    [InlineData("{\"a\":1}", "", "removed")]
    [InlineData("{\"spec\":{\"count\":1,\"user\":\"ana\"}}", "{\"spec\":{\"count\":2,\"user\":\"ana\"}}", "spec.count 1 -> 2")]
    [InlineData("{\"tags\":{}}", "{\"tags\":{\"disk\":\"ssd\"}}", "tags.disk none -> ssd")]
    [InlineData(
        "{\"seen_ms\":1,\"reason\":\"it is due\"}",
        "{\"seen_ms\":2,\"reason\":\"its run has ended\"}",
        "reason it is due -> its run has ended"
    )]
    [InlineData("{\"restart\":1}", "{\"restart\":2}", "restart 1 -> 2")]
    public void A_change_says_what_differs_and_no_more(string old, string now, string text) =>
        Assert.Equal(text, Describe(old, now, isUntruncated: false));

    [Fact]
    public void A_long_change_is_truncated_only_on_a_terminal() =>
        Assert.Equal(
            (80, 502),
            (
                Describe("", $"\"{new string('x', 500)}\"", isUntruncated: false).Length,
                Describe("", $"\"{new string('x', 500)}\"", isUntruncated: true).Length
            )
        );

    [Fact]
    public void Long_values_show_only_the_part_that_differs()
    {
        var (before, after) = (new string('a', 1000), new string('b', 1000));
        Assert.Equal(
            $"…{before[..40]}1{after[..40]}… -> …{before[..40]}22{after[..40]}…",
            LongValues.Change($"{before}1{after}", $"{before}22{after}")
        );
        Assert.Equal("1 -> 2", LongValues.Change("1", "2"));
        Assert.EndsWith("… (2000 characters)", LongValues.Truncate(before + after), StringComparison.Ordinal);
        Assert.Equal($"{before[..40]}… -> x{before[..40]}…", LongValues.Change(before, $"x{before}"));
    }

    [Fact]
    public void The_spec_of_a_new_component_is_abbreviated_even_in_a_pipe()
    {
        var added = $$"""{"name":"web","spec":{"command":"{{new string('x', 500)}}"},"version":1}""";

        Assert.Equal("+ name web, spec {…}, version 1", Describe("", added, isUntruncated: true));
    }

    private static string Describe(string old, string now, bool isUntruncated) =>
        ChangeText.Describe(new Pryv.V1.Event { Old = old, New = now }, isUntruncated);
}
