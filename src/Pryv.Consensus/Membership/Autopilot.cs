using System.Collections.Immutable;

namespace Pryv.Consensus.Membership;

/// <summary>
/// Decides which Raft members are voters. A single voter grows straight to three once two non-voting members are ready; two
/// voters exist only on request. A ready non-voter replaces a dead voter. Failures never reduce the number of voters, but
/// removing one of three leaves one voter and one non-voter.
/// </summary>
public static class Autopilot
{
    /// <summary>
    /// Returns the membership change to make now, or null. No change is made while a previous change (a joint configuration) is
    /// in progress.
    /// </summary>
    public static AutopilotDecision? Decide(
        Configuration configuration,
        MemberId leader,
        Func<MemberId, MemberView> view,
        AutopilotPolicy policy
    ) =>
        configuration.IsJoint
            ? null
            : SwapReplaced(configuration, view, policy)
                ?? SwapDead(configuration, leader, view, policy)
                ?? SwapRelieved(configuration, view, policy)
                ?? PromoteAsked(configuration, view, policy)
                ?? Grow(configuration, view, policy)
                ?? Shrink(configuration, leader, view, policy);

    /// <summary>
    /// Returns the membership change that removes <paramref name="leaving"/> and leaves a suitable number of voters.
    /// </summary>
    public static AutopilotDecision Remove(
        Configuration configuration,
        MemberId leaving,
        MemberId leader,
        Func<MemberId, MemberView> view,
        AutopilotPolicy policy
    )
    {
        var changes = new List<MemberChange> { new MemberChange.Remove(leaving) };
        var reason = $"member {leaving} leaves";
        var rest = configuration.Voters.Where(m => m.Id != leaving).ToList();
        var wasVoter = configuration.Find(leaving)?.Votes == true;
        if (!wasVoter || rest.Count % 2 == 1)
        {
            return new AutopilotDecision(changes, reason);
        }

        var successor = Ready(configuration, view, policy).FirstOrDefault();
        if (successor is not null)
        {
            changes.Add(Promote(successor));
            return new AutopilotDecision(changes, $"{reason}, member {successor.Id} votes in its place");
        }

        var spare = rest.Where(m =>
                m.Wanted != WantedRole.Voter && (m.Role == MemberRole.Witness || rest.Count(v => v.Role == MemberRole.Voter) > 1)
            )
            .OrderBy(m => m.Wanted != WantedRole.Observer)
            .ThenBy(m => m.Id == leader)
            .ThenByDescending(m => view(m.Id).SilentTicks)
            .FirstOrDefault();
        if (spare is not null)
        {
            changes.Add(Demote(spare));
            reason = $"{reason}, member {spare.Id} becomes a learner so that the voters stay odd";
        }

        return new AutopilotDecision(changes, reason);
    }

    /// <summary>
    /// Returns the membership change that re-adds a node under a new member id after it lost its log. If the old id is a voter,
    /// it stays until the new one has caught up, which keeps the number of voters odd. That is safe, because the old id can no
    /// longer vote.
    /// </summary>
    public static AutopilotDecision Replace(Configuration configuration, Member newcomer)
    {
        var old = configuration.Members.Values.Where(m => m.Node == newcomer.Node && m.Id != newcomer.Id && !m.Votes);
        return new AutopilotDecision(
            [new MemberChange.Put(newcomer), .. old.Select(m => new MemberChange.Remove(m.Id))],
            $"node {newcomer.Node} comes back as member {newcomer.Id}"
        );
    }

    private static AutopilotDecision? SwapReplaced(
        Configuration configuration,
        Func<MemberId, MemberView> view,
        AutopilotPolicy policy
    )
    {
        foreach (var successor in Ready(configuration, view, policy))
        {
            var old = configuration.Voters.FirstOrDefault(m => m.Node == successor.Node);
            if (old is not null)
            {
                return new AutopilotDecision(
                    [new MemberChange.Remove(old.Id), Promote(successor)],
                    $"member {successor.Id} takes the place of {old.Id}, the former one of its node"
                );
            }
        }

        return null;
    }

