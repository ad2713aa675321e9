using Pryv.Consensus;
using Pryv.Consensus.Core;

namespace Simulation;

/// <summary>
/// Checks that a member never regresses its term or forgets its vote, and that its commit index never decreases while it runs.
/// </summary>
public sealed class MemoryCheck
{
    private readonly Dictionary<MemberId, (Term Term, LogIndex Commit)> _running = [];

    /// <summary>After a restart, the member must find the term and vote that were on disk.</summary>
    public static void Opened(Machine machine, HardState found)
    {
        var durable = machine.Durable.HardState;
        SimulationException.Require(
            found.Term >= durable.Term,
            $"{machine.Name} had term {durable.Term} on disk and starts in {found.Term}"
        );
        SimulationException.Require(
            found.Term > durable.Term || durable.VotedFor.IsNone || durable.VotedFor == found.VotedFor,
            $"{machine.Name} had voted for {durable.VotedFor} in term {durable.Term} and forgot it"
        );
    }

    /// <summary>After a restart, the commit index may fall back to the value on disk.</summary>
    public void Started(Machine machine, RaftCore core) => _running[machine.Member] = (core.Term, core.Commit);

    /// <summary>Returns the commit index from the previous step.</summary>
    public LogIndex Stepped(Machine machine, RaftCore core)
    {
        var (term, commit) = _running[machine.Member];
        SimulationException.Require(core.Term >= term, $"{machine.Name} goes from term {term} back to {core.Term}");
        SimulationException.Require(core.Commit >= commit, $"{machine.Name} goes from commit {commit} back to {core.Commit}");
        _running[machine.Member] = (core.Term, core.Commit);
        return commit;
    }
}
