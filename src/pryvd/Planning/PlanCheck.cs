using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Planning;

/// <summary>
/// Checks a plan for invalid decisions. It shares only the records with the planner and is kept as simple as possible.
/// </summary>
public static class PlanCheck
{
    /// <summary>Returns the errors in a plan. The plan may be carried out if there are none.</summary>
    public static IReadOnlyList<string> Problems(PlanInput input, Plan plan)
    {
        var problems = new List<string>();
        var seen = new HashSet<InstanceId>();
        foreach (var decision in plan.Decisions)
        {
            if (!seen.Add(decision.Instance))
            {
                problems.Add($"{decision.Instance} is decided twice");
            }

            if (Problem(input, decision) is { } problem)
            {
                problems.Add($"{decision.Action.ToString().ToLowerInvariant()} {decision.Instance}: {problem}");
            }
        }

        foreach (var node in plan.Decisions.Where(decision => decision.Action is DecisionAction.Place or DecisionAction.Update).GroupBy(decision => decision.Node))
        {
            problems.AddRange(ProblemsOf(input, node.Key, [.. node]));
        }

        problems.AddRange(plan.Steps.Select(step => StepProblem(input, step)).OfType<string>());
        problems.AddRange(plan.Decisions.Where(decision => decision.Bucket == Bucket.Update).GroupBy(decision => decision.Instance.Component, StringComparer.Ordinal)
            .Select(update => UpdateProblem(input, input.Running.Components[update.Key], [.. update.Select(decision => decision.Instance)])).OfType<string>());
        return problems;
    }

    private static string? StepProblem(PlanInput input, UpdateStep step) => input.Running.Components.GetValueOrDefault(step.Component) switch
    {
        not { Deleting: false, Stopped: false, Update.IsPaused: false } => $"{step.Component} cannot take an update step: it is paused, stopped or being deleted",
        { Update.Stage: UpdateStage.None } => $"{step.Component} has no update in progress",
        { Version: var version } when version != step.Version => $"{step.Component} has version {version}, not {step.Version}",
        { Update.IsTrial: false } when step.Action == UpdateAction.RollBack => $"{step.Component} is already being rolled back",
        _ when step.Action == UpdateAction.RollBack && input.Running.Versions.Find(step.Component, step.Back) is null => $"version {step.Back} of {step.Component} is not kept",
        _ => null,
    };

    /// <summary>
    /// Checks R5: an update takes no more instances down than its policy allows, including those that are not healthy yet with
    /// the new version.
    /// </summary>
    private static string? UpdateProblem(PlanInput input, Component component, IReadOnlyList<InstanceId> updated)
    {
        var all = input.Running.Assignments.Of(component.Name).Where(held => held.Wanted && input.State.Nodes.Find(held.Node) is { State: not NodeState.Dead, IsGone: false }).ToList();
        var stopping = all.Count(held => held.RunVersion != component.RunVersion && input.Running.IsWell(held) && updated.Contains(held.Instance));
        var down = all.Count(held => held.RunVersion == component.RunVersion && !input.Running.IsWell(held));
        var parallel = component.Spec.Update?.Parallel ?? 1;
        return stopping > 0 && stopping + down > parallel ? $"{component.Name} would have {stopping + down} instances down for its update; {parallel} are allowed" : null;
    }

