using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class UserPlan
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb(
            "plan",
            "Show planned automatic moves of users away from nodes that are short of resources, with the reasons",
            "pryvd user plan"
        ).WithAction(globals, async call =>
        {
            var reply = await call.Read(options => call.Daemon.Users.PlanUserMovesAsync(new PlanUserMovesRequest(), options));
            var table = new TextTable("FROM", "TO", "REASON");
            reply.Moves.ToList().ForEach(move => table.Row(move.From, move.To, move.Reason));
            var json = new JsonObject
            {
                ["moves_per_hour"] = reply.MovesPerHour,
                ["moves"] = JsonText.Array(reply.Moves, move => new JsonObject
                {
                    ["from"] = move.From,
                    ["to"] = JsonText.OrNull(move.To),
                    ["reason"] = move.Reason,
                }),
            };
            call.Output.Print(json, table, "no node that stores users is overloaded.");
            if (!call.Output.IsJson)
            {
                Report.Note(
                    call.Terminal,
                    reply.MovesPerHour == 0
                        ? "automatic moves are off: 'pryvd var set pryvd.users.moves_per_hour=10' allows ten moves an hour."
                        : $"up to {reply.MovesPerHour} users an hour are moved automatically (pryvd.users.moves_per_hour)."
                );
            }
        });
}
