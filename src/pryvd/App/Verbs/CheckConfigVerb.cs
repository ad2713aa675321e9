using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Web;

namespace Pryvd.Cli.Verbs;

internal static class CheckConfigVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var file = new Argument<string>("FILE") { Description = "A settings file" };
        return new Verb(
            "check-config",
            "Check a settings file and print every error",
            $"pryvd check-config {DaemonOptions.DefaultConfigFile}"
        )
        {
            file,
        }.WithAction(globals, call => Task.FromResult(Check(call, call.Value(file))));
    }

    private static int Check(Call call, string file)
    {
        var result = DaemonConfiguration.Check(file);
        var errors = result.Options is { } options ? RemoteAccess.Validate(options) : result.Errors;
        if (call.Output.IsJson)
        {
            call.Output.Print(new JsonObject { ["ok"] = errors.Count == 0, ["problems"] = JsonText.Array(errors, ToJson) });
        }
        else if (errors.Count == 0)
        {
            call.Output.Print(new JsonObject(), $"{Visible.Sanitize(file)} is valid.");
        }
        else
        {
            Report.Errors(call.Terminal, errors.Select(error => error.ToString()));
        }

        return errors.Count == 0 ? ExitCode.Done : ExitCode.Failed;
    }

    private static JsonObject ToJson(ConfigError error) => new() { ["where"] = error.Where, ["message"] = error.Message };
}
