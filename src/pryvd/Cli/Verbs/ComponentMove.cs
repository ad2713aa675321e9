using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentMove
{
    public static Verb Create(GlobalOptions globals)
    {
        var instance = ComponentArguments.Instance();
        var to = new Option<string>("--to")
        {
            Description = "Name of the target node [default: the node with its standby, otherwise one that the cluster chooses]",
            HelpName = "NODE",
        };
        var limit = Flags.Rate("--limit", "Copy no faster than this, for example 50MiB/s [default: as fast as possible]");
        var keep = Flags.Duration(
            "--keep",
            "How long the previous node keeps its old copy of the data [default: 1d]",
            isOptional: true
        );
        var maxDowntime = Flags.Duration(
            "--max-downtime",
            "Fail without stopping the project if copying its last changes is expected to take longer [default: no limit]",
            isOptional: true
        );
        var verify = new Option<bool>("--verify")
        {
            Description =
                "Compare the contents of all files on both nodes, even if the target node already has a verified "
                + "standby copy of them",
        };
        var mayLeave = NodeOperation.MayLeave();
        var force = ComponentChange.Force();
        var cause = NodeOperation.Cause();
        var detach = JobStart.Detach();
        return new Verb(
            "move",
            "Move an instance and its data to another node. The instance keeps running while most of the data is "
                + "copied, and stays on its old node if the move fails",
            "pryvd component move core/1 --to n3",
            "pryvd component move core/1 --limit 50MiB/s --detach"
        )
        {
            instance,
            to,
            limit,
            keep,
            maxDowntime,
            verify,
            mayLeave,
            force,
            cause,
            detach,
        }.WithAction(globals, async call =>
        {
            var request = new MoveInstanceRequest
            {
                Instance = await TargetNames.InstanceAsync(call, call.Value(instance)),
                To = call.Value(to) ?? "",
                Limit = call.Value(limit) ?? 0,
                MaxDowntimeMs = call.Value(maxDowntime) is { } max ? Math.Max(1, (long)max.TotalMilliseconds) : 0,
                Verify = call.Value(verify),
                MayLeave = call.Value(mayLeave),
                Force = call.Value(force),
                Cause = call.Value(cause) ?? "",
            };
            if (call.Value(keep) is { } retention)
            {
                request.KeepMs = (long)retention.TotalMilliseconds;
            }

            var reply = await call.Write(request, options => call.Daemon.Jobs.MoveInstanceAsync(request, options));
            return await JobStart.FollowAsync(
                call,
                reply,
                call.Value(detach),
                $"moves {Visible.Sanitize(call.NameOf(request.Instance))}"
            );
        });
    }
}
