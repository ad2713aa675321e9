using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class RaftRemove
{
    public static Verb Create(GlobalOptions globals)
    {
        var member = new Argument<string>("MEMBER") { Description = "Node name, node id or member id" };
        var yes = Flags.Yes();
        var force = NodeOperation.Force();
        return new Verb(
            "remove",
            "Remove a member from the consensus group; if the member belongs to a node, that node leaves the cluster too",
            "pryvd raft remove n3 --yes"
        )
        {
            member,
            yes,
            force,
        }.WithAction(globals, async call =>
        {
            await Question.Confirm(
                call,
                call.Value(yes),
                $"{call.Value(member)} is removed from the consensus group and can never rejoin as the same member. If "
                    + "it belongs to a node, that node is decommissioned and needs a new token to rejoin."
            );
            var request = new RemoveMemberRequest { Member = call.Value(member), Force = call.Value(force) };
            var reply = await call.Once(
                options => call.Daemon.Raft.RemoveMemberAsync(request, options),
                NodeOperation.HandoverTimeout
            );
            call.Output.Print(JsonViews.Write(reply), $"{Visible.Sanitize(request.Member)} is no longer a member.");
            VarSet.PrintNotes(call, reply.Notes);
        });
    }
}
