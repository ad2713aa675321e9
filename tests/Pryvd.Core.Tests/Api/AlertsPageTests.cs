using System.Text.RegularExpressions;
using Pryvd.Model.Alerts;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Api;

public sealed partial class AlertsPageTests
{
    private const string Head = "| code | kind | severity | meaning | next command |\n|---|---|---|---|---|\n";

    private static readonly string Page = Path.Combine(Repository.Root, "docs/reference/alerts.md");

    /// <summary>Run with PRYVD_WRITE_ALERTS=1 to regenerate the table.</summary>
    [Fact]
    public void The_manual_lists_every_alert_code()
    {
        var rows = AlertCode
            .All.OrderBy(code => code.Kind)
            .Select(code =>
                $"| `{code.Name}` | {code.Kind.Word()} | {code.Severity.Word()} | {code.Meaning} | `{CommandOf(code)}` |\n"
            );
        var expected = Table().Replace(File.ReadAllText(Page), _ => Head + string.Concat(rows));
        if (Environment.GetEnvironmentVariable("PRYVD_WRITE_ALERTS") == "1")
        {
            File.WriteAllText(Page, expected);
        }

        Assert.Contains("`no_leader`", expected, StringComparison.Ordinal);
        Assert.Equal(expected, File.ReadAllText(Page));
    }

    [Fact]
    public void Alert_codes_are_unique() => Assert.Distinct(AlertCode.All.Select(code => code.Name));

    private static string CommandOf(AlertCode code) =>
        code
            .Command.Replace("{target}", "NAME", StringComparison.Ordinal)
            .Replace("{name}", code.Kind == NoticeKind.Job ? "12" : "NAME", StringComparison.Ordinal)
            .Replace("{component}", "NAME", StringComparison.Ordinal);

    [GeneratedRegex(@"(?<=<!-- alerts -->\n).*?(?=<!-- end -->)", RegexOptions.Singleline)]
    private static partial Regex Table();
}