    private static string? Problem(PlanInput input, Decision decision)
    {
        var held = input.Running.Assignments.Find(decision.Instance);
        if (input.Running.Components.GetValueOrDefault(decision.Instance.Component) is not { } component || component.Version != decision.ComponentVersion)
        {
            return "its component has changed since the decision";
        }

        if ((held?.Changed ?? Pryv.Consensus.LogIndex.Zero) != decision.AssignmentChanged)
        {
            return "its assignment has changed since the decision";
        }

        return decision.Reason.Length == 0 ? "it has no reason" : decision.Action switch
        {
            DecisionAction.Place => PlaceProblem(input, decision, component, held),
            _ when held is null => "it has no assignment",
            DecisionAction.Remove when component is { Deleting: false, Spec.OnEachNode: false } && component.Spec.Has(decision.Instance) => "it is wanted",
            DecisionAction.Remove => GiveAwayProblem(input, component, held),
            DecisionAction.Stop => held.Wanted ? null : "it is already stopped",
            DecisionAction.Start when held.Rollback.BlocksStart => "its data must be copied or brought back first",
            DecisionAction.Update when held.Rollback.ReturnTo > 0 => "its data must be brought back first",
            DecisionAction.CopyKept => held.Wanted || held.Rollback.DataVersion == 0 ? "it is not waiting for a copy" : null,
            DecisionAction.Start => held.Wanted || component.Stopped || component.Deleting ? "it is already running, or should not run" : null,
            DecisionAction.Restart or DecisionAction.Ports => held.Wanted ? null : "it does not run",
            DecisionAction.Promote => PromoteProblem(input, decision, component, held),
            DecisionAction.InSync or DecisionAction.OutOfSync => held.Role != InstanceRole.Follower || held.InSync == (decision.Action == DecisionAction.InSync) ? "it is not a follower, or that is already recorded" : null,
            DecisionAction.Await => held.Role == InstanceRole.Primary ? null : "it is not a primary",
            DecisionAction.Standby when decision.Node == held.History.FormerStandby => null,
            DecisionAction.Standby => StandbyProblem(input, decision, held),
            DecisionAction.StandbyReady => input.StandbyOf(held) is { IsWhole: true } ? null : "its standby is not complete",
            DecisionAction.Verify => held.RunVersion != component.RunVersion || component.Spec.Update?.Verify is null ? "there is nothing to verify on it" : null,
            _ => held.SpecVersion == component.Version ? "it already has that version" : null,
        };
    }

    private static string? PlaceProblem(PlanInput input, Decision decision, Component component, Assignment? held)
    {
        if (component.Stopped || component.Deleting || !component.Spec.Has(decision.Instance))
        {
            return "it is not wanted";
        }

        if (input.State.Nodes.Find(decision.Node) is not { State: NodeState.Ready, Cordoned: false } node || node.Changed != decision.NodeChanged || node.Role == NodeRole.Witness || !node.Has(Duty.Worker))
        {
            return "its node is not ready, is cordoned, is not a worker, or has changed since the decision";
        }

        if (input.View.Find(node.Id) is null || input.View.SilenceOf(node.Id, input.Now) >= input.Timing.Dead)
        {
            return "its node is unresponsive";
        }

        if (input.Running.Assignments.CopiesOf(decision.Instance).Any(other => other.Instance != decision.Instance && other.Node == decision.Node))
        {
            return "another copy of it is there";
        }

        if (component.Spec.OnEachNode && input.Running.Assignments.On(decision.Node).Any(other => other.Instance.Component == component.Name))
        {
            return "the node has an instance of it";
        }

        if (held is null)
        {
            return null;
        }

        return held.Node == decision.Node ? "it is already there" : GiveAwayProblem(input, component, held);
    }

    /// <summary>
    /// Checks S8 and invariant 11: a standby is not a home, is never on the home's node, and is not dropped while it may be the
    /// last copy.
    /// </summary>
    private static string? StandbyProblem(PlanInput input, Decision decision, Assignment held) =>
        decision.Node == held.Node ? "its home is there"
        : decision.Node == held.Standby ? "it is there already"
        : held.Standby is not null && CopyPolicy.IsHomeUnavailable(input.State, held) ? "its home is away, and the standby may be all that is left"
        : decision.Node.Value.Length > 0 && input.State.Nodes.Find(decision.Node) is not { State: NodeState.Ready, Cordoned: false } ? "its node is not ready"
        : null;

