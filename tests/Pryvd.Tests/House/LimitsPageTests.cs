using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Agent.Files;
using Pryvd.Api;
using Pryvd.Cli.VarFiles;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.House;

/// <summary>The table of limits in docs/reference/limits.md says what the program does.</summary>
public sealed partial class LimitsPageTests
{
    /// <summary>Run with PRYVD_WRITE_LIMITS=1 to regenerate the table.</summary>
    [Fact]
    public void The_table_of_limits_is_that_of_the_program()
    {
        (string Item, string Maximum)[] limits =
        [
            ("the value of a variable, as JSON", Size(Limits.ValueBytes)),
            ("the value of a secret, as JSON", $"{Number(VarRequests.MaxSecretBytes)} bytes"),
            ("variables set atomically in one request", Number(Limits.WritesInCommand)),
            ("the size of one request", Size(Writes.MaxRequestBytes)),
            ("variables in a cluster, and in a file for `var import`", Number(Limits.Vars)),
            ("all variable values in memory, at 2 bytes per character", Size(Limits.VarBytes)),
            ("a file for `var import`", Size(VarFile.MaxBytes)),
            (
                "the output of a template",
                $"{Number(TemplateRenderer.MaxCharacters)} characters, in {TemplateRenderer.Timeout.TotalSeconds:0} s"
            ),
            (
                "the text that the variables of a compose file expand to, counted each time that pryvd reads a value",
                $"{Number(ExpansionBudget.MaxCharacters)} characters"
            ),
            ("nodes", Number(Limits.Nodes)),
            ("components", Number(Limits.Components)),
            ("instances", Number(Limits.Instances)),
            ("users of an instance", Number(Limits.Users)),
            ("concurrent jobs", Number(Limits.Jobs)),
            ("lines for `logs --tail`", Number(LogService.MaxTail)),
            ("a project as JSON, with its templates", Size(SpecLimits.BytesWithParts)),
            ("a component without parts as JSON", Size(SpecLimits.Bytes)),
            ("services of a project", Number(SpecLimits.Parts)),
            ("containers of a service on one node", Number(SpecLimits.PartCount)),
            ("ports", Number(SpecLimits.Ports)),
            ("routes", Number(SpecLimits.Routes)),
            ("environment variables", Number(SpecLimits.Variables)),
            ("rendered files", Number(SpecLimits.Files)),
            ("data folders of a container", Number(SpecLimits.DataPaths)),
            ("values of a container setting, such as labels", Number(SpecLimits.SettingValues)),
            ("checks", Number(SpecLimits.Checks)),
            ("prepare steps", Number(SpecLimits.PrepareSteps)),
        ];
        var page = Path.Combine(Repository.Root, "docs/reference/limits.md");
        var rows = string.Concat(limits.Select(limit => $"| {limit.Item} | {limit.Maximum} |\n"));
        if (Environment.GetEnvironmentVariable("PRYVD_WRITE_LIMITS") == "1")
        {
            File.WriteAllText(page, Rows().Replace(File.ReadAllText(page), rows));
        }

        Assert.Equal(rows, Rows().Match(File.ReadAllText(page)).Value);

        // The CLI does not reference the daemon's code, so it has its own copies of the limits, which must match.
        Assert.Equal(
            (Limits.WritesInCommand, Limits.Vars, Limits.VarBytes, VarRequests.MaxSecretBytes),
            (VarFile.MaxVarsInRequest, VarFile.MaxVars, VarFile.MaxBytes, VarFile.MaxSecretBytes)
        );
    }

    private static string Size(long bytes) => Quantities.FormatApproximateSize(bytes);

    private static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    [GeneratedRegex(@"(?<=\| item \| maximum \|\n\|---\|---\|\n)(\|.*\n)*")]
    private static partial Regex Rows();
}
