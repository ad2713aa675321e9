using System.Text.RegularExpressions;
using Pryvd.Hosting;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Hosting;

public sealed partial class VersionsPageTests
{
    /// <summary>Run with PRYVD_WRITE_VERSIONS=1 to regenerate the table.</summary>
    [Fact]
    public void The_manual_has_the_minimum_versions_that_the_preflight_uses()
    {
        var page = Path.Combine(Repository.Root, "docs/reference/installation.md");
        var rows = string.Concat(
            Prerequisite.All.Select(item => $"| {item.Name} | {item.Minimum ?? "any"} | {item.Purpose} |\n")
        );
        if (Environment.GetEnvironmentVariable("PRYVD_WRITE_VERSIONS") == "1")
        {
            File.WriteAllText(page, Rows().Replace(File.ReadAllText(page), rows));
        }

        Assert.Equal(rows, Rows().Match(File.ReadAllText(page)).Value);
    }

    [GeneratedRegex(@"(?<=\| minimum \| needed for \|\n\|---\|---\|---\|\n)(\|.*\n)*")]
    private static partial Regex Rows();
}