    private static AutopilotDecision? SwapDead(
        Configuration configuration,
        MemberId leader,
        Func<MemberId, MemberView> view,
        AutopilotPolicy policy
    )
    {
        var dead = configuration.Voters.FirstOrDefault(m => m.Id != leader && view(m.Id).SilentTicks > policy.DeadTicks);
        var successor = dead is null ? null : Ready(configuration, view, policy).FirstOrDefault();
        var isReplaced = configuration.Members.Values.Any(m => m.Node == dead?.Node && m.Id != dead.Id);
        return successor is null
            ? null
            : new AutopilotDecision(
                [isReplaced ? new MemberChange.Remove(dead!.Id) : Demote(dead!), Promote(successor)],
                $"voter {dead!.Id} has been silent for {view(dead.Id).SilentTicks} ticks, learner {successor.Id} takes its place"
            );
    }

    /// <summary>
    /// Replaces a voter that should no longer vote. The voter stays until a learner (non-voting member) is ready to take its
    /// place.
    /// </summary>
    private static AutopilotDecision? SwapRelieved(
        Configuration configuration,
        Func<MemberId, MemberView> view,
        AutopilotPolicy policy
    )
    {
        var relieved = configuration.Voters.FirstOrDefault(m => m.Wanted == WantedRole.Observer);
        var mayBeWitness = configuration.Voters.Any(m => m is { Role: MemberRole.Voter, Wanted: not WantedRole.Observer });
        var successor = relieved is null
            ? null
            : Ready(configuration, view, policy).FirstOrDefault(m => mayBeWitness || m.Wanted != WantedRole.Witness);
        return successor is null
            ? null
            : new AutopilotDecision(
                [Demote(relieved!), Promote(successor)],
                $"voter {relieved!.Id} is not to vote any more, learner {successor.Id} takes its place"
            );
    }

    private static AutopilotDecision? PromoteAsked(
        Configuration configuration,
        Func<MemberId, MemberView> view,
        AutopilotPolicy policy
    )
    {
        var asked = Ready(configuration, view, policy).FirstOrDefault(m => m.Wanted == WantedRole.Voter);
        return asked is null
            ? null
            : new AutopilotDecision([Promote(asked)], $"learner {asked.Id} was asked to vote and has caught up");
    }

    private static AutopilotDecision? Grow(Configuration configuration, Func<MemberId, MemberView> view, AutopilotPolicy policy)
    {
        var voters = configuration.Voters.Count();
        var needed = voters % 2 == 0 ? 1 : 2;
        var ready = voters + needed > policy.TargetVoters ? [] : Ready(configuration, view, policy).Take(needed).ToList();
        return ready.Count < needed
            ? null
            : new AutopilotDecision(
                [.. ready.Select(Promote)],
                $"{string.Join(" and ", ready.Select(m => $"learner {m.Id}"))} caught up, {voters} voters become {voters + needed}"
            );
    }

    /// <summary>
    /// Demotes the voters beyond the policy's maximum, except those that were asked to vote. The change waits until all remaining
    /// voters are caught up and meant to vote, because the cluster can then lose fewer of them.
    /// </summary>
    private static AutopilotDecision? Shrink(
        Configuration configuration,
        MemberId leader,
        Func<MemberId, MemberView> view,
        AutopilotPolicy policy
    )
    {
        if (policy.MaxVoters is not { } max)
        {
            return null;
        }

        bool IsReliable(Member member) =>
            member.Wanted != WantedRole.Observer && (member.Id == leader || view(member.Id).StableTicks >= policy.StableTicks);

        var remaining = configuration.Voters.ToList();
        var count = Math.Max(max, remaining.Count(m => m.Wanted == WantedRole.Voter));
        count += count % 2 == 0 ? 1 : 0;
        var demoted = new List<Member>();
        while (remaining.Count > count)
        {
            var next = remaining
                .Where(m => m.Wanted != WantedRole.Voter)
                .OrderBy(IsReliable)
                .ThenByDescending(m => remaining.Count(other => policy.ZoneOf(other.Id) == policy.ZoneOf(m.Id)))
                .ThenBy(m => m.Id == leader)
                .ThenByDescending(m => m.Role == MemberRole.Witness)
                .ThenByDescending(m => m.Id)
                .First();
            remaining.Remove(next);
            demoted.Add(next);
        }

        return demoted.Count == 0 || !remaining.TrueForAll(IsReliable)
            ? null
            : new AutopilotDecision([.. demoted.Select(Demote)], $"{count + demoted.Count} voters become {count}");
    }

