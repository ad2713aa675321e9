using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Decides which kind of action each existing or desired instance needs. Instances are handled independently, so the order does
/// not matter.
/// </summary>
internal static class Buckets
{
    public static List<ClassifiedInstance> Classify(PlanInput input)
    {
        var sorted = new List<ClassifiedInstance>(input.Running.Assignments.Count);
        foreach (var component in input.Running.Components.Values)
        {
            foreach (var id in component.Deleting ? [] : component.Spec.Instances())
            {
                sorted.Add(
                    input.Running.Assignments.Find(id) is { } assignment
                        ? Assigned(input, component, assignment)
                        : Unassigned(component, id)
                );
            }
        }

        foreach (var assignment in input.Running.Assignments.All)
        {
            if (input.Running.Components.GetValueOrDefault(assignment.Instance.Component) is not { } component)
            {
                continue;
            }

            if (IsSurplus(component, assignment.Instance))
            {
                sorted.Add(
                    Surplus(
                        input,
                        component,
                        assignment,
                        component.Deleting ? $"project {component.Name} is being deleted" : DescribeCount(component.Spec)
                    )
                );
            }
            else if (component.Spec.OnEachNode)
            {
                sorted.Add(
                    PerNodePlanner.WhySurplus(input, component, assignment) is { } reason
                        ? Surplus(input, component, assignment, reason)
                        : Assigned(input, component, assignment)
                );
            }
        }

        var locked = JobRules.LockedInstances(input.State);
        return locked.Count == 0
            ? sorted
            : [.. sorted.Select(item => locked.TryGetValue(item.Instance, out var job) ? LockedByJob(item, job) : item)];
    }

    /// <summary>
    /// Marks an instance as waiting because a job has locked it. The planner never interrupts a job. If something else must be
    /// done with the instance, the job notices this and ends, which releases the lock.
    /// </summary>
    private static ClassifiedInstance LockedByJob(ClassifiedInstance item, Job job) =>
        item with
        {
            Bucket = Bucket.Wait,
            Reason = $"job {job.Id} ({job.Kind}) is using the project; 'pryvd job watch {job.Id}' shows the progress",
        };

    public static bool IsSurplus(Component component, InstanceId instance) => component.Deleting || !component.Spec.Has(instance);

    /// <summary>
    /// Whether the instance may be assigned to another node. Both the spec that the instance runs and the component's latest spec
    /// must allow the move.
    /// </summary>
    public static bool IsMovable(Component component, Assignment assignment) =>
        !component.Spec.OnEachNode && assignment.Spec.MayRunElsewhere && (assignment.Spec.Exclusive || !component.Spec.Exclusive);

    private static ClassifiedInstance Unassigned(Component component, InstanceId id) =>
        component.Stopped
            ? new ClassifiedInstance(id, component, null, Bucket.Ignore, $"project {component.Name} is stopped")
            : new ClassifiedInstance(id, component, null, Bucket.Place, DescribeCount(component.Spec));

    private static string DescribeCount(ComponentSpec spec) =>
        $"the count of {spec.Name} is {spec.Count}{(spec.IsReplicated ? $", each with {spec.Replicas} replicas" : "")}";

    private static ClassifiedInstance Surplus(PlanInput input, Component component, Assignment assignment, string reason)
    {
        var node = input.State.Nodes.Find(assignment.Node);
        var isRemoved = node is null or { IsRemoved: true };
        if (isRemoved || node!.State == NodeState.Dead)
        {
            return SurplusOnLostNode(input, component, assignment, isRemoved, reason);
        }

        if (
            !component.Deleting
            && assignment.Role == InstanceRole.Primary
            && input.Running.Assignments.CopiesOf(assignment.Instance).Any(copy => !IsSurplus(component, copy.Instance))
        )
        {
            var first = assignment.Instance.First;
            var next = ReplicationCheck.IsMissing(assignment.Spec)
                ? $"No other replica has its data. To keep the data, run '{Suggestion.BackupCreate.For(first)}', "
                    + $"'{Suggestion.Switchover.For(first)} --accept-loss' and '{Suggestion.BackupRestore.For(input.State, first)}'"
                : "A job switches over to another replica as soon as one is healthy";
            return new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Wait,
                $"{reason}, and {assignment.DisplayName} is the primary. {next}"
            );
        }

