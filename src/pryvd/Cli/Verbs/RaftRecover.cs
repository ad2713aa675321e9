using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class RaftRecover
{
    public static Verb Create(GlobalOptions globals)
    {
        var key = new Option<string>("--recovery-key")
        {
            Description =
                "File with the recovery key that init wrote, or - for standard input. Needed if this node does not "
                + "have the cluster's keys",
            HelpName = "FILE",
        };
        var yes = Flags.Yes();
        return new Verb(
            "recover",
            "Recover from the permanent loss of a majority of voters: restart the cluster with only this node. The "
                + "command shows the node's last log entry and asks for confirmation. Confirm on only one node: the one with "
                + "the highest term, and then the highest index",
            "pryvd raft recover",
            "pryvd raft recover --yes -o json"
        )
        {
            key,
            yes,
        }.WithAction(globals, async call =>
        {
            var secret = call.Value(key) is { } path
                ? await BoundedText.Secret(path, "recovery key", call.Terminal, call.Stop)
                : "";
            call.ConnectToSurvivor();
            var before = await call.Once(options =>
                call.Daemon.Raft.RecoverAsync(new RecoverRequest { RecoveryKey = secret }, options)
            );
            await Question.Confirm(call, call.Value(yes), ConfirmationText(before));
            var after = await call.Once(options =>
                call.Daemon.Raft.RecoverAsync(new RecoverRequest { Confirm = true, RecoveryKey = secret }, options)
            );
            call.Output.Print(
                ToJson(after),
                $"This node continues alone in epoch {after.Epoch}, from index {after.LastIndex}.",
                Visible.Sanitize(after.Message)
            );
        });
    }

    private static string ConfirmationText(RecoverReply reply) =>
        $"{reply.Message} This node has log entries up to {reply.LastIndex} (term {reply.LastTerm}), of which those up "
        + $"to {reply.CommitIndex} are known to be committed. Later entries on other nodes are lost. Members that must "
        + $"join again: {(reply.LostMembers.Count == 0 ? "none" : string.Join(", ", reply.LostMembers))}. "
        + "Switch their machines off first. Their instances may be running even without a daemon, and would then run twice.";

    private static JsonObject ToJson(RecoverReply reply) =>
        new()
        {
            ["epoch"] = reply.Epoch,
            ["last_index"] = reply.LastIndex,
            ["last_term"] = reply.LastTerm,
            ["commit_index"] = reply.CommitIndex,
            ["lost_members"] = JsonText.Array(reply.LostMembers, member => JsonValue.Create(member)),
            ["message"] = reply.Message,
        };
}
