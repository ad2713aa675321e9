using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Chooses the replicas of each poll. Synchronous replicas for which no decision waits are polled rarely, whatever happens to
/// other databases, so that an idle one costs little CPU time.
/// </summary>
internal sealed class PositionSchedule
{
    /// <summary>Periods follow the cluster time, so that all replicas report positions of the same second.</summary>
    private const long SettledPeriodMs = 10_000;

    private Dictionary<InstanceId, (long Changed, long Period)> _polled = [];

    /// <summary>Returns the replicas to poll now, and counts them as polled.</summary>
    public List<Assignment> TakeDue(ClusterState state, List<Assignment> replicas, long nowMs)
    {
        var before = _polled;
        _polled = replicas.ToDictionary(
            replica => replica.Instance,
            replica => (LastChange(state, replica), nowMs / SettledPeriodMs)
        );
        return replicas.FindAll(replica =>
            !before.TryGetValue(replica.Instance, out var last)
            || last != _polled[replica.Instance]
            || !QuorumPlanner.IsSettled(state, replica)
        );
    }

    public void Retry(IEnumerable<Assignment> failed)
    {
        foreach (var replica in failed)
        {
            _polled.Remove(replica.Instance);
        }
    }

    /// <summary>The leader uses only positions that were read after the last change of the replicas and their nodes.</summary>
    private static long LastChange(ClusterState state, Assignment replica) =>
        state.Running.Assignments.CopiesOf(replica.Instance).SelectMany(copy => ChangesOf(state, copy)).Max();

    private static long[] ChangesOf(ClusterState state, Assignment copy) =>
        [
            copy.Changed.Value,
            state.Running.StatusOf(copy)?.Changed.Value ?? 0,
            state.Nodes.Find(copy.Node)?.Changed.Value ?? 0,
            .. state
                .Jobs.Values.Where(job => job.IsOpen && job.Subjects.Contains(JobRules.SubjectOf(copy.Instance)))
                .Select(job => job.Changed.Value),
        ];
}
