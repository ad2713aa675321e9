using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;

namespace Simulation;

/// <summary>
/// Checks "durable before visible": a committed entry is on the disks of a quorum, and an acknowledged entry is on the member's
/// own disk. The quorum is counted independently of the code under test.
/// </summary>
public sealed class DurabilityCheck
{
    private readonly Dictionary<MemberId, DurableRecord> _records = [];
    private readonly Dictionary<MemberId, Configuration> _inForce = [];

    /// <summary>The record of a wiped disk is kept, because its entries were durable when they were counted.</summary>
    public void Register(Machine machine) => _records[machine.Member] = machine.Durable;

    /// <summary>Returns the last log index on a member's disk.</summary>
    public LogIndex LastOf(MemberId member) => _records.TryGetValue(member, out var record) ? record.Last : LogIndex.Zero;

    /// <summary>
    /// A leader uses the newest configuration in its log. That can change within one step, because a committed joint
    /// configuration is followed immediately by the final one, so the configuration from before the step is also accepted.
    /// </summary>
    public void Stepped(Machine machine, RaftCore core, bool hasCommitted)
    {
        var before = _inForce.GetValueOrDefault(machine.Member, core.Configuration);
        _inForce[machine.Member] = core.Configuration;
        if (hasCommitted)
        {
            var position = new LogPosition(core.Commit, core.TermAt(core.Commit)!.Value);
            var holders = _records.Where(r => r.Value.Contains(position)).Select(r => r.Key).ToHashSet();
            SimulationException.Require(
                IsQuorum(holders, core.Configuration) || IsQuorum(holders, before),
                $"acknowledged = durable on a quorum: {machine.Name} commits {Describe.Format(position)}, which is on the disks of [{string.Join(" ", holders)}] of the members {Describe.Format(core.Configuration)}"
            );
        }
    }

    /// <summary>
    /// Checks only replies from the member's current term. An older reply may refer to entries that a later leader has replaced,
    /// and no leader counts it.
    /// </summary>
    public static void Acknowledged(Machine machine, RaftCore core, Message.AppendReply reply)
    {
        if (reply.Accepted && reply.Term == core.Term)
        {
            SimulationException.Require(
                reply.Index <= machine.Durable.Last,
                $"durable before visible: {machine.Name} acknowledges {reply.Index}, its disk ends at {machine.Durable.Last}"
            );
        }
    }

    /// <summary>
    /// A log that contains a snapshot's last entry must not be discarded, because later entries may have been acknowledged (Raft,
    /// section 7, figure 13, step 6).
    /// </summary>
    public static void Resetting(Machine machine, LogPosition snapshot) =>
        SimulationException.Require(
            !machine.Durable.Contains(snapshot) || machine.Durable.Last == snapshot.Index,
            $"{machine.Name} holds the log up to {machine.Durable.Last} and throws it away for a snapshot of {Describe.Format(snapshot)}"
        );

    private static bool IsQuorum(HashSet<MemberId> holders, Configuration configuration) =>
        IsMajority(holders, configuration.Members.Values)
        && (!configuration.IsJoint || IsMajority(holders, configuration.Outgoing.Values));

    private static bool IsMajority(HashSet<MemberId> holders, IEnumerable<Member> members)
    {
        var voters = members.Where(m => m.Role != MemberRole.Learner).ToList();
        return voters.Count(v => holders.Contains(v.Id)) * 2 > voters.Count;
    }
}
