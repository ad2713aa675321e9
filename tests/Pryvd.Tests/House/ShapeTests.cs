using System.Text.RegularExpressions;

namespace Pryvd.Tests.House;

/// <summary>Enforces the style rules that code reviews would otherwise have to repeat.</summary>
public sealed class ShapeTests
{
    [Fact]
    public void No_source_sleeps_or_swallows()
    {
        string[] smells = ["Thread.Sleep(", "#pragma warning disable", "TODO", "FIXME", "NotImplementedException"];

        var found = Repository.Sources("src").SelectMany(f => smells.Where(s => File.ReadAllText(f).Contains(s, StringComparison.Ordinal)).Select(s => $"{Name(f)}: {s}"));

        Assert.Empty(found);
    }

    /// <summary>"Until 0.6:" in a comment marks what exists only for older releases, with the version that removes it.</summary>
    [Fact]
    public void What_was_kept_for_older_releases_goes_with_the_version_that_it_names()
    {
        var present = Version.Parse(Regex.Match(File.ReadAllText(Path.Combine(Repository.Root, "Directory.Build.props")), "<VersionPrefix>(.*)</VersionPrefix>").Groups[1].Value);
        var marks = Repository.Sources("src").SelectMany(f => Regex.Matches(File.ReadAllText(f), @"[Uu]ntil (\d+\.\d+):").Select(mark => (File: Name(f), Version: Version.Parse(mark.Groups[1].Value)))).ToList();

        Assert.NotEmpty(marks);
        Assert.DoesNotContain(marks, mark => mark.Version <= present);
    }

    [Fact]
    public void The_command_line_knows_the_generated_client_and_no_part_of_the_daemon()
    {
        string[] rooms = ["Sessions", "Peers", "PeerPort", "Leader", "Store", "Commands", "Api"];

        var found = Repository.Sources("src/pryvd/Cli")
            .SelectMany(f => rooms.Where(r => File.ReadLines(f).Any(l => l.StartsWith($"using Pryvd.{r}", StringComparison.Ordinal))).Select(r => $"{Name(f)} uses {r}"));

        Assert.Empty(found);
    }

    private static string Name(string file) => Path.GetRelativePath(Repository.Root, file);
}
