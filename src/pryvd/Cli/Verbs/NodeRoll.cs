using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Health;

namespace Pryvd.Cli.Verbs;

internal static class NodeRoll
{
    public static Verb Create(GlobalOptions globals)
    {
        var tags = Flags.Tags();
        tags.Description =
            "Only nodes with this tag, KEY=VALUE; datacenter, group and node count as tags; may be repeated [default: all nodes]";
        var run = new Option<string>("--run")
        {
            Description = "Run this shell command on each node, as root",
            HelpName = "COMMAND",
        };
        var reboot = new Option<bool>("--reboot")
        {
            Description = "Drain each node first, and reboot it after the command; rebalance at the end",
        };
        var approve = new Option<bool>("--approve") { Description = "Wait for 'pryvd job approve' before each node" };
        var ignore = new Option<string[]>("--ignore")
        {
            Description = "Continue even if this component is not healthy; may be repeated",
            HelpName = "COMPONENT",
        };
        var commandTimeout = Flags.Duration(
            "--command-timeout",
            "Halt if the command runs longer than this on one node [default: 1h]"
        );
        var force = NodeOperation.Force();
        force.Description += ", or a component too many instances";
        var cause = NodeOperation.Cause();
        var detach = JobStart.Detach();
        var yes = Flags.Yes();
        return new Verb(
            "roll",
            "Update machines one at a time: run a command, reboot, and continue when everything is healthy. Halts at the first failure",
            "pryvd node roll --run 'apt-get update && apt-get -y upgrade' --reboot",
            "pryvd node roll --tag datacenter=paris --run /usr/local/sbin/patch --approve",
            "pryvd node roll --tag node=n2 --reboot"
        )
        {
            tags,
            run,
            reboot,
            approve,
            ignore,
            commandTimeout,
            force,
            cause,
            detach,
            yes,
        }.WithAction(globals, async call =>
        {
            var request = new RollNodesRequest
            {
                Run = call.Value(run) ?? "",
                Reboot = call.Value(reboot),
                Approve = call.Value(approve),
                Force = call.Value(force),
                CommandTimeoutMs = (long)(call.Value(commandTimeout)?.TotalMilliseconds ?? 0),
                Cause = call.Value(cause) ?? "",
                Ignore = { call.Value(ignore) ?? [] },
            };
            foreach (var (key, value) in Pairs.Distinct(call.Value(tags), "--tag"))
            {
                request.Tags.Add(key, value);
            }

            if (request is { Run: "", Reboot: false })
            {
                throw CliException.Usage("Specify what to do on each node.", "add --run COMMAND, --reboot, or both");
            }

            await ComponentChange.Announce(call, call.Value(yes), ConfirmationText(request));
            var reply = await call.Write(request, options => call.Daemon.Jobs.RollNodesAsync(request, options));
            await WarnOfSingleVoter(call);
            return await JobStart.FollowAsync(call, reply, call.Value(detach), "updates the nodes");
        });
    }

    private static async Task WarnOfSingleVoter(Call call)
    {
        var status = await call.Read(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
        if (status.Members.Where(member => member.Role is "voter" or "witness").ToList() is [var voter])
        {
            Report.Note(call.Terminal, QuorumVerdict.OnlyVoter(voter.Name).Message);
        }
    }

    private static string ConfirmationText(RollNodesRequest request)
    {
        var nodes = request.Tags.Count == 0 ? "All nodes" : $"The nodes with {Lines.Tags(request.Tags)}";
        var what = "are rebooted";
        if (request.Run.Length > 0)
        {
            what = request.Reboot
                ? $"run '{Visible.Sanitize(request.Run)}' and are rebooted"
                : $"run '{Visible.Sanitize(request.Run)}'";
        }

        return $"{nodes} {what}, one after the other.";
    }
}
