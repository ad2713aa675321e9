using Pryv.Consensus;
using Pryvd.Alerts;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Simulation.Components;

namespace Simulation.Overlap;

/// <summary>Checks each log entry against the rules for overlapping operations. It shares no code with the budget.</summary>
internal sealed class OverlapChecks(ComponentRun run, OverlapOperator person)
{
    /// <summary>A decision may be based on a state that is this old.</summary>
    private const long ToleranceMs = 500;

    private const string Name = OverlapOperator.Name;

    /// <summary>From when each instance that does not serve must count.</summary>
    private readonly Dictionary<InstanceId, long> _downFrom = [];

    private readonly Dictionary<InstanceId, long> _lastDown = [];
    private readonly Dictionary<NodeId, long> _lastDraining = [];
    private readonly HashSet<(InstanceId Instance, long RunVersion)> _proven = [];
    private LogIndex _checked = run.State.Last;
    private long _lastWithVariable;

    public int Stops { get; private set; }

    private long Now => run.Scheduler.Now;

    public static bool IsSettled(ClusterState state)
    {
        var component = state.Running.Components[Name];
        return component.Update.Stage == UpdateStage.None
            && Instances(state).Count == component.Spec.Count
            && Instances(state)
                .TrueForAll(item => Serves(state, item) && item.SpecVersion == component.Version && !NeedsRestart(state, item));
    }

    public static string Describe(ClusterState state, Assignment item)
    {
        var status = state.Running.StatusOf(item);
        return $"{item.Instance} on {item.Node} has version {item.SpecVersion}{(item.Wanted ? "" : ", stopped")}: {status?.State} with {status?.SpecVersion} {status?.Detail}";
    }

    public void Tick()
    {
        for (; _checked < run.State.Last; _checked = _checked.Next())
        {
            var (before, after) = (run.State.At(_checked), run.State.At(_checked.Next()));
            Observe(before);
            Instances(after)
                .ConvertAll(item => Describe(after, item))
                .Except(Instances(before).Select(item => Describe(before, item)))
                .ToList()
                .ForEach(run.Log);
            RequireBudget(before, after);
            RequireApprovedVersion(before, after);
        }

        var state = run.State.Newest;
        Observe(state);
        var count = state.Running.Components[Name].Spec.Count;
        SimulationException.Require(count == person.Count, $"the count is {count}, but the operator has set {person.Count}");
        foreach (var node in state.Nodes.Active)
        {
            SimulationException.Require(
                node.Cordoned == person.Cordoned.Contains(node.Id),
                $"a job has changed the cordon of {node.Name}"
            );
            SimulationException.Require(
                !person.InMaintenance.Contains(node.Id) || PreviousNodeState.Desired(node) == NodeState.Maintenance,
                $"a job has ended the maintenance of {node.Name}"
            );
        }
    }

    /// <summary>Whatever has not finished by itself must have an alert.</summary>
    public void RequireAlerts()
    {
        var state = run.State.Newest;
        var component = state.Running.Components[Name];
        var notices = InstanceAlerts
            .Collect(state, run.NowMs)
            .Concat(DegradedServiceAlerts.Collect(state, run.NowMs, new NodeDowntime(state, _ => [])))
            .ToList();
        var codes = notices
            .Where(notice => notice.Text.Contains(Name, StringComparison.Ordinal))
            .Select(notice => notice.Code)
            .ToList();
        var isBlocked = codes.Contains(AlertCode.UpdateStopped) || codes.Contains(AlertCode.OperationBlocked);
        var hasJob = state.Jobs.Values.Any(job => job is { IsOpen: true, Kind: "roll" or "move" or "failover" });
        foreach (var item in Instances(state).Where(_ => !hasJob))
        {
            var node = state.Nodes.Find(item.Node)!;
            var mustLeave = node.State == NodeState.Draining && item.Spec.Home != HomePolicy.Wait;
            var waits = !node.IsUnresponsive && (item.SpecVersion != component.Version || mustLeave || NeedsRestart(state, item));
            SimulationException.Require(
                !waits || isBlocked || codes.Contains(AlertCode.InstanceDown),
                $"{item.Instance} waits, and there is no alert"
            );
            SimulationException.Require(
                (Serves(state, item) && !node.IsUnresponsive) || node.State == NodeState.Maintenance || codes.Count > 0,
                $"{item.Instance} does not serve, and there is no alert"
            );
            SimulationException.Require(
                run.Nodes.Single(machine => machine.Id == node.Id).IsUp || node.IsUnresponsive || node.IsSilent,
                $"{node.Name} is off, and {item.Instance} is shown as running"
            );
        }
    }

    private static List<Assignment> Instances(ClusterState state) =>
        [.. state.Running.Assignments.ForComponent(Name).Where(item => state.Running.Components[Name].Spec.Has(item.Instance))];

