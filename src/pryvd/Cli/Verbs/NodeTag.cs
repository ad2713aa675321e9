using System.CommandLine;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NodeTag
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NODE") { Description = "Name or id of the node" };
        var set = new Argument<string[]>("KEY=VALUE") { Description = "Tags to set", Arity = ArgumentArity.ZeroOrMore };
        set.Validators.Add(Flags.CheckPairs);
        var remove = new Option<string[]>("--remove") { Description = "A tag to remove; may be repeated", HelpName = "KEY" };
        var force = NodeOperation.Force();
        force.Description = "Take the duty 'manager' from a voter although no other node can take its vote";
        var verb = new Verb(
            "tag",
            "Set and remove tags of a node",
            "pryvd node tag n1 disk=ssd zone=a",
            "pryvd node tag n1 --remove zone",
            "pryvd node tag n1 duty.logs=yes duty.worker=no"
        )
        {
            name,
            set,
            remove,
            force,
        };
        verb.Validators.Add(result =>
        {
            if (result.GetResult(set) is not { Tokens.Count: > 0 } && result.GetResult(remove) is not { Tokens.Count: > 0 })
            {
                result.AddError("Specify tags to set (KEY=VALUE) or to remove (--remove KEY).");
            }
        });
        return verb.WithAction(globals, async call =>
        {
            var request = new TagNodeRequest { Node = call.Value(name), Force = call.Value(force) };
            request.Set.Add(Pairs.Distinct(call.Value(set), "").ToDictionary(pair => pair.Key, pair => pair.Value));
            request.Remove.Add(call.Value(remove) ?? []);
            var changesDuty = request.Set.Keys.Concat(request.Remove).Contains("duty.manager");
            var timeout = changesDuty ? NodeOperation.HandoverTimeout : (TimeSpan?)null;
            var reply = await call.Write(request, options => call.Daemon.Nodes.TagNodeAsync(request, options), timeout);
            var stays =
                call.Output.IsJson || request.Set.GetValueOrDefault("duty.worker") != "no"
                    ? ""
                    : await RemainingInstancesText(call, request.Node);
            call.Output.Print(JsonViews.Write(reply), $"The tags of {Visible.Sanitize(request.Node)} are changed.{stays}");
            VarSet.PrintNotes(call, reply.Notes);
        });
    }

    /// <summary>Lists the instances that remain on a node after it lost the worker role. Empty if there are none.</summary>
    private static async Task<string> RemainingInstancesText(Call call, string node)
    {
        try
        {
            var instances = await InstancesOn.Node(call, node);
            return instances.Count == 0
                ? ""
                : " The node accepts no new instances. These instances remain: "
                    + $"{Visible.Sanitize(Lines.Names([.. instances.Select(instance => instance.Id)]))}; 'pryvd component "
                    + "move' and 'pryvd node drain' move them to other nodes.";
        }
        catch (RpcException)
        {
            // Ignore the error: the tags were changed successfully, and the list of instances is only informational.
            return "";
        }
    }
}
