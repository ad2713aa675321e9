using System.Text.RegularExpressions;
using Pryvd.Cli.Verbs;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Cli;

/// <summary>People deploy projects that have services. The other words are for component files.</summary>
public sealed partial class ManualWordsTests
{
    private static readonly string Docs = Path.Combine(Repository.Root, "docs");

    [Fact]
    public void The_readme_the_tutorial_and_the_guides_speak_of_projects_and_services()
    {
        string[] pages = [$"{Repository.Root}/README.md", $"{Docs}/tutorial.md", .. Directory.GetFiles($"{Docs}/guides")];

        Assert.Empty(
            from page in pages
            from line in File.ReadLines(page)
            where ComponentWord().IsMatch(LinkTarget().Replace(line, ""))
            select $"{Path.GetFileName(page)}: {line}"
        );
    }

    [Fact]
    public async Task The_help_of_the_commands_for_projects_does_too()
    {
        var lines = new List<string>();
        foreach (
            var verb in ProjectVerbs
                .All.Select(verb => verb.Name)
                .Concat(["take-over", "up", "ps", "logs", "exec", "cp", "port-forward"])
        )
        {
            lines.AddRange(
                (await CliRun.RunAsync(null, verb, "--help")).Out.ToString().Split('\n').Select(line => $"{verb}: {line}")
            );
        }

        // The name of the option --part is released.
        var wrong = lines.FindAll(line => ComponentWord().IsMatch(line.Replace("--part ", "", StringComparison.Ordinal)));
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    /// <summary>ComposeKeyTests checks the keys in that table.</summary>
    [Fact]
    public void The_table_on_compose_has_every_command_and_refuses_no_existing_one()
    {
        var rows = File.ReadLines($"{Docs}/reference/compose.md")
            .Where(line => line.StartsWith("| `compose ", StringComparison.Ordinal));
        var listed =
            from row in rows
            let cells = row.Split('|')
            where cells[2].Trim() != "refused"
            from command in cells[1].Split(',')
            select command.Trim(' ', '`');

        Assert.Equal(
            Tree.Paths().Where(path => path.StartsWith("compose ", StringComparison.Ordinal)).Order(StringComparer.Ordinal),
            listed.Order(StringComparer.Ordinal)
        );
    }

    [GeneratedRegex(@"\b(component|instance|part)s?\b", RegexOptions.IgnoreCase)]
    private static partial Regex ComponentWord();

    [GeneratedRegex(@"\]\([^)]*\)")]
    private static partial Regex LinkTarget();
}
