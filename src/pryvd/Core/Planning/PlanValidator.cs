using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Planning;

/// <summary>
/// Checks a plan for invalid decisions. The checks are deliberately simple and share no logic with the planner.
/// </summary>
public static class PlanValidator
{
    /// <summary>Returns the errors in a plan. The plan may be carried out if there are none.</summary>
    public static IReadOnlyList<string> Validate(PlanInput input, Plan plan)
    {
        var errors = new List<string>();
        var seen = new HashSet<InstanceId>();
        foreach (var decision in plan.Decisions)
        {
            if (!seen.Add(decision.Instance))
            {
                errors.Add($"{decision.Instance} has two planned changes in one plan");
            }

            if (ValidateDecision(input, decision) is { } error)
            {
                errors.Add($"{decision.Action.ToString().ToLowerInvariant()} {decision.Instance}: {error}");
            }
        }

        foreach (
            var node in plan
                .Decisions.Where(decision => decision.Action is DecisionAction.Place or DecisionAction.Update)
                .GroupBy(decision => decision.Node)
        )
        {
            errors.AddRange(ValidateNode(input, node.Key, [.. node]));
        }

        errors.AddRange(plan.Steps.Select(step => ValidateStep(input, step)).OfType<string>());
        errors.AddRange(BudgetValidator.Validate(input, plan));
        return errors;
    }

    private static string? ValidateStep(PlanInput input, UpdateStep step) =>
        input.Running.Components.GetValueOrDefault(step.Component) switch
        {
            not { Deleting: false, Stopped: false, Update.IsPaused: false } =>
                $"the update of {step.Component} cannot proceed: the component is paused, stopped or being deleted",
            { Update.Stage: UpdateStage.None } => $"{step.Component} has no update in progress",
            { Version: var version } when version != step.Version =>
                $"{step.Component} has version {version}, not {step.Version}",
            { Update.IsTrial: false } when step.Action is UpdateAction.RollBack or UpdateAction.Return =>
                $"{step.Component} is already being rolled back",
            _ when step.Action is UpdateAction.RollBack or UpdateAction.Return
                    && input.Running.Versions.Find(step.Component, step.RollbackVersion) is null =>
                $"version {step.RollbackVersion} of {step.Component} is no longer stored",
            _ => null,
        };

    /// <summary>Returns the spec that a decision gives to its instance, or null if the instance must not get that version.</summary>
    private static ComponentSpec? SpecOf(PlanInput input, Decision decision)
    {
        var component = input.Running.Components[decision.Instance.Component];
        if (decision.Version == 0)
        {
            return component.Spec;
        }

        if (input.Running.Assignments.Find(decision.Instance) is { } assignment && assignment.SpecVersion == decision.Version)
        {
            return assignment.Spec;
        }

        return decision.Version == component.Approved
            ? input.Running.Versions.Find(component.Name, decision.Version)?.Spec
            : null;
    }

    private static string? ValidateDecision(PlanInput input, Decision decision)
    {
        var assignment = input.Running.Assignments.Find(decision.Instance);
        if (
            input.Running.Components.GetValueOrDefault(decision.Instance.Component) is not { } component
            || component.Version != decision.ComponentVersion
        )
        {
            return "the instance's component has changed since this change was planned";
        }

        if ((assignment?.Changed ?? Pryv.Consensus.LogIndex.Zero) != decision.AssignmentChanged)
        {
            return "the instance's placement or state has changed since this change was planned";
        }

        return decision.Reason.Length == 0
            ? "the planned change has no reason text"
            : decision.Action switch
            {
                DecisionAction.Place => ValidatePlace(input, decision, component, assignment),
                _ when assignment is null => "the instance is not assigned to a node",
                DecisionAction.Remove
                    when component is { Deleting: false, Spec.OnEachNode: false } && component.Spec.Has(decision.Instance) =>
                    "it is wanted",
                DecisionAction.Remove => ValidateReassignment(input, component, assignment),
                DecisionAction.Stop => assignment.Wanted ? null : "the instance is already stopped",
                DecisionAction.Start when assignment.Rollback.BlocksStart =>
                    "the instance's data must be snapshotted or rolled back first",
                DecisionAction.Update when assignment.Rollback.ReturnTo > 0 => "the instance's data must be rolled back first",
                DecisionAction.CopyKept => assignment.Wanted || assignment.Rollback.DataVersion == 0
                    ? "the instance is not waiting for a pre-update snapshot"
                    : null,
                DecisionAction.Start => assignment.Wanted || component.Stopped || component.Deleting
                    ? "the instance is already running, or should not run"
                    : null,
                DecisionAction.Restart or DecisionAction.Ports => assignment.Wanted ? null : "the instance is not running",
                DecisionAction.Promote => ValidatePromote(input, decision, component, assignment),
                DecisionAction.InSync or DecisionAction.OutOfSync => assignment.Role != InstanceRole.Follower
                || assignment.InSync == (decision.Action == DecisionAction.InSync)
                    ? "the instance is not a follower replica, or its replication state is already recorded"
                    : null,
                DecisionAction.Await or DecisionAction.Quorum => assignment.Role == InstanceRole.Primary
                    ? null
                    : "the instance is not a primary",
                DecisionAction.Standby when decision.Node == assignment.History.PreviousStandby => null,
                DecisionAction.Standby => ValidateStandby(input, decision, assignment),
                DecisionAction.StandbyReady => input.StandbyOf(assignment) is { IsComplete: true }
                || assignment.History.Sync.InSync
                    ? null
                    : "the instance's standby is not complete",
                DecisionAction.Verify => assignment.RunVersion != component.RunVersion || component.Spec.Update?.Verify is null
                    ? "the instance has no version to verify"
                    : null,
                _ => assignment.SpecVersion == component.Version ? "the instance already has that version" : null,
            };
    }

