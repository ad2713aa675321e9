using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentForgetData
{
    public static Verb Create(GlobalOptions globals)
    {
        var (instance, yes) = (ComponentArguments.Instance(), Flags.Yes());
        var to = new Option<string>("--to")
        {
            Description =
                "Name of the target node [default: the instance's current node; if that node was removed, the cluster "
                + "chooses one]",
            HelpName = "NODE",
        };
        return new Verb(
            "forget-data",
            "Start an instance that lost its data with an empty folder",
            "pryvd component forget-data core/1"
        )
        {
            instance,
            to,
            yes,
        }.WithAction(globals, async call =>
        {
            var name = await TargetNames.InstanceAsync(call, call.Value(instance));
            var recovery = call.Terminal.CanPrompt && !call.Value(yes) ? await LostInstances.RecoveryOption(call, name) : null;
            var recoverable = recovery is null ? "" : $" Some of it can still be recovered: {recovery}.";
            await Question.Confirm(
                call,
                call.Value(yes),
                $"{Visible.Sanitize(name)} will start with an empty folder. All its previous data is abandoned and will "
                    + $"not be used even if it reappears later.{recoverable}"
            );
            var reply = await Decide(
                call,
                new DecideDataRequest
                {
                    Instance = name,
                    Forget = true,
                    Node = call.Value(to) ?? "",
                }
            );
            var aside = reply.PutAside == "" ? "" : $" Existing files without a marker file have been moved to {reply.PutAside}.";
            call.Output.Print(
                ToJson(name, reply),
                Visible.Sanitize($"{name} starts with an empty folder, {reply.Folder} on node {reply.Node}.{aside}")
            );
        });
    }

    public static Task<DecideDataReply> Decide(Call call, DecideDataRequest request) =>
        call.Once(options => call.Daemon.Components.DecideDataAsync(request, options));

    public static JsonObject ToJson(string instance, DecideDataReply reply) =>
        new()
        {
            ["instance"] = instance,
            ["node"] = reply.Node,
            ["folder"] = reply.Folder,
            ["put_aside"] = reply.PutAside == "" ? null : reply.PutAside,
        };
}
