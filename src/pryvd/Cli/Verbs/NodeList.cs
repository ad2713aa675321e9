using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NodeList
{
    public static Verb Create(GlobalOptions globals)
    {
        var stale = Flags.Stale();
        return new Verb(
            "list",
            "List the nodes, and the machines that discovery sources have found",
            "pryvd node list",
            "pryvd node list --stale -o json"
        )
        {
            stale,
        }.WithAction(globals, async call =>
        {
            var request = new ListNodesRequest { Mode = call.Mode(stale) };
            var reply = await call.Read(options => call.Daemon.Nodes.ListNodesAsync(request, options));
            var table = new TextTable("NAME", "STATE", "ROLE", "ADDRESS", "GROUP", "DATACENTER", "TAGS", "VERSION", "DUTIES");
            var missing = reply.Machines.Where(machine => machine.Joined).ToDictionary(machine => machine.Name);
            foreach (var node in reply.Nodes)
            {
                table.Row(
                    node.Name,
                    Lines.State(node) + Lines.Missing(missing.GetValueOrDefault(node.Name)),
                    node.Role,
                    node.Address,
                    node.Group,
                    node.Datacenter,
                    Lines.Tags(node.Tags),
                    node.Version,
                    Lines.Duties(node)
                );
            }

            foreach (var machine in reply.Machines.Where(machine => !machine.Joined))
            {
                table.Row(
                    machine.Name,
                    Lines.State(machine),
                    "",
                    machine.Address,
                    machine.Group,
                    "",
                    Lines.Tags(machine.Tags),
                    "",
                    ""
                );
            }

            var json = new JsonObject
            {
                ["nodes"] = JsonText.Array(reply.Nodes, JsonViews.Node),
                ["info"] = JsonViews.Info(reply.Info),
                ["machines"] = JsonText.Array(reply.Machines, JsonViews.Machine),
                ["more_machines"] = reply.MoreMachines,
            };
            call.Output.Print(json, table, "there are no nodes.");
            if (reply.MoreMachines > 0)
            {
                Report.Note(
                    call.Terminal,
                    $"{reply.MoreMachines} more discovered machines are not shown, because the list is too long."
                );
            }

            reply.Notices.ToList().ForEach(notice => Report.Note(call.Terminal, notice));
            call.Output.Age(reply.Info);
        });
    }
}
