using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Wire;

namespace Simulation;

/// <summary>Formats Raft objects as single lines for traces and scenario output.</summary>
public static class Describe
{
    public static string Format(Message message) =>
        $"{message.From}→{message.To} t{message.Term} "
        + message switch
        {
            Message.PreVote m => $"PreVote last {Format(m.Last)}",
            Message.PreVoteReply m => $"PreVoteReply {Format(m.Granted)}",
            Message.Vote m => $"Vote last {Format(m.Last)}{(m.Transfer ? " transfer" : "")}",
            Message.VoteReply m => $"VoteReply {Format(m.Granted)}",
            Message.Append m =>
                $"Append after {Format(m.Previous)} commit {m.Commit} [{string.Join(" ", m.Entries.Select(Format))}]",
            Message.AppendReply { Accepted: true } m => $"AppendReply has {m.Index}",
            Message.AppendReply m => $"AppendReply refuses {m.Index}, hint {Format(m.Hint)}",
            Message.Heartbeat m => $"Heartbeat commit {m.Commit} round {m.Round}",
            Message.HeartbeatReply m => $"HeartbeatReply round {m.Round}",
            Message.ReadIndex m => "ReadIndex",
            Message.ReadIndexReply m => $"ReadIndexReply {m.Index}",
            Message.TimeoutNow => "TimeoutNow",
            Message.SnapshotChunk m =>
                $"SnapshotChunk {Format(m.Snapshot.Position)} bytes {m.Offset}+{m.Data.Length} of {m.Snapshot.Size}",
            Message.SnapshotReply m => $"SnapshotReply {m.Index} has {m.Offset}",
            _ => message.GetType().Name,
        };

    /// <summary>
    /// Shows voters plain, learners in parentheses and witnesses with a "w". In a joint configuration, the outgoing voters follow
    /// a bar.
    /// </summary>
    public static string Format(Configuration configuration) =>
        $"{{{string.Join(" ", configuration.Members.Values.Select(Format))}{(configuration.IsJoint ? " | " + string.Join(" ", configuration.Outgoing.Keys) : "")}}}";

    public static string Format(LogPosition position) => $"{position.Index}/{position.Term}";

    public static string Format(Entry entry) =>
        $"{entry.Index}/{entry.Term}{entry.Kind switch
    {
        EntryKind.Noop => "n",
        EntryKind.Configuration => Format(ConfigurationCodec.Decode(entry.Data)),
        _ => "",
    }}";

    public static string Format(HardState? state) => state is { } s ? $"t{s.Term} vote {s.VotedFor} commit {s.Commit}" : "-";

    private static string Format(Member member) =>
        member.Role switch
        {
            MemberRole.Learner => $"({member.Id})",
            MemberRole.Witness => $"{member.Id}w",
            _ => member.Id.ToString(),
        };

    private static string Format(bool granted) => granted ? "granted" : "refused";
}