    /// <summary>
    /// Returns the learners that are ready to become voters. Learners in failure domains with few voters come first. Ties are
    /// broken by id, so that the choice is deterministic.
    /// </summary>
    private static IEnumerable<Member> Ready(Configuration configuration, Func<MemberId, MemberView> view, AutopilotPolicy policy)
    {
        var votersIn = configuration.Voters.GroupBy(m => policy.ZoneOf(m.Id)).ToDictionary(g => g.Key, g => g.Count());
        return configuration
            .Members.Values.Where(m =>
                !m.Votes
                && m.Wanted != WantedRole.Observer
                && policy.IsPrepared(m.Id)
                && view(m.Id).StableTicks >= policy.StableTicks
            )
            .OrderBy(m => votersIn.GetValueOrDefault(policy.ZoneOf(m.Id)))
            .ThenBy(m => m.Id);
    }

    private static MemberChange.Put Promote(Member member) =>
        new(member with { Role = member.Wanted == WantedRole.Witness ? MemberRole.Witness : MemberRole.Voter });

    private static MemberChange.Put Demote(Member member) => new(member with { Role = MemberRole.Learner });
}

/// <summary>A membership change and the reason for it.</summary>
public sealed record AutopilotDecision(IReadOnlyCollection<MemberChange> Changes, string Reason);

/// <summary>The settings that control how voters are added and replaced automatically. The application supplies them.</summary>
public sealed record AutopilotPolicy
{
    /// <summary>The desired number of voters once the cluster has enough members: 3 or 5.</summary>
    public int TargetVoters { get; init; } = 3;

    /// <summary>Voters beyond this number become learners. Null if the number of voters is never reduced.</summary>
    public int? MaxVoters { get; init; }

    /// <summary>How long a learner must have been caught up before it becomes a voter, in ticks.</summary>
    public int StableTicks { get; init; } = 100;

    /// <summary>How long a voter must have been silent before a caught-up learner takes its place, in ticks.</summary>
    public int DeadTicks { get; init; } = 1000;

    /// <summary>Maximum number of entries by which a member may lag and still count as caught up.</summary>
    public int CaughtUpEntries { get; init; } = 256;

    /// <summary>
    /// The members that meet the application's additional requirements for voters, such as having the cluster's keys. Null if
    /// there are no such requirements.
    /// </summary>
    public ImmutableHashSet<MemberId>? Prepared { get; init; }

    /// <summary>The failure domain of each member; voters are spread over them.</summary>
    public ImmutableDictionary<MemberId, string> Zones { get; init; } = ImmutableDictionary<MemberId, string>.Empty;

    public bool IsPrepared(MemberId id) => Prepared?.Contains(id) ?? true;

    public string ZoneOf(MemberId id) => Zones.GetValueOrDefault(id, string.Empty);
}

/// <summary>The health of a member, as input for automatic voter management (autopilot).</summary>
/// <param name="StableTicks">
/// Number of ticks for which the member has been continuously caught up with the leader, or 0 if it is behind.
/// </param>
/// <param name="SilentTicks">Number of ticks since the leader last heard from the member.</param>
public readonly record struct MemberView(int StableTicks, int SilentTicks);
