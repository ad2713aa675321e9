using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentSwitchover
{
    public static Verb Create(GlobalOptions globals)
    {
        var instance = ComponentArguments.Instance();
        var to = new Option<string>("--to")
        {
            Description = "Node whose replica becomes the primary [default: the most up-to-date replica]",
            HelpName = "NODE",
        };
        var accept = new Option<bool>("--accept-loss")
        {
            Description =
                "Switch even if the primary is down or some replicas are unreachable; writes that exist only on the "
                + "unreachable nodes are lost. A PostgreSQL primary that waits for its followers starts without them",
        };
        var force = ComponentChange.Force();
        var cause = NodeOperation.Cause();
        var detach = JobStart.Detach();
        return new Verb(
            "switchover",
            "Promote a replica of an instance to primary without losing data. The old primary becomes a replica. If "
                + "the switchover fails, the roles stay unchanged",
            "pryvd component switchover core/0",
            "pryvd component switchover core/0 --to n2",
            "pryvd component switchover core/0 --accept-loss"
        )
        {
            instance,
            to,
            accept,
            force,
            cause,
            detach,
        }.WithAction(globals, async call =>
        {
            var request = new SwitchOverRequest
            {
                Instance = await TargetNames.InstanceAsync(call, call.Value(instance)),
                To = call.Value(to) ?? "",
                AcceptLoss = call.Value(accept),
                Force = call.Value(force),
                Cause = call.Value(cause) ?? "",
            };
            var reply = await call.Write(request, options => call.Daemon.Jobs.SwitchOverAsync(request, options));
            return await JobStart.FollowAsync(
                call,
                reply,
                call.Value(detach),
                $"switches {Visible.Sanitize(request.Instance)} to another primary"
            );
        });
    }
}
