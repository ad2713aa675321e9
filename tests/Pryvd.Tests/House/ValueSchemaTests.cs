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
