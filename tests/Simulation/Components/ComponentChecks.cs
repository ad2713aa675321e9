using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>
/// Checks the invariants that must hold throughout a run. To do so it observes all reports and makes instances write
/// continuously.
/// </summary>
internal sealed class ComponentChecks(ComponentRun run)
{
    private const int LeaseCheckIntervalMs = 100;

    private readonly Dictionary<(int Leader, string Node), (string Run, long Sequence, long At, bool MachineEnds)> _lastReports =
    [];
    private readonly Dictionary<InstanceId, long> _written = [];
    private int _lastChecked;

    /// <summary>Called after each millisecond.</summary>
    public void Tick()
    {
        RequireExclusive();
        RequireLeasesKnown();
        Write();
    }

    /// <summary>
    /// Records a report that reached a leader. A report that arrives after a newer one from the same daemon run is ignored.
    /// </summary>
    public void OnReport(SimNode leader, AgentReport report)
    {
        var known = _lastReports.GetValueOrDefault((leader.Number, report.NodeId));
        if (known.Run != report.RunId || known.Sequence < report.Sequence)
        {
            _lastReports[(leader.Number, report.NodeId)] = (report.RunId, report.Sequence, run.Scheduler.Now, report.MachineEnds);
        }
    }

    /// <summary>
    /// H2: a node is declared dead only if it announced its shutdown, or if the leader has led without a report from it for the
    /// dead timeout, on the leader's own clock.
    /// </summary>
    public void RequireDeadTimeoutElapsed(SimNode leader, ChangeNodeState? verdict)
    {
        if (verdict?.To != NodeState.Dead.Word() || _lastReports.GetValueOrDefault((leader.Number, verdict.Node)).MachineEnds)
        {
            return;
        }

        var silence =
            (
                run.Scheduler.Now
                - Math.Max(_lastReports.GetValueOrDefault((leader.Number, verdict.Node)).At, leader.LeaderLoop.LedSince)
            ) * leader.Rate;
        SimulationException.Require(
            silence >= run.State.At(leader.Applied).Settings.DeadTimeoutMs - 1,
            $"n{leader.Number} calls {verdict.Node} dead after {silence:F0} ms"
        );
    }

    /// <summary>Invariant 11: an instance starts only with all the data that it has written.</summary>
    public void RequireAllWrites(SimNode node, InstanceId instance)
    {
        if (run.Writes && node.Disk.Homes.TryGetValue(instance, out var home))
        {
            SimulationException.Require(
                home.Written == _written.GetValueOrDefault(instance),
                $"{instance} starts on n{node.Number} with {home.Written} of {_written.GetValueOrDefault(instance)} writes"
            );
        }
    }

    /// <summary>S8: the instance continues with its standby's data, and its later writes are lost.</summary>
    public void AcceptLoss(InstanceId instance, long written)
    {
        SimulationException.Require(
            written <= _written.GetValueOrDefault(instance),
            $"the standby of {instance} has writes that nobody made"
        );
        run.Log($"{instance} goes on with {written} of {_written.GetValueOrDefault(instance)} writes");
        _written[instance] = written;
    }

    /// <summary>
    /// H4, invariant 7: an exclusive instance never runs twice at the same time, whether it is leased or bound to its home. A
    /// frozen machine counts as running nothing.
    /// </summary>
    private void RequireExclusive()
    {
        // A duplicate can appear only after a start or when a frozen machine resumes, so the check is skipped otherwise.
        var changeCount = run.Nodes.Sum(node => node.Starts + (node.IsFrozen ? 0 : 1_000_000));
        if (changeCount == _lastChecked)
        {
            return;
        }

        _lastChecked = changeCount;
        foreach (var assignment in run.State.Newest.Running.Assignments.All.Where(assignment => assignment.Spec.Exclusive))
        {
            var running = run
                .Nodes.Where(node => !node.IsFrozen)
                .SelectMany(node =>
                    node.Alive.Where(alive => alive.Instance.Parent == assignment.Instance)
                        .Select(alive => (node.Number, alive.Instance, alive.Slot))
                )
                .ToList();
            var isOne =
                running.Select(item => item.Number).Distinct().Count() <= 1 && running.Distinct().Count() == running.Count;
            SimulationException.Require(
                isOne,
                $"{assignment.Instance} runs as {string.Join(" and ", running.Select(item => $"{item.Instance} on n{item.Number}"))}"
            );
        }

        foreach (
            var primaries in run
                .Nodes.Where(node => !node.IsFrozen)
                .SelectMany(node => node.Primaries)
                .GroupBy(instance => instance.First)
        )
        {
            SimulationException.Require(primaries.Count() == 1, $"{string.Join(" and ", primaries)} take writes");
        }
    }

    /// <summary>
    /// Invariant 7: the leader never regards a lease as expired while a process runs under it, even if promises have extended
    /// it. This holds whether or not anything tries to take the instance over.
    /// </summary>
    private void RequireLeasesKnown()
    {
        if (
            run.Scheduler.Now % LeaseCheckIntervalMs != 0
            || run.Leader is not { LeaderLoop.Input: { } input } leader
            || !run.Leads(leader)
        )
        {
            return;
        }

        foreach (var assignment in input.Running.Assignments.All.Where(item => item.IsLeased && input.LeaseHasExpired(item)))
        {
            // A follower that is being promoted still has its unlimited lease.
            var holder = run.Nodes.FirstOrDefault(node =>
                (assignment.Role == InstanceRole.Alone || node.Primaries.Contains(assignment.Instance))
                && node.Alive.Any(alive => alive.Instance.Parent == assignment.Instance && alive.LeaseEndBootMs > node.BootMs)
            );
            SimulationException.Require(
                holder is null,
                $"n{leader.Number} regards the lease of {assignment.Instance} as expired, and n{holder?.Number} still holds it"
            );
        }
    }

    private void Write()
    {
        foreach (var node in run.Nodes.Where(node => run.Writes && !node.IsFrozen))
        {
            foreach (
                var instance in node
                    .Alive.Select(alive => alive.Instance.Parent)
                    .Distinct()
                    .Where(node.Disk.Homes.ContainsKey)
                    .ToList()
            )
            {
                _written[instance] = _written.GetValueOrDefault(instance) + 1;
                node.Disk.Homes[instance] = node.Disk.Homes[instance] with { Written = node.Disk.Homes[instance].Written + 1 };
            }
        }
    }
}