        reason += DescribeRemainingData(input, assignment);
        return assignment.Wanted
            ? new ClassifiedInstance(assignment.Instance, component, assignment, Bucket.Stop, reason)
            : WhenStopped(input, component, assignment, Bucket.Remove, reason);
    }

    /// <summary>
    /// Describes what happens to a removed instance's data. The text is shown in the plan before an operator lowers the instance
    /// count.
    /// </summary>
    private static string DescribeRemainingData(PlanInput input, Assignment assignment) =>
        assignment is { Spec.KeepsData: true, HomeMade: true }
            ? $"; its data stays on node {input.NameOf(assignment.Node)} in homes/{assignment.Instance}, and a later "
                + $"{assignment.DisplayName} continues with it{DescribeRemainingUsers(input, assignment.Instance)}"
            : "";

    private static string DescribeRemainingUsers(PlanInput input, InstanceId instance) =>
        input.State.UserCounts.TryGetValue(instance, out var users)
            ? $"; {(users == 1 ? "a user whose" : $"{users} users whose")} data is in this project will be unavailable "
                + "until then, unless 'pryvd user move' moves them first"
            : "";

    private static ClassifiedInstance SurplusOnLostNode(
        PlanInput input,
        Component component,
        Assignment assignment,
        bool isRemoved,
        string reason
    )
    {
        var node = input.NameOf(assignment.Node);
        if (!isRemoved && (assignment.Spec is { Exclusive: true, IsLeased: false } || assignment.HasLiftedLease))
        {
            return new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Wait,
                $"{reason}; node {node} is dead and may still run the project, so it is removed when the "
                    + "node is back or decommissioned"
            );
        }

        return WhenLeaseEnded(
            input,
            component,
            assignment,
            Bucket.Remove,
            $"{reason}, and node {node} is {(isRemoved ? "gone" : "dead")}{DescribeRemainingData(input, assignment)}"
        );
    }

    private static ClassifiedInstance Assigned(PlanInput input, Component component, Assignment assignment)
    {
        var node = input.State.Nodes.Find(assignment.Node);
        if (
            component is { Stopped: false, Spec.Schedule: null }
            && node?.State != NodeState.Ready
            && assignment.RunVersion == component.RunVersion
            && RunOnce.IsDone(assignment, input.Running.StatusOf(assignment))
        )
        {
            return new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Keep,
                "the run-once project has finished and is not started again, even if its node fails"
            );
        }

        if (node is null or { IsRemoved: true })
        {
            return OnRemovedNode(input, component, assignment);
        }

        if (component.Stopped)
        {
            return assignment.Wanted
                ? new ClassifiedInstance(
                    assignment.Instance,
                    component,
                    assignment,
                    Bucket.Stop,
                    $"project {component.Name} is stopped"
                )
                : new ClassifiedInstance(
                    assignment.Instance,
                    component,
                    assignment,
                    Bucket.Ignore,
                    $"project {component.Name} is stopped"
                );
        }

        return input.Running.StatusOf(assignment) is { State: InstanceState.DataLost } lost
            ? new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Lost,
                $"the project's data on node {node.Name} is lost: {lost.Detail}"
            )
            : ByNodeState(input, component, assignment, node);
    }

    private static ClassifiedInstance OnRemovedNode(PlanInput input, Component component, Assignment assignment)
    {
        var node = input.NameOf(assignment.Node);
        if (LostHome.IsHomeNodeRemoved(input.State, assignment))
        {
            return new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Lost,
                LostHome.Explain(input.State, assignment) + DescribeCopy(input, assignment.Instance)
            );
        }

        if (
            assignment.Role == InstanceRole.Follower
            && !component.Stopped
            && input.Running.Assignments.PrimaryOf(assignment.Instance) is { } primary
            && IsNodeLost(input, primary)
        )
        {
            return new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Wait,
                $"node {node} was removed from the cluster, and this replica cannot copy its data because "
                    + $"{primary.DisplayName} is not running"
            );
        }

        return component.Stopped
            ? new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Ignore,
                $"project {component.Name} is stopped"
            )
            : WhenLeaseEnded(input, component, assignment, Bucket.ReplaceFromDead, $"node {node} was removed from the cluster");
    }

    /// <summary>
    /// Returns a message that names an active node that still has the instance's data, such as a machine that was removed and has
    /// rejoined. Returns an empty string if there is no such node.
    /// </summary>
    private static string DescribeCopy(PlanInput input, InstanceId instance) =>
        input.State.Nodes.Active.FirstOrDefault(node => input.View.Find(node.Id)?.Homes.Instances.Contains(instance) == true)
            is { } holder
            ? $"; node {holder.Name} has a copy of the project's data in its data folder, in homes/{instance}"
            : "";

    private static bool IsNodeLost(PlanInput input, Assignment assignment) =>
        input.State.Nodes.Find(assignment.Node) is null or { IsRemoved: true } or { State: NodeState.Dead };

    private static ClassifiedInstance ByNodeState(PlanInput input, Component component, Assignment assignment, Node node)
    {
        var isMovable =
            IsMovable(component, assignment) && !(assignment.HomeMade && SeparateParts.IsHandingOver(input.Running, assignment));
        return node.State switch
        {
            NodeState.Dead when isMovable => WhenLeaseEnded(
                input,
                component,
                assignment,
                Bucket.ReplaceFromDead,
                $"node {node.Name} is dead"
            ),
            NodeState.Dead => new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.WaitForHome,
                $"node {node.Name}, which has the project's data, is dead; {DescribeHomePolicy(input, assignment)}"
            ),
            NodeState.Draining when component.Spec.Schedule is not null && assignment.Wanted => ScheduledRuns.Classify(
                input,
                component,
                assignment,
                node
            ),
            NodeState.Draining or NodeState.Decommissioning when isMovable => new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Move,
                $"node {node.Name} is {node.State.Word()}"
            ),
            NodeState.Draining
                when DrainMoves.MovesWithData(assignment)
                    && assignment is { Wanted: true }
                    && assignment.SpecVersion == component.Version => new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.WaitForHome,
                $"node {node.Name} is draining. A job moves the project with its data as soon as another node can accept it"
            ),
            NodeState.Draining or NodeState.Ready when component.Spec.Schedule is not null => ScheduledRuns.Classify(
                input,
                component,
                assignment,
                node
            ),
            NodeState.Draining or NodeState.Ready => Displacement.Classify(input, component, assignment)
                ?? OnReadyNode(component, assignment, node),
            NodeState.Decommissioning => new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                assignment.Wanted ? Bucket.Stop : Bucket.WaitForHome,
                $"node {node.Name}, which has the project's data, is being decommissioned"
            ),
            _ when assignment.Wanted && assignment.SpecVersion == component.Version => new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Keep,
                assignment.Reason
            ),
            _ => new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Wait,
                $"node {node.Name} is {node.State.Word()}; changes wait until it is ready"
            ),
        };
    }

    private static string DescribeHomePolicy(PlanInput input, Assignment assignment) =>
        (assignment.Standby, assignment.Spec.Home) switch
        {
            _ when (MachineNeeds.FindUnmetOnStandby(input.State, assignment) ?? MachineNeeds.FindTie(assignment.Spec))
                    is { } need =>
                $"the project waits until the node is back, because {need.Explain(assignment.Standby is { } other ? input.NameOf(other) : "another node")}",
            ({ } standbyNode, _) when UnusableStandby(input, assignment, input.NameOf(standbyNode)) is { } reason => reason,
            ({ } standbyNode, HomePolicy.Standby)
                when CleanShutdown.LacksLastWrites(input.State, assignment, input.StandbyOf(assignment)) =>
                $"the machine {CleanShutdown.Describe(input.State, assignment)}, and the standby on node "
                    + $"{input.NameOf(standbyNode)} lacks the last writes. Start the machine, "
                    + $"or accept the loss of {LossOf(input, assignment)} with '{Suggestion.Failover.For(assignment)}'",
            ({ } standbyNode, HomePolicy.Standby)
                when StandbyLoss.ExceedsLimit(
                    input.State,
                    assignment,
                    input.StandbyOf(assignment),
                    input.View.SilenceOf(assignment.Node, input.Now),
                    input.TimeMs
                ) => $"the standby on node {input.NameOf(standbyNode)} {DescribeExcessLoss(input, assignment)}. Start the "
                + $"machine, or accept the loss of {LossOf(input, assignment)} with '{Suggestion.Failover.For(assignment)}'",
            ({ } standbyNode, HomePolicy.Standby)
                when Standbys.ShortestFailoverDelay(input.State, assignment) < Standbys.FailoverDelay(input.State, assignment) =>
                $"the project fails over to its standby on node {input.NameOf(standbyNode)} at once if that standby was "
                    + $"current, and otherwise after {JobMessages.Time(Standbys.FailoverDelay(input.State, assignment))}",
            ({ } standbyNode, HomePolicy.Standby) =>
                $"the project fails over to its standby on node {input.NameOf(standbyNode)} once its node has been "
                    + $"down for {JobMessages.Time(Standbys.FailoverDelay(input.State, assignment))}",
            ({ } standbyNode, _) =>
                "automatic failover is off: the 'home' setting makes the project wait until the node is back. "
                    + $"'{Suggestion.Failover.For(assignment)}' starts the project from its standby on node "
                    + $"{input.NameOf(standbyNode)}, and loses {LossOf(input, assignment)}",
            _ => "automatic failover is off: the 'home' setting makes the project wait until the node is back",
        };

    private static string DescribeExcessLoss(PlanInput input, Assignment assignment) =>
        StandbyLoss.NeedsDecision(input.State, assignment)
            ? "may lack confirmed writes, and the file accepts no loss ('standby_max_loss')"
            : "is further behind than 'standby_max_loss' allows";

    private static string LossOf(PlanInput input, Assignment assignment) =>
        StandbyLoss.Describe(assignment, input.StandbyOf(assignment));

    /// <summary>
    /// Returns the reason why automatic failover to the standby is not possible. Returns null if failover is possible or the
    /// standby has not been reported yet.
    /// </summary>
    private static string? UnusableStandby(PlanInput input, Assignment assignment, string standbyNode)
    {
        if (input.StandbyOf(assignment) is not { } copy)
        {
            return null;
        }

        var failover = $"'{Suggestion.Failover.For(assignment)}'";
        return CopyPolicy.MayStartFromStandby(input.State, assignment, copy, input.TimeMs) switch
        {
            StandbyVerdict.Incomplete =>
                $"node {standbyNode} has no complete standby, so the project waits until its own node is back",
            StandbyVerdict.Replaced =>
                $"its standby on node {standbyNode} was made before the project's data was last replaced. {failover} "
                    + "would restore that older data",
            StandbyVerdict.TooOld when assignment.Spec.Home == HomePolicy.Standby =>
                $"its standby on node {standbyNode} is too old for an automatic failover. Run {failover} to fail over "
                    + $"anyway and lose {LossOf(input, assignment)}",
            _ => null,
        };
    }

    /// <summary>Classifies an instance that stays on its node.</summary>
    public static ClassifiedInstance OnReadyNode(Component component, Assignment assignment, Node node)
    {
        if (assignment.SpecVersion != component.Version)
        {
            return new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Update,
                $"it runs version {assignment.SpecVersion} of {component.Name}, and the desired version is "
                    + $"{component.Version}"
            );
        }

        if (!assignment.Wanted)
        {
            return new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Start,
                $"{component.Name} should run, and {assignment.DisplayName} is stopped on node {node.Name}"
            );
        }

        return new ClassifiedInstance(assignment.Instance, component, assignment, Bucket.Keep, assignment.Reason);
    }

    /// <summary>
    /// If the instance has stopped, returns it classified with the given action. Otherwise returns it classified as waiting.
    /// </summary>
    public static ClassifiedInstance WhenStopped(
        PlanInput input,
        Component component,
        Assignment assignment,
        Bucket then,
        string reason
    ) =>
        input.IsStopped(assignment)
            ? WhenLeaseEnded(input, component, assignment, then, reason)
            : new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Wait,
                $"{reason}: waiting until node {input.NameOf(assignment.Node)} reports that the project has stopped"
            );

    /// <summary>
    /// Returns a "waiting" result while the old primary may still be running, and null once it has certainly stopped.
    /// </summary>
    public static ClassifiedInstance? WaitUntilFenced(PlanInput input, ClassifiedInstance primary, string reason)
    {
        var assignment = primary.Assignment!;
        var ended = IsNodeLost(input, assignment)
            ? WhenLeaseEnded(input, primary.Component, assignment, Bucket.Keep, reason)
            : WhenStopped(input, primary.Component, assignment, Bucket.Keep, reason);
        return ended.Bucket == Bucket.Wait ? ended : null;
    }

    private static ClassifiedInstance WhenLeaseEnded(
        PlanInput input,
        Component component,
        Assignment assignment,
        Bucket then,
        string reason
    ) =>
        input.LeaseHasExpired(assignment)
            ? new ClassifiedInstance(assignment.Instance, component, assignment, then, reason)
            : new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Wait,
                $"{reason}: waiting until the lease of node {input.NameOf(assignment.Node)} is known to have expired{DescribePromises(input, assignment)}",
                ByTime: true
            );

    private static string DescribePromises(PlanInput input, Assignment assignment) =>
        input.HaveGrantsExpired(assignment) && input.Running.PromiseGroups.GetValueOrDefault(assignment.Node) is { } group
            ? $"; {group.BlockingCount} of the guards on {string.Join(", ", group.Promisers.Select(input.NameOf))} must confirm that they "
                + "no longer extend it"
            : "";
}
