using System.Collections.Immutable;

namespace Pryv.Consensus.Membership;

/// <summary>Adds, updates or removes one member. Several of these can be combined into one membership change.</summary>
public abstract record MemberChange
{
    internal abstract ImmutableSortedDictionary<MemberId, Member> Apply(ImmutableSortedDictionary<MemberId, Member> members);

    /// <summary>Adds a member, or updates an existing member.</summary>
    public sealed record Put(Member Member) : MemberChange
    {
        internal override ImmutableSortedDictionary<MemberId, Member> Apply(
            ImmutableSortedDictionary<MemberId, Member> members
        ) => members.SetItem(Member.Id, Member);
    }

    /// <summary>Removes a member. Has no effect if the member does not exist.</summary>
    public sealed record Remove(MemberId Id) : MemberChange
    {
        internal override ImmutableSortedDictionary<MemberId, Member> Apply(
            ImmutableSortedDictionary<MemberId, Member> members
        ) => members.Remove(Id);
    }
}
