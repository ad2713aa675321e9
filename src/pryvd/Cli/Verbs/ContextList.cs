using System.Text.Json.Nodes;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class ContextList
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb("list", "List the saved clusters and show which one is in use", "pryvd context list").WithAction(globals, call =>
        {
            var file = ContextFile.Read(call.Terminal);
            var used = call.ContextName ?? file.Current;
            var all = file.Addresses.Prepend(KeyValuePair.Create(ContextFile.Default, DaemonOptions.DefaultSocket)).ToList();
            var table = new TextTable("USED", "NAME", "ADDRESS", "NODES");
            foreach (var (name, address) in all)
            {
                table.Row(name == used ? "*" : "", name, address, string.Join(", ", file.NodesOf(name).Names));
            }

            var json = new JsonArray([
                .. all.Select(context =>
                    (JsonNode)
                        new JsonObject
                        {
                            ["name"] = context.Key,
                            ["address"] = context.Value,
                            ["used"] = context.Key == used,
                        }
                ),
            ]);
            call.Output.Print(new JsonObject { ["contexts"] = json }, table, "");
            return Task.CompletedTask;
        });
}
