using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;

namespace Simulation;

/// <summary>
/// Invariant 8: there are exactly two voters only if that was requested, and no member becomes a voter before it has caught up.
/// </summary>
/// <param name="durability">Knows the contents of the disks.</param>
/// <param name="maxLag">Maximum number of entries that a caught-up member may lack.</param>
public sealed class VoterCheck(DurabilityCheck durability, int maxLag)
{
    private readonly Dictionary<MemberId, Configuration> _lastConfiguration = [];

    /// <summary>
    /// Whether two voters are allowed, because the cluster started that way or a rejoin removes the old member immediately.
    /// </summary>
    public bool MayBeTwo { get; set; }

    public void Stepped(Machine machine, RaftCore core)
    {
        if (_lastConfiguration.TryGetValue(machine.Member, out var previous) && previous == core.Configuration)
        {
            return;
        }

        if (previous is not null && core.Role == RaftRole.Leader && core.Configuration.IsJoint)
        {
            RequireCaughtUp(core, previous);
        }

        _lastConfiguration[machine.Member] = core.Configuration;
        SimulationException.Require(
            MayBeTwo
                || core.Configuration.Voters.Count() != 2
                || core.Configuration.Members.Values.Any(m => m.Wanted == WantedRole.Voter),
            $"two voters that nobody asked for: {string.Join(" ", core.Configuration.Voters.Select(m => m.Id))} at {core.ConfigurationIndex}"
        );
    }

    private void RequireCaughtUp(RaftCore core, Configuration before)
    {
        foreach (var voter in core.Configuration.Voters.Where(v => !before.IsVoter(v.Id)))
        {
            SimulationException.Require(
                core.Commit - durability.LastOf(voter.Id) <= maxLag,
                $"{voter.Id} is to vote with a log that ends at {durability.LastOf(voter.Id)}, committed is {core.Commit}"
            );
        }
    }
}
