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
    [Fact]
    public void The_table_of_limits_is_that_of_the_program()
    {
        (string, string)[] limits =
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
            ("one component as JSON, with its templates", Size(SpecLimits.Bytes)),
            ("nodes", Number(Limits.Nodes)),
            ("components", Number(Limits.Components)),
            ("instances", Number(Limits.Instances)),
            ("users of an instance", Number(Limits.Users)),
            ("concurrent jobs", Number(Limits.Jobs)),
            ("lines for `logs --tail`", Number(LogService.MaxTail)),
        ];
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs/reference/limits.md"));
        var rows = Row().Matches(page).Select(row => (row.Groups[1].Value, row.Groups[2].Value)).Skip(2);
        Assert.Equal(limits, rows);

        // The CLI does not reference the daemon's code, so it has its own copies of the limits, which must match.
        Assert.Equal(
            (Limits.WritesInCommand, Limits.Vars, Limits.VarBytes, VarRequests.MaxSecretBytes),
            (VarFile.MaxVarsInRequest, VarFile.MaxVars, VarFile.MaxBytes, VarFile.MaxSecretBytes)
        );
    }

    [Fact]
    public void The_limits_of_a_component_are_those_of_the_program() =>
        Assert.Contains(
            $"{Size(SpecLimits.Bytes)} as JSON ({Size(SpecLimits.BytesWithParts)} if it has parts), "
                + $"{SpecLimits.Parts} parts, {Number(SpecLimits.Ports)} ports, {SpecLimits.Checks} checks, "
                + $"{SpecLimits.PrepareSteps} prepare steps, "
                + $"{Number(SpecLimits.Variables)} variables, {SpecLimits.Routes} routes and {SpecLimits.Files} files.",
            File.ReadAllText(Path.Combine(Repository.Root, "docs/reference/components.md")),
            StringComparison.Ordinal
        );

    private static string Size(long bytes) => Quantities.FormatApproximateSize(bytes);

    private static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^\| (.+?) \| (.+?) \|$|^\|---\|---\|$", RegexOptions.Multiline)]
    private static partial Regex Row();
}
