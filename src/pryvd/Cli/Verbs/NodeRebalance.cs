using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NodeRebalance
{
    public static Verb Create(GlobalOptions globals)
    {
        var dryRun = new Option<bool>("--dry-run") { Description = "Only show the plan" };
        var includeMoved = new Option<bool>("--include-moved")
        {
            Description = "Also move projects away from the nodes to which an operator has moved them",
        };
        var cause = NodeOperation.Cause();
        var detach = JobStart.Detach();
        var yes = Flags.Yes();
        return new Verb(
            "rebalance",
            "Even out the projects across the nodes. Shows the plan first; each project that moves restarts once",
            "pryvd node rebalance",
            "pryvd node rebalance --dry-run"
        )
        {
            dryRun,
            includeMoved,
            cause,
            detach,
            yes,
        }.WithAction(globals, async call =>
        {
            var read = new PlanRebalanceRequest { IncludeMoved = call.Value(includeMoved) };
            var plan = await call.Read(options => call.Daemon.Jobs.PlanRebalanceAsync(read, options));
            var isFinal = call.Value(dryRun) || plan.Steps.Count == 0;
            if (!call.Output.IsJson)
            {
                Print(call.Terminal, plan);
            }
            else if (isFinal)
            {
                call.Output.Print(ToJson(plan));
            }

            if (isFinal)
            {
                return ExitCode.Done;
            }

            await Question.Confirm(call, call.Value(yes), "The projects in the plan restart, one at a time.");
            var request = new StartRebalanceRequest
            {
                Steps = { plan.Steps },
                IncludeMoved = read.IncludeMoved,
                Cause = call.Value(cause) ?? "",
            };
            var reply = await call.Write(request, options => call.Daemon.Jobs.StartRebalanceAsync(request, options));
            return await JobStart.FollowAsync(call, reply, call.Value(detach), "rebalances the projects");
        });
    }

    private static void Print(Terminal terminal, PlanRebalanceReply plan)
    {
        var nodes = new TextTable("NODE", "PROJECTS", "STANDBYS AND FOLLOWERS");
        plan.Nodes.ToList().ForEach(node => nodes.Row(node.Name, $"{node.Projects}", $"{node.Copies}"));
        nodes.Print(terminal);
        terminal.Out.WriteLine();
        if (plan.Steps.Count == 0)
        {
            terminal.Out.WriteLine("Nothing has to move.");
        }
        else
        {
            var steps = new TextTable("PROJECT", "FROM", "TO", "HOW", "REASON");
            plan.Steps.ToList().ForEach(step => steps.Row(step.Project, step.From, step.To, Describe(step), step.Reason));
            steps.Print(terminal);
        }

        plan.Notes.ToList().ForEach(note => Report.Note(terminal, note));
    }

    private static string Describe(RebalanceStep step) =>
        step.Action switch
        {
            "swap" => "swap with the standby",
            "switchover" => "promote the follower",
            "copy" => $"copy the data of {step.Instance}",
            _ => step.Action,
        };

    private static JsonObject ToJson(PlanRebalanceReply plan) =>
        new()
        {
            ["nodes"] = JsonText.Array(plan.Nodes, node => new JsonObject
            {
                ["name"] = node.Name,
                ["projects"] = node.Projects,
                ["copies"] = node.Copies,
            }),
            ["steps"] = JsonText.Array(plan.Steps, step => new JsonObject
            {
                ["project"] = step.Project,
                ["instance"] = step.Instance,
                ["from"] = step.From,
                ["to"] = step.To,
                ["action"] = step.Action,
                ["reason"] = step.Reason,
            }),
            ["notes"] = new JsonArray([.. plan.Notes.Select(note => (JsonNode)note)]),
        };
}
