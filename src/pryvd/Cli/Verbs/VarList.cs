using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class VarList
{
    public static Verb Create(GlobalOptions globals)
    {
        var scope = Flags.Scope("--scope", "Only this scope [default: all]");
        var prefix = new Option<string>("--prefix") { Description = "Only keys that start with this text", HelpName = "TEXT" };
        var reveal = Flags.Reveal();
        var stale = Flags.Stale();
        return new Verb("list", "List variables", "pryvd var list", "pryvd var list --scope group/eu --prefix smtp_")
        {
            scope,
            prefix,
            reveal,
            stale,
        }.WithAction(globals, async call =>
        {
            var request = new ListVarsRequest
            {
                Scope = call.Value(scope) ?? "",
                Prefix = call.Value(prefix) ?? "",
                Reveal = call.Value(reveal),
                Mode = call.Mode(stale),
            };
            var reply = await Pages.All(call, request);
            JsonObject Json() =>
                new() { ["vars"] = JsonText.Array(reply.Vars, JsonViews.Var), ["info"] = JsonViews.Info(reply.Info) };
            call.Output.Print(Json, Table(call, reply.Vars), "there are no variables here.");
            call.Output.Age(reply.Info);
        });
    }

    private static TextTable Table(Call call, IEnumerable<Var> vars)
    {
        var table = new TextTable("SCOPE", "KEY", "VALUE", "VERSION", "CHANGED", "BY");
        foreach (var var in vars)
        {
            table.Row(
                var.Scope,
                var.Key,
                Lines.Value(var.Json, call.Output.IsUntruncated),
                $"{var.Version}",
                call.Output.Time(var.TimeMs),
                Lines.ActorName(var.Actor)
            );
        }

        return table;
    }
}
