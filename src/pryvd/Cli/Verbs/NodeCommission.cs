using System.CommandLine;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NodeCommission
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NODE") { Description = "Name of the node, or the name with which it will join" };
        var group = Flags.Group();
        var tags = Flags.Tags();
        var vars = Flags.Vars();
        return new Verb(
            "commission",
            "Set a node's group, tags and variables, before or after it joins; they are stored permanently",
            "pryvd node commission n4 --group eu --tag disk=ssd --var rack=r2"
        )
        {
            name,
            group,
            tags,
            vars,
        }.WithAction(globals, async call =>
        {
            // Node names are always lowercase.
            var request = new CommissionNodeRequest
            {
                Name = call.Value(name).ToLowerInvariant(),
                Group = call.Value(group) ?? "",
            };
            request.Tags.Add(Pairs.Distinct(call.Value(tags), "--tag").ToDictionary(pair => pair.Key, pair => pair.Value));
            request.Vars.Add(new Dictionary<string, string>(await VarText.ReadMap(call.Value(vars), call.Terminal, call.Stop)));
            var next = call.Output.IsJson ? "" : await NextStep(call, request.Name);
            var reply = await call.Write(request, options => call.Daemon.Nodes.CommissionNodeAsync(request, options));
            call.Output.Print(
                JsonViews.Write(reply),
                $"{Visible.Sanitize(request.Name)} is commissioned; its settings are saved.{Visible.Sanitize(next)}"
            );
        });
    }

    /// <summary>
    /// Returns join instructions for a discovered machine that has not joined yet. Empty for other names, or if the local state
    /// cannot be read.
    /// </summary>
    private static async Task<string> NextStep(Call call, string name)
    {
        try
        {
            var known = await call.Once(options =>
                call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest { Mode = new ReadMode { Stale = true } }, options)
            );
            var machine = known.Machines.FirstOrDefault(machine => machine.Name == name && !machine.Joined);
            var peer = known.Nodes.FirstOrDefault(node => node.State == "ready")?.Address ?? "NODE";
            return machine is null
                ? ""
                : " The node has not joined yet. Create a token on this node with 'pryvd token create', and run on "
                    + $"{name}{(machine.Address == "" ? "" : $" ({machine.Address})")} 'pryvd join {peer} --token-file FILE'.";
        }
        catch (RpcException)
        {
            return "";
        }
    }
}
