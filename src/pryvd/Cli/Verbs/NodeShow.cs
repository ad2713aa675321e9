using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Verbs;

internal static class NodeShow
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NODE") { Description = "Name or id of the node" };
        var stale = Flags.Stale();
        return new Verb("show", "Show one node, what runs on it, and its history", "pryvd node show n2")
        {
            name,
            stale,
        }.WithAction(globals, async call =>
        {
            var request = new GetNodeRequest { Node = call.Value(name), Mode = call.Mode(stale) };
            var reply = await call.Read(options => call.Daemon.Nodes.GetNodeAsync(request, options));
            if (call.Output.IsJson)
            {
                call.Output.Print(ToJson(reply));
                return;
            }

            Details(call, reply.Node).Print(call.Terminal);
            call.Terminal.Out.WriteLine();
            await PrintInstances(call, reply.Node.Name, request.Mode);
            History(call, reply).Print(call.Terminal);
            call.Output.Age(reply.Info);
        });
    }

    private static JsonObject ToJson(GetNodeReply reply)
    {
        var json = JsonViews.Node(reply.Node);
        json["history"] = JsonText.Array(reply.History, Transition);
        json["info"] = JsonViews.Info(reply.Info);
        return json;
    }

    private static JsonObject Transition(NodeTransition step) =>
        new()
        {
            ["from"] = JsonText.OrNull(step.From),
            ["to"] = step.To,
            ["cause"] = JsonText.OrNull(step.Cause),
            ["actor"] = JsonText.OrNull(step.Actor),
            ["time"] = Times.Rfc3339(step.TimeMs),
            ["index"] = step.Index,
        };

    private static TextTable Details(Call call, Node node) =>
        new TextTable("NODE", node.Name)
            .Row("id", node.Id)
            .Row("state", Lines.State(node))
            .Row("trouble", node.TroubleText == "" ? "none" : node.TroubleText)
            .Row("role", node.Role)
            .Row("duties", Lines.Duties(node))
            .Row("address", node.Address)
            .Row("member", node.Member)
            .Row("group", node.Group)
            .Row("datacenter", node.Datacenter)
            .Row("tags", Lines.Tags(node.Tags))
            .Row("encrypted", node.DiskEncrypted == "" ? "unknown" : node.DiskEncrypted)
            .Row("version", node.Version)
            .Row("certificate", $"until {call.Output.Time(node.CertificateExpiresMs)}");

    private static async Task PrintInstances(Call call, string node, ReadMode mode)
    {
        var running = await Pages.All(call, new ListComponentsRequest { Mode = mode });
        var table = new TextTable("INSTANCE", "STATE", "DETAIL");
        foreach (
            var instance in running
                .Components.SelectMany(component => component.Instances)
                .Where(instance => instance.Node == node)
        )
        {
            table.Row(instance.Id, instance.State, instance.Detail);
        }

        foreach (var deleted in running.Deleted.Where(deleted => deleted.Nodes.Contains(node)))
        {
            var until = deleted.EndsMs == 0 ? "" : $" until {call.Output.Time(deleted.EndsMs)}";
            table.Row(
                deleted.Name,
                "deleted",
                $"its data stays here{until}; '{Suggestion.Delete.For(deleted.Name)} --purge' frees the space"
            );
        }

        if (table.Count > 0)
        {
            table.Print(call.Terminal);
            call.Terminal.Out.WriteLine();
        }
    }

    private static TextTable History(Call call, GetNodeReply reply)
    {
        var table = new TextTable("WHEN", "FROM", "TO", "CAUSE", "BY");
        foreach (var step in reply.History)
        {
            table.Row(call.Output.Time(step.TimeMs), step.From, step.To, step.Cause, Lines.ActorName(step.Actor));
        }

        return table;
    }
}
