using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Specs;

namespace Pryvd.Tests.Cli;

/// <summary>A changed template is shown as the lines that differ.</summary>
public sealed class LineDiffTests
{
    [Theory]
    [InlineData("a\nb\nc\nd\ne\nf\n", "a\nb\nc\nd\nx\nf\n", "…|  c|  d|- e|+ x|  f")]
    [InlineData("a\nb\n", "a\nb\nc\n", "  a|  b|+ c")]
    [InlineData("", "a\nb\n", "+ a|+ b")]
    [InlineData("a\nb\n", "", "- a|- b")]
    [InlineData("a\nb", "a\nb\n", "  a|- b (no newline at end of file)|+ b")]
    [InlineData("1\n2\n3\n4\n5\n6\n7\n8\n9\n", "0\n2\n3\n4\n5\n6\n7\n8\n0\n", "- 1|+ 0|  2|  3|…|  7|  8|- 9|+ 0")]
    public void Lines_that_differ_are_shown_with_those_around_them(string old, string now, string shown) =>
        Assert.Equal(shown, string.Join('|', LineDiff.Compute(old, now)));

    [Fact]
    public void Removed_and_added_lines_account_for_the_whole_difference()
    {
        var random = new Random(1);
        for (var i = 0; i < 1_000; i++)
        {
            AssertDiffIsComplete(LinesOf(random), LinesOf(random));
        }
    }

    private static void AssertDiffIsComplete(List<string> before, List<string> after)
    {
        var lines = LineDiff.Compute(Text(before), Text(after)).ToList();
        var (removed, added) = (lines.Where(line => line[0] == '-').ToList(), lines.Where(line => line[0] == '+').ToList());

        Assert.Equal(before.SequenceEqual(after), lines.Count == 0);
        Assert.Equal(before.Count - removed.Count, after.Count - added.Count);
        Assert.Equal(
            before.Concat(added.Select(line => line[2..])).Order(StringComparer.Ordinal),
            after.Concat(removed.Select(line => line[2..])).Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public void A_plan_shows_a_changed_template_line_by_line()
    {
        var diff = new ComponentDiff
        {
            Name = "web",
            Change = "changed",
            Words =
            {
                new FieldDiff
                {
                    Path = "files.web.conf.template",
                    Old = "\"listen 80;\\n\\troot /a;\\n\"",
                    New = "\"listen 80;\\n\\troot /b;\\n\"",
                },
                new FieldDiff
                {
                    Path = "count",
                    Old = "1",
                    New = "2",
                },
            },
        };

        Assert.Equal(
            [
                "~ component web (changed)",
                "    files.web.conf.template:",
                "        listen 80;",
                "      - \troot /a;",
                "      + \troot /b;",
                "    count: 1 -> 2",
            ],
            ComponentFormatter.Lines([diff])
        );
    }

    private static List<string> LinesOf(Random random) =>
        [.. Enumerable.Range(0, random.Next(12)).Select(_ => $"{random.Next(3)}")];

    private static string Text(List<string> lines) => string.Concat(lines.Select(line => $"{line}\n"));
}
