using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.VarFiles;

namespace Pryvd.Cli.Verbs;

internal static class VarImport
{
    public static Verb Create(GlobalOptions globals)
    {
        var file = new Argument<string>("FILE")
        {
            Description =
                "YAML: scope, then key, then value, as 'var export' prints it; - for standard input. A secret is tagged !secret",
        };
        var scope = Flags.Scope(
            "--scope",
            "The scope of a YAML or JSON file that has only keys and values, such as Ansible's group_vars"
        );
        var dryRun = new Option<bool>("--dry-run") { Description = "Only show what would be set" };
        return new Verb(
            "import",
            $"Set all variables of a file: up to {VarFile.MaxVarsInRequest} variables are set atomically, more in several steps",
            "pryvd var import vars.yaml --dry-run",
            "pryvd var import - < vars.yaml",
            "pryvd var import group_vars/web.yml --scope group/web"
        )
        {
            file,
            scope,
            dryRun,
        }.WithAction(globals, async call =>
        {
            var assignments = await ReadAsync(call, call.Value(file), call.Value(scope));
            foreach (var item in call.Value(scope) is null ? assignments : [])
            {
                item.Scope =
                    item.Scope == ScopeText.Default ? call.DefaultScope : NamespaceArguments.Subject(call.Namespace, item.Scope);
            }

            if (call.Value(dryRun))
            {
                Preview(call, assignments);
                return;
            }

            var (reply, requests) = await new VarBatchWriter(call).RunAsync(assignments);
            var json = JsonViews.Write(reply);
            (json["count"], json["requests"]) = (assignments.Count, requests);
            call.Output.Print(json, $"{assignments.Count} variables are set{(requests > 1 ? $", in {requests} steps" : "")}.");
        });
    }

    private static Task<IReadOnlyList<VarAssignment>> ReadAsync(Call call, string file, string? scope) =>
        file == "-"
            ? VarFile.ReadAsync(call.Terminal.In, "standard input", scope, call.Stop)
            : BoundedText.ReadFile(file, VarFile.MaxBytes, stream => VarFile.ReadAsync(stream, file, scope, call.Stop));

    private static void Preview(Call call, IReadOnlyList<VarAssignment> assignments)
    {
        var table = new TextTable("SCOPE", "KEY", "VALUE");
        foreach (var assignment in assignments)
        {
            table.Row(
                assignment.Scope,
                assignment.Key,
                assignment.Secret ? VarFile.Mask : Lines.Value(assignment.Json, call.Output.IsUntruncated)
            );
        }

        call.Output.Print(
            new JsonObject { ["would_set"] = JsonText.Array(assignments, ToJson) },
            table,
            "the file sets nothing."
        );
    }

    private static JsonObject ToJson(VarAssignment assignment) =>
        new()
        {
            ["key"] = assignment.Key,
            ["value"] = assignment.Secret ? VarFile.Mask : JsonText.Value(assignment.Json),
            ["scope"] = assignment.Scope,
            ["secret"] = assignment.Secret,
        };
}