    private static bool NeedsRestart(ClusterState state, Assignment item) =>
        item.IsRestartPending(state.Running.Components[Name])
        || state.Running.StatusOf(item)?.Reason == StatusReason.RestartAwaited;

    private static bool Serves(ClusterState state, Assignment item) =>
        state.Running.IsServing(item)
        && (state.Running.IsHealthyAndCurrent(item) || state.Running.StatusOf(item)!.Reason == StatusReason.GivenUp);

    private static bool IsUp(ClusterState state, Assignment item) =>
        state.Nodes.Find(item.Node)!.State is NodeState.Ready or NodeState.Draining;

    private void Observe(ClusterState state)
    {
        var instances = Instances(state);
        var down = instances
            .Where(item => IsUp(state, item) ? !Serves(state, item) : state.Nodes.Find(item.Node)!.State == NodeState.Unreachable)
            .Select(item => item.Instance)
            .ToList();
        _downFrom.Keys.Except(down).ToList().ForEach(instance => _downFrom.Remove(instance));
        down.ForEach(instance => _downFrom.TryAdd(instance, Now + ToleranceMs));
        down.ForEach(instance => _lastDown[instance] = Now);
        _proven.UnionWith(instances.Where(state.Running.IsHealthyAndCurrent).Select(item => (item.Instance, item.RunVersion)));
        foreach (var node in state.Nodes.Active.Where(node => PreviousNodeState.Desired(node) == NodeState.Draining))
        {
            _lastDraining[node.Id] = Now;
        }

        if (state.Vars.Find(new VarName(VarScope.Cluster, OverlapOperator.Variable)) is { Deleted: false })
        {
            _lastWithVariable = Now;
        }
    }

    private void RequireBudget(ClusterState before, ClusterState after)
    {
        var stopped = Instances(before).FindAll(item => Serves(before, item) && IsUp(before, item) && IsInterrupted(item, after));
        stopped.RemoveAll(item => Now - _lastDown.GetValueOrDefault(item.Instance) <= ToleranceMs);
        var rebooted = after
            .Jobs.Values.FirstOrDefault(job =>
                job.Work?.Action == JobWork.Reboot && before.Jobs[job.Id].Work?.Action != JobWork.Reboot
            )
            ?.Work;

        // The instances that cannot leave a machine stop together, and count as one.
        stopped.AddRange(Instances(before).Where(item => item.Node == rebooted?.Node && Serves(before, item)).Take(1));
        if (stopped.Count == 0)
        {
            return;
        }

        Stops += stopped.Count;
        var down = _downFrom
            .Where(entry => entry.Value <= Now)
            .Select(entry => entry.Key)
            .Union(stopped.Select(item => item.Instance))
            .ToList();
        var parallel = before.Running.Components[Name].Spec.EffectiveUpdatePolicy.Parallel;
        SimulationException.Require(
            down.Count <= parallel,
            $"{stopped[0].Instance} is stopped, and {string.Join(", ", down)} are then down"
        );
        foreach (var item in stopped.Where(_ => rebooted is null))
        {
            _downFrom[item.Instance] = Now;
            var next = after.Running.Assignments.Find(item.Instance)!;
            SimulationException.Require(
                next.RunVersion != item.RunVersion || Now - _lastWithVariable <= ToleranceMs,
                $"{item.Instance} is stopped although it cannot start without its variable"
            );
            SimulationException.Require(
                JobRules.OpenJobOn(after, item.Instance)?.Get(DrainMoves.Automatic) != true
                    || Now - _lastDraining.GetValueOrDefault(item.Node) <= ToleranceMs,
                $"{item.Instance} is stopped for a drain that was cancelled"
            );
        }
    }

    private static bool IsInterrupted(Assignment item, ClusterState after) =>
        after.Running.Assignments.Find(item.Instance) is { } next
        && (!next.Wanted || (next.Node, next.RunVersion, next.Restart) != (item.Node, item.RunVersion, item.Restart));

    private void RequireApprovedVersion(ClusterState before, ClusterState after)
    {
        var component = after.Running.Components[Name];
        var updated = Instances(after).FindAll(item => item.RunVersion == component.RunVersion);
        var gained = updated.Find(item => before.Running.Assignments.Find(item.Instance)?.RunVersion != item.RunVersion);
        if (gained is null || !component.Update.IsTrial)
        {
            return;
        }

        var policy = component.Spec.EffectiveUpdatePolicy;
        var unproven = updated.Count(item => IsUp(after, item) && !_proven.Contains((item.Instance, item.RunVersion)));
        SimulationException.Require(
            !component.Update.IsPaused
                && unproven <= policy.Parallel
                && (component.Update.Stage != UpdateStage.Canary || updated.Count <= policy.Canaries),
            $"{gained.Instance} gets version {component.Version}, which {updated.Count - 1} others have, in the stage {component.Update}"
        );
    }
}
