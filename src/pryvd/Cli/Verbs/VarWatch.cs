using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class VarWatch
{
    public static Verb Create(GlobalOptions globals)
    {
        var scope = Flags.Scope("--scope", "Only this scope [default: all]");
        var prefix = new Option<string>("--prefix") { Description = "Only keys that start with this text", HelpName = "TEXT" };
        var since = Since.Option(
            "Only changes since this time, or after this event position [default: the current variables, then changes]"
        );
        return new Verb(
            "watch",
            "Print variables and each change, until Ctrl-C (exit 130)",
            "pryvd var watch",
            "pryvd var watch --scope cluster -o json"
        )
        {
            scope,
            prefix,
            since,
        }.WithAction(globals, async call => await new Watch(call).FollowState(
                (position, options) =>
                    call.Daemon.Vars.WatchVars(
                        new WatchVarsRequest
                        {
                            Scope = call.Value(scope) ?? "",
                            Prefix = call.Value(prefix) ?? "",
                            Since = position,
                        },
                        options
                    ),
                await Since.PositionAsync(call, call.Value(since)),
                (VarChange change) => change.Position,
                change => Print(call, change)
            ));
    }

    private static void Print(Call call, VarChange change)
    {
        var json = JsonViews.Var(change.Var);
        json["deleted"] = change.Deleted;
        json["position"] = JsonText.OrNull(change.Position);
        var value = change.Deleted ? "(deleted)" : JsonText.Bare(change.Var.Json);
        call.Output.Item(json, $"{change.Var.Scope}  {change.Var.Key}  {value}  version {change.Var.Version}");
    }
}
