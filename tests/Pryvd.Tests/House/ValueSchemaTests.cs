using System.Text.RegularExpressions;

namespace Pryvd.Tests.House;

/// <summary>Enforces the style rules that code reviews would otherwise have to repeat.</summary>
public sealed class ValueSchemaTests
{
    [Fact]
    public void No_source_sleeps_or_swallows()
    {
        string[] smells = ["Thread.Sleep(", "#pragma warning disable", "TODO", "FIXME", "NotImplementedException"];

        var found = Repository
            .Sources("src")
            .SelectMany(f =>
                smells.Where(s => File.ReadAllText(f).Contains(s, StringComparison.Ordinal)).Select(s => $"{Name(f)}: {s}")
            );

        Assert.Empty(found);
    }

    /// <summary>"Until 0.8:" in a comment marks what exists only for older releases, with the version that removes it.</summary>
    [Fact]
    public void Compatibility_code_is_removed_in_the_version_that_it_names()
    {
        var present = Version.Parse(
            Regex
                .Match(
                    File.ReadAllText(Path.Combine(Repository.Root, "Directory.Build.props")),
                    "<VersionPrefix>(.*)</VersionPrefix>"
                )
                .Groups[1]
                .Value
        );
        var markers = Repository
            .Sources("src")
            .SelectMany(f =>
                Regex
                    .Matches(File.ReadAllText(f), @"[Uu]ntil[\s/]+(?:version[\s/]+)?(\d+\.\d+)[:.,]\s")
                    .Select(marker => (File: Name(f), Version: Version.Parse(marker.Groups[1].Value)))
            )
            .ToList();

        Assert.DoesNotContain(markers, marker => marker.Version <= present);
    }

    [Fact]
    public void The_CLI_uses_the_generated_client_and_no_part_of_the_daemon()
    {
        string[] daemonFolders = ["Sessions", "Peers", "PeerPort", "Leader", "Store", "Commands", "Api"];

        var found = Repository
            .Sources("src/pryvd/Cli")
            .SelectMany(f =>
                daemonFolders
                    .Where(r => File.ReadLines(f).Any(l => l.StartsWith($"using Pryvd.{r}", StringComparison.Ordinal)))
                    .Select(r => $"{Name(f)} uses {r}")
            );

        Assert.Empty(found);
    }

    private static string Name(string file) => Path.GetRelativePath(Repository.Root, file);
}
