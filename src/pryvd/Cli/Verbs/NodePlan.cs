using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NodePlan
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb(
            "plan",
            "Show which instances the cluster would move away from overloaded nodes, and why",
            "pryvd node plan"
        ).WithAction(globals, async call =>
        {
            var reply = await call.Read(options =>
                call.Daemon.Components.PlanInstanceMovesAsync(new PlanInstanceMovesRequest(), options)
            );
            var table = new TextTable("INSTANCE", "FROM", "TO", "REASON");
            reply.Moves.ToList().ForEach(move => table.Row(move.Instance, move.From, move.To, move.Reason));
            var json = new JsonObject
            {
                ["moves_per_hour"] = reply.MovesPerHour,
                ["moves"] = JsonText.Array(reply.Moves, move => new JsonObject
                {
                    ["instance"] = move.Instance,
                    ["from"] = move.From,
                    ["to"] = JsonText.OrNull(move.To),
                    ["reason"] = move.Reason,
                }),
            };
            call.Output.Print(json, table, "there are no movable instances on nodes that are short of resources.");
            if (!call.Output.IsJson)
            {
                Report.Note(
                    call.Terminal,
                    reply.MovesPerHour == 0
                        ? "automatic moves are off: 'pryvd var set pryvd.instances.moves_per_hour=2' allows two moves an hour."
                        : $"up to {reply.MovesPerHour} instances an hour are moved automatically (pryvd.instances.moves_per_hour)."
                );
            }
        });
}
