using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;

namespace Pryv.Consensus.Replication;

/// <summary>Tracks how long each member has been caught up with the leader. Used to choose voters automatically.</summary>
internal sealed class MemberWatch
{
    private readonly Dictionary<MemberId, MemberView> _views = [];

    /// <summary>
    /// The commit index at the time when each member came close to the leader. Its time counts only once it has that entry, because
    /// a few large entries can take minutes on a slow link, and writes would wait for them if the member voted.
    /// </summary>
    private readonly Dictionary<MemberId, LogIndex> _goals = [];

    public MemberView View(MemberId id) => _views.GetValueOrDefault(id);

    public void Clear()
    {
        _views.Clear();
        _goals.Clear();
    }

    /// <summary>
    /// Updates how long each member has been caught up. <paramref name="ticks"/> is the time since the previous call.
    /// </summary>
    public void Look(IReadOnlyList<MemberProgress> members, LogIndex commit, int ticks, AutopilotPolicy policy, int silenceLimit)
    {
        foreach (var member in members)
        {
            var isClose =
                member.EverHeard
                && member.State == ReplicationState.Replicate
                && member.SilentTicks < silenceLimit
                && commit - member.Match <= policy.CaughtUpEntries;
            if (isClose)
            {
                _goals.TryAdd(member.Id, commit);
            }
            else
            {
                _goals.Remove(member.Id);
            }

            var stable = isClose && member.Match >= _goals[member.Id] ? View(member.Id).StableTicks + ticks : 0;
            _views[member.Id] = new MemberView(stable, member.SilentTicks);
        }

        foreach (var gone in _views.Keys.Except(members.Select(m => m.Id)).ToList())
        {
            _views.Remove(gone);
            _goals.Remove(gone);
        }
    }
}