    private static string? ValidatePlace(PlanInput input, Decision decision, Component component, Assignment? assignment)
    {
        if (component.Stopped || component.Deleting || !component.Spec.Has(decision.Instance))
        {
            return "the instance is configured to be stopped";
        }

        if (
            input.State.Nodes.Find(decision.Node) is not { State: NodeState.Ready, Cordoned: false } node
            || node.Changed != decision.NodeChanged
            || node.Role == NodeRole.Witness
            || !node.Has(Duty.Worker)
        )
        {
            return "the instance's node is not ready, is cordoned, lacks the worker duty, or has changed since this change "
                + "was planned";
        }

        if (input.View.Find(node.Id) is null || input.View.SilenceOf(node.Id, input.Now) >= input.Timing.Dead)
        {
            return "the instance's node is unresponsive";
        }

        if (
            input
                .Running.Assignments.CopiesOf(decision.Instance)
                .Any(other => other.Instance != decision.Instance && other.Node == decision.Node)
        )
        {
            return "the target node already hosts another replica of the instance";
        }

        if (
            component.Spec.OnEachNode
            && input.Running.Assignments.On(decision.Node).Any(other => other.Instance.Component == component.Name)
        )
        {
            return "the target node already hosts an instance of the component";
        }

        if (assignment is null)
        {
            return null;
        }

        return assignment.Node == decision.Node
            ? "the standby is already on that node"
            : ValidateReassignment(input, component, assignment);
    }

    /// <summary>
    /// Checks a planned change to an instance's standby copy. The copy must not be on the instance's own node, and must not be
    /// dropped if it may be the last copy of the data.
    /// </summary>
    private static string? ValidateStandby(PlanInput input, Decision decision, Assignment assignment)
    {
        if (decision.Node == assignment.Node)
        {
            return "the standby cannot be on the node that stores the instance's live data";
        }

        if (decision.Node == assignment.Standby)
        {
            return "the standby is on that node already";
        }

        if (assignment.Standby is not null && CopyPolicy.IsHomeUnavailable(input.State, assignment))
        {
            return "the instance's data is unavailable, and the standby may be the only remaining copy";
        }

        var isAvailable = input.State.Nodes.Find(decision.Node) switch
        {
            { State: NodeState.Ready, Cordoned: false } => true,
            { State: NodeState.Draining or NodeState.Maintenance, Cordoned: false } => assignment.History.Sync.IsMirrored,
            _ => false,
        };
        if (decision.Node.Value.Length > 0 && !isAvailable)
        {
            return "the instance's node is not ready";
        }

        return null;
    }

    /// <summary>
    /// Validates a promotion. A replica must not be promoted while the primary may still be running, or while another replica may
    /// have newer data.
    /// </summary>
    private static string? ValidatePromote(PlanInput input, Decision decision, Component component, Assignment assignment)
    {
        var copies = input.Running.Assignments.CopiesOf(assignment.Instance).ToList();
        var primary = copies.Find(copy => copy.Role == InstanceRole.Primary);
        var isRunning =
            component is { Stopped: false, Deleting: false } && assignment is { Role: InstanceRole.Follower, Wanted: true };
        if (!isRunning)
        {
            return "the instance is not a follower, or should not run";
        }

        if (primary != decision.Primary)
        {
            return "the instance's primary has changed since this change was planned";
        }

        if (primary is not null && ValidateStopped(input, primary) is { } error)
        {
            return $"of {primary.Instance}, {error}";
        }

        if (
            assignment.Spec.Hooks.ContainsKey(HookNames.Position)
            && copies.Exists(copy =>
                copy is { Role: InstanceRole.Follower, InSync: true }
                && copy != assignment
                && input.PositionOf(copy)?.Value is null
            )
        )
        {
            return "another replica may have newer data";
        }

        var isBehind = copies.Exists(copy =>
            copy.Role == InstanceRole.Follower
            && (copy.InSync || !assignment.InSync)
            && input.Running.IsServing(copy)
            && input.State.Nodes.Find(copy.Node) is { IsUnresponsive: false }
            && input.PositionOf(copy)?.Value > (input.PositionOf(assignment)?.Value ?? 0)
        );
        return isBehind ? "another healthy replica has newer data" : null;
    }

