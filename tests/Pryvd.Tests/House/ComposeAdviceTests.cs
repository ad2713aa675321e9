using System.Text.RegularExpressions;

namespace Pryvd.Tests.House;

/// <summary>
/// M14: every source file that advises a destructive command must be listed in Api/DESIGN.md, which says when that advice must
/// not be given.
/// </summary>
public sealed partial class ComposeAdviceTests
{
    [Fact]
    public void Every_source_that_advises_a_destructive_command_is_in_the_list()
    {
        var list = File.ReadAllText(Path.Combine(Repository.Root, "src/pryvd/Daemon/Api/DESIGN.md"));
        var advising = Repository
            .Sources("src/pryvd")
            .Where(file =>
                !file.Contains("/Cli/Verbs/", StringComparison.Ordinal)
                && !file.Contains("/Cli/Parsing/", StringComparison.Ordinal)
                && !file.EndsWith("/LegacyReplyText.cs", StringComparison.Ordinal)
                && !file.EndsWith("/Suggestion.cs", StringComparison.Ordinal)
            )
            .Where(file =>
                File.ReadLines(file)
                    .Any(line => !line.TrimStart().StartsWith("//", StringComparison.Ordinal) && Advice().IsMatch(line))
            )
            .Select(file => Path.GetFileNameWithoutExtension(file))
            .ToList();

        Assert.InRange(advising.Count, 15, 100);
        Assert.DoesNotContain(advising, name => !list.Contains($"`{name}`", StringComparison.Ordinal));
    }

    [GeneratedRegex(
        @"raft recover|node decommission|decommission (that|this|those|some|it\b)|--accept-loss|"
            + @"Suggestion\.(Adopt|ForgetData)|component adopt|forget-data|restore --lost|leave --force|"
            + @"local\.db away|ResyncAdvice\.HowTo|HowToRejoin|log and state to another folder"
    )]
    private static partial Regex Advice();
}