    /// <summary>
    /// Checks H3 and H4: no replica takes over from a primary that may still run, or while another replica is or may be further
    /// ahead.
    /// </summary>
    private static string? PromoteProblem(PlanInput input, Decision decision, Component component, Assignment held)
    {
        var copies = input.Running.Assignments.CopiesOf(held.Instance).ToList();
        var primary = copies.Find(copy => copy.Role == InstanceRole.Primary);
        var isRunning = component is { Stopped: false, Deleting: false } && held is { Role: InstanceRole.Follower, Wanted: true };
        if (!isRunning)
        {
            return "it is not a follower, or should not run";
        }

        if (primary != decision.Primary)
        {
            return "its primary has changed since the decision";
        }

        if (primary is not null && RunProblem(input, primary) is { } problem)
        {
            return $"of {primary.Instance}, {problem}";
        }

        if (held.Spec.Hooks.ContainsKey(HookNames.Position) && copies.Exists(copy => copy is { Role: InstanceRole.Follower, InSync: true } && copy != held && input.PositionOf(copy)?.Value is null))
        {
            return "another copy may be further ahead";
        }

        var isBehind = copies.Exists(copy => copy.Role == InstanceRole.Follower && (copy.InSync || !held.InSync) && input.Running.IsServing(copy) && input.State.Nodes.Find(copy.Node) is { IsSilent: false }
            && input.PositionOf(copy)?.Value > (input.PositionOf(held)?.Value ?? 0));
        return isBehind ? "another healthy copy is further ahead" : null;
    }

    /// <summary>
    /// Returns the reason why the instance cannot be taken from its node: the node may still run it (invariant 7) or has its data
    /// (R3).
    /// </summary>
    private static string? GiveAwayProblem(PlanInput input, Component component, Assignment held)
    {
        var isSurplus = component.Deleting || component.Spec.OnEachNode || !component.Spec.Has(held.Instance);
        var isCopy = held.Role == InstanceRole.Follower && input.State.Nodes.Find(held.Node) is null or { IsGone: true };
        return RunProblem(input, held) ?? (held.Spec.KeepsData && held.HomeMade && !isSurplus && !isCopy ? "its data is at its home" : null);
    }

    /// <summary>Returns the reason why the instance may still be running on its node, or null if it cannot be.</summary>
    private static string? RunProblem(PlanInput input, Assignment held)
    {
        var node = input.State.Nodes.Find(held.Node);
        var isGone = node is null or { IsGone: true };
        var mayRun = isGone || node!.State == NodeState.Dead ? !isGone && !held.IsLeased : held.Wanted;
        if (held.Spec.Exclusive && mayRun && !(held.Role == InstanceRole.Follower && node!.State == NodeState.Dead))
        {
            return "it may still run where it is";
        }

        if (held.IsLeased && !input.Leases.HasEnded(
            held.Instance, input.Timing, TimeSpan.FromMilliseconds(input.Running.Graces.GetValueOrDefault(held.Node)), input.FreshAsOf))
        {
            return "its lease may still be valid";
        }

        return null;
    }

    private static IEnumerable<string> ProblemsOf(PlanInput input, NodeId node, IReadOnlyList<Decision> decisions)
    {
        var there = input.Running.Assignments.On(node).ToDictionary(held => held.Instance, held => (held.Spec.Resources, held.Ports));
        var before = Sum(there.Values.Select(item => item.Resources));
        foreach (var decision in decisions)
        {
            var spec = input.Running.Components[decision.Instance.Component].Spec;
            there[decision.Instance] = (spec.Resources, decision.Ports);
            if (spec.Ports.Any(port => !decision.Ports.TryGetValue(port.Name, out var number) || (port.Fixed ?? number) != number) || decision.Ports.Count != spec.Ports.Count)
            {
                yield return $"{decision.Instance} does not get the ports of its spec";
            }
        }

        var after = Sum(there.Values.Select(item => item.Resources));
        var capacity = input.View.Find(node)?.Capacity ?? default;
        if ((after.CpuMillis > before.CpuMillis && after.CpuMillis > capacity.CpuMillis) || (after.MemoryMb > before.MemoryMb && after.MemoryMb > capacity.MemoryMb))
        {
            yield return $"node {input.NameOf(node)} would exceed its capacity";
        }

        if (decisions.Any(decision => decision.Ports.Count > 0) && there.Values.SelectMany(item => item.Ports.Values).GroupBy(port => port).Any(port => port.Count() > 1))
        {
            yield return $"a port of node {input.NameOf(node)} would be assigned twice";
        }
    }

    private static (long CpuMillis, long MemoryMb) Sum(IEnumerable<Resources> resources) =>
        resources.Aggregate((Cpu: 0L, Memory: 0L), (sum, item) => (sum.Cpu + item.CpuMillis, sum.Memory + item.MemoryMb));
}