    /// <summary>
    /// Returns the reason why the instance cannot be reassigned, or null if it can. Reassignment is blocked if the current node
    /// may still run the instance or store its data.
    /// </summary>
    private static string? ValidateReassignment(PlanInput input, Component component, Assignment assignment)
    {
        var isSurplus = component.Deleting || component.Spec.OnEachNode || !component.Spec.Has(assignment.Instance);
        var isCopy =
            assignment.Role == InstanceRole.Follower && input.State.Nodes.Find(assignment.Node) is null or { IsRemoved: true };
        return ValidateStopped(input, assignment)
            ?? (
                assignment.Spec.KeepsData && assignment.HomeMade && !isSurplus && !isCopy
                    ? "the instance cannot be reassigned, because its data is on its current node"
                    : null
            );
    }

    /// <summary>Returns why the instance may still be running on its node, or null if it has certainly stopped.</summary>
    private static string? ValidateStopped(PlanInput input, Assignment assignment)
    {
        var node = input.State.Nodes.Find(assignment.Node);
        var isRemoved = node is null or { IsRemoved: true };
        var mayRun = isRemoved || node!.State == NodeState.Dead ? !isRemoved && !assignment.IsLeased : assignment.Wanted;
        if (assignment.Spec.Exclusive && mayRun && !(assignment.Role == InstanceRole.Follower && node!.State == NodeState.Dead))
        {
            return "the instance may still be running on its current node";
        }

        return input.LeaseHasExpired(assignment) ? null : "the instance's lease may still be valid";
    }

    private static IEnumerable<string> ValidateNode(PlanInput input, NodeId node, IReadOnlyList<Decision> decisions)
    {
        var failingOver = decisions
            .Where(decision => decision.Bucket == Bucket.ReplaceFromDead)
            .Select(decision => input.Running.Components[decision.Instance.Component].Spec)
            .ToList();
        Resources ReservationOf(Assignment resident) =>
            failingOver.Exists(spec => Displacement.GivesWay(resident, spec))
                ? Resources.None
                : Displacement.ReservationOf(input, resident);

        var onNode = input
            .Running.Assignments.On(node)
            .ToDictionary(
                assignment => assignment.Instance,
                assignment => (Resources: ReservationOf(assignment), Ports: assignment.AllPorts)
            );
        var before = Sum(onNode.Values.Select(item => item.Resources));
        foreach (var decision in decisions)
        {
            if (SpecOf(input, decision) is not { } spec)
            {
                yield return $"version {decision.Version} is neither approved nor the version of {decision.Instance}";
                continue;
            }

            onNode[decision.Instance] = (spec.Resources, decision.Ports);
            if (
                spec.Ports.Any(port => !decision.Ports.TryGetValue(port.Name, out var number) || (port.Fixed ?? number) != number)
                || decision.Ports.Count != CopyPorts.ExpectedIn(decision.Ports, spec).Count
            )
            {
                yield return $"{decision.Instance} is not assigned the ports that its component file lists";
            }
        }

        var after = Sum(onNode.Values.Select(item => item.Resources));
        var capacity = input.View.Find(node)?.Capacity ?? default;
        if (
            (after.CpuMillis > before.CpuMillis && after.CpuMillis > capacity.CpuMillis)
            || (after.MemoryMb > before.MemoryMb && after.MemoryMb > capacity.MemoryMb)
        )
        {
            yield return $"node {input.NameOf(node)} would exceed its capacity";
        }

        if (
            decisions.Any(decision => decision.Ports.Count > 0)
            && onNode.Values.SelectMany(item => item.Ports.Values).GroupBy(port => port).Any(port => port.Count() > 1)
        )
        {
            yield return $"a port of node {input.NameOf(node)} would be assigned twice";
        }
    }

    private static (long CpuMillis, long MemoryMb) Sum(IEnumerable<Resources> resources) =>
        resources.Aggregate((Cpu: 0L, Memory: 0L), (sum, item) => (sum.Cpu + item.CpuMillis, sum.Memory + item.MemoryMb));
}
