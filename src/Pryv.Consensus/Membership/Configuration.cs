using System.Collections.Immutable;
using Pryv.Consensus.Quorum;

namespace Pryv.Consensus.Membership;

/// <summary>
/// The members of the Raft cluster. While the set of voters changes, the configuration is "joint": decisions need a majority of
/// both the old and the new voters (Raft, section 6). A configuration applies as soon as its entry is in the log, even before it
/// is committed.
/// </summary>
public sealed class Configuration
{
    /// <summary>
    /// Maximum number of Raft members. The daemon itself adds at most nine (<see cref="Observers.TreeShape.Members"/>). The rest
    /// is room for members that operators request and for the old ids of rejoined nodes.
    /// </summary>
    public const int MaxMembers = 32;

    public static readonly Configuration Empty = new([], []);

    public Configuration(IEnumerable<Member> members, IEnumerable<Member> outgoing)
    {
        Members = members.ToImmutableSortedDictionary(m => m.Id, m => m);
        Outgoing = outgoing.ToImmutableSortedDictionary(m => m.Id, m => m);
        Quorum = new JointQuorum(VotersOf(Members), VotersOf(Outgoing));
        All = Members.Values.Concat(Outgoing.Values.Where(m => !Members.ContainsKey(m.Id))).ToImmutableArray();
    }

    /// <summary>The cluster's members. During a membership change, these are the members after the change.</summary>
    public ImmutableSortedDictionary<MemberId, Member> Members { get; }

    /// <summary>The previous voters during a membership change. Empty if no change is in progress.</summary>
    public ImmutableSortedDictionary<MemberId, Member> Outgoing { get; }

    /// <summary>All members that receive the log, including voters that are being removed.</summary>
    public ImmutableArray<Member> All { get; }

    public JointQuorum Quorum { get; }

    public bool IsJoint => !Outgoing.IsEmpty;

    public bool IsEmpty => Members.IsEmpty;

    public IEnumerable<Member> Voters => Members.Values.Where(m => m.Votes);

    public bool IsVoter(MemberId id) => (Members.TryGetValue(id, out var member) && member.Votes) || Outgoing.ContainsKey(id);

    public bool IsWitness(MemberId id) => Members.TryGetValue(id, out var member) && member.Role == MemberRole.Witness;

    public Member? Find(MemberId id) => Members.TryGetValue(id, out var member) ? member : Outgoing.GetValueOrDefault(id);

    /// <summary>
    /// Returns a new configuration with <paramref name="changes"/> applied. If the set of voters changes, the result is a joint
    /// configuration (old and new voters). If the changes are invalid, returns null and gives the reason.
    /// </summary>
    public Configuration? Change(IReadOnlyCollection<MemberChange> changes, out string? refusal)
    {
        refusal = IsJoint ? "a membership change is under way; wait until it is done" : null;
        if (refusal is not null)
        {
            return null;
        }

        var members = Members;
        foreach (var change in changes)
        {
            members = change.Apply(members);
        }

        refusal = WhyNot(members);
        if (refusal is not null)
        {
            return null;
        }

        var sameVoters = VotersOf(members).Voters.SequenceEqual(Quorum.Incoming.Voters);
        return new Configuration(members.Values, sameVoters ? [] : Voters);
    }

    /// <summary>
    /// Returns the configuration that completes a membership change. It keeps the new members and drops the outgoing voters.
    /// </summary>
    public Configuration Leave() => new(Members.Values, []);

    private static string? WhyNot(ImmutableSortedDictionary<MemberId, Member> members)
    {
        if (!members.Values.Any(m => m.Role == MemberRole.Voter))
        {
            return "the change would leave no voter that can lead";
        }

        return members.Count > MaxMembers ? $"a configuration holds at most {MaxMembers} members" : null;
    }

    private static MajorityQuorum VotersOf(ImmutableSortedDictionary<MemberId, Member> members) =>
        new([.. members.Values.Where(m => m.Votes).Select(m => m.Id)]);
}
