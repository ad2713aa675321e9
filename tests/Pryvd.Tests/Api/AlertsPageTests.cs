using System.Text.RegularExpressions;
using Pryvd.Model.Alerts;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Api;

public sealed partial class AlertsPageTests
{
    private static readonly string Page = Path.Combine(Repository.Root, "docs/alerts.md");

    /// <summary>Run with PRYVD_WRITE_ALERTS=1 to regenerate the table.</summary>
    [Fact]
    public void The_manual_lists_every_alert_code()
    {
        var rows = AlertCode
            .All.OrderBy(code => code.Kind)
            .Select(code => $"| `{code.Name}` | {code.Kind.Word()} | {code.Meaning} |\n");
        var expected = Table()
            .Replace(File.ReadAllText(Page), _ => "| code | kind | meaning |\n|---|---|---|\n" + string.Concat(rows));
        if (Environment.GetEnvironmentVariable("PRYVD_WRITE_ALERTS") == "1")
        {
            File.WriteAllText(Page, expected);
        }

        Assert.Contains("`no_leader`", expected, StringComparison.Ordinal);
        Assert.Equal(expected, File.ReadAllText(Page));
    }

    [Fact]
    public void Alert_codes_are_unique() => Assert.Distinct(AlertCode.All.Select(code => code.Name));

    [GeneratedRegex(@"(?<=<!-- alerts -->\n).*?(?=<!-- end -->)", RegexOptions.Singleline)]
    private static partial Regex Table();
}
