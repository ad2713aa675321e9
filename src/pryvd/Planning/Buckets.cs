using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Classifies every existing or desired instance into a bucket. Each is classified independently, so the order does not matter.
/// </summary>
internal static class Buckets
{
    public static List<Sorted> Of(PlanInput input)
    {
        var sorted = new List<Sorted>(input.Running.Assignments.Count);
        foreach (var component in input.Running.Components.Values)
        {
            foreach (var id in component.Deleting ? [] : component.Spec.Instances())
            {
                sorted.Add(input.Running.Assignments.Find(id) is { } assignment ? Assigned(input, component, assignment) : Unassigned(component, id));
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
                sorted.Add(Surplus(input, component, assignment, component.Deleting ? $"component {component.Name} is being deleted" : Wants(component.Spec)));
            }
            else if (component.Spec.OnEachNode)
            {
                sorted.Add(EachNode.WhyNot(input, component, assignment) is { } why ? Surplus(input, component, assignment, why) : Assigned(input, component, assignment));
            }
        }

        var held = JobRules.Held(input.State);
        return held.Count == 0 ? sorted : [.. sorted.Select(item => held.TryGetValue(item.Instance, out var job) ? OfJob(item, job) : item)];
    }

    /// <summary>
    /// An instance that a job has locked waits. If something else should happen to it, the job sees that too and ends.
    /// </summary>
    private static Sorted OfJob(Sorted item, Job job) => item with { Bucket = Bucket.Wait, Why = $"job {job.Id} ({job.Kind}) is working on it; 'pryvd job watch {job.Id}' shows the progress" };

    public static bool IsSurplus(Component component, InstanceId instance) => component.Deleting || !component.Spec.Has(instance);

    /// <summary>
    /// Whether the instance may be assigned to another node: neither its running spec nor the current one ties it to its home.
    /// </summary>
    public static bool IsMovable(Component component, Assignment assignment) =>
        !component.Spec.OnEachNode && assignment.Spec.MayRunElsewhere && (assignment.Spec.Exclusive || !component.Spec.Exclusive);

    private static Sorted Unassigned(Component component, InstanceId id) => component.Stopped
        ? new Sorted(id, component, null, Bucket.Ignore, $"component {component.Name} is stopped")
        : new Sorted(id, component, null, Bucket.Place, Wants(component.Spec));

    private static string Wants(ComponentSpec spec) => $"{spec.Name} wants {spec.Count}{(spec.IsReplicated ? $", each {spec.Replicas} times" : "")}";

    private static Sorted Surplus(PlanInput input, Component component, Assignment assignment, string why)
    {
        var node = input.State.Nodes.Find(assignment.Node);
        var isGone = node is null or { IsGone: true };
        if (isGone || node!.State == NodeState.Dead)
        {
            return SurplusOfSilent(input, component, assignment, isGone, why);
        }

        if (!component.Deleting && assignment.Role == InstanceRole.Primary && input.Running.Assignments.CopiesOf(assignment.Instance).Any(copy => !IsSurplus(component, copy.Instance)))
        {
            return new Sorted(
                assignment.Instance, component, assignment, Bucket.Wait,
                $"{why}, and {assignment.Instance} is the primary: a job lets another copy take over first, as soon as one is healthy");
        }

        why += DataLeft(input, assignment);
        return assignment.Wanted
            ? new Sorted(assignment.Instance, component, assignment, Bucket.Stop, why)
            : WhenStopped(input, component, assignment, Bucket.Remove, why);
    }

    /// <summary>Shown in the plan, so that an operator who lowers a count knows in advance what happens to the data.</summary>
    private static string DataLeft(PlanInput input, Assignment assignment) => assignment is { Spec.KeepsData: true, HomeMade: true }
        ? $"; its data stays on node {input.NameOf(assignment.Node)} in homes/{assignment.Instance}, and a later {assignment.Instance} continues with it{UsersLeft(input, assignment.Instance)}"
        : "";

    private static string UsersLeft(PlanInput input, InstanceId instance) => input.State.UserCounts.TryGetValue(instance, out var users)
        ? $"; {(users == 1 ? "a user whose" : $"{users} users whose")} data is there cannot work until then, unless 'pryvd user move' moves them first"
        : "";

    private static Sorted SurplusOfSilent(PlanInput input, Component component, Assignment assignment, bool isGone, string why)
    {
        var node = input.NameOf(assignment.Node);
        if (!isGone && assignment.Spec is { Exclusive: true, IsLeased: false })
        {
            return new Sorted(
                assignment.Instance, component, assignment, Bucket.Wait,
                $"{why}; node {node} is dead and may still run it: it is removed when the node is back or decommissioned");
        }

        return WhenLeaseEnded(input, component, assignment, Bucket.Remove, $"{why}, and node {node} is {(isGone ? "gone" : "dead")}{DataLeft(input, assignment)}");
    }

    private static Sorted Assigned(PlanInput input, Component component, Assignment assignment)
    {
        var node = input.State.Nodes.Find(assignment.Node);
        if (component is { Stopped: false, Spec.Schedule: null } && node?.State != NodeState.Ready && assignment.RunVersion == component.RunVersion && RunOnce.IsDone(assignment, input.Running.StatusOf(assignment)))
        {
            return new Sorted(assignment.Instance, component, assignment, Bucket.Keep, "it has run once and is not started again, whatever happens to its node");
        }

        if (node is null or { IsGone: true })
        {
            return OfGoneNode(input, component, assignment);
        }

        if (component.Stopped)
        {
            return assignment.Wanted
                ? new Sorted(assignment.Instance, component, assignment, Bucket.Stop, $"component {component.Name} is stopped")
                : new Sorted(assignment.Instance, component, assignment, Bucket.Ignore, $"component {component.Name} is stopped");
        }

        return input.Running.StatusOf(assignment) is { State: InstanceState.DataLost } lost
            ? new Sorted(assignment.Instance, component, assignment, Bucket.Lost, $"its data on node {node.Name} is lost: {lost.Detail}")
            : OfNode(input, component, assignment, node);
    }

    private static Sorted OfGoneNode(PlanInput input, Component component, Assignment assignment)
    {
        var node = input.NameOf(assignment.Node);
        if (LostHome.IsHomeGone(input.State, assignment))
        {
            return new Sorted(assignment.Instance, component, assignment, Bucket.Lost, LostHome.Why(input.State, assignment) + Found(input, assignment.Instance));
        }

        if (assignment.Role == InstanceRole.Follower && !component.Stopped && input.Running.Assignments.PrimaryOf(assignment.Instance) is { } primary && IsAway(input, primary))
        {
            return new Sorted(assignment.Instance, component, assignment, Bucket.Wait, $"node {node} was removed from the cluster, and {primary.Instance}, from which it would copy its data, is not running");
        }

        return component.Stopped
            ? new Sorted(assignment.Instance, component, assignment, Bucket.Ignore, $"component {component.Name} is stopped")
            : WhenLeaseEnded(input, component, assignment, Bucket.ReplaceFromDead, $"node {node} was removed from the cluster");
    }

    /// <summary>A machine that has rejoined still has the data of its previous node.</summary>
    private static string Found(PlanInput input, InstanceId instance) =>
        input.State.Nodes.Living.FirstOrDefault(node => input.View.Find(node.Id)?.Homes.Instances.Contains(instance) == true) is { } holder
            ? $"; node {holder.Name} has a copy of it in its data folder, in homes/{instance}"
            : "";

    private static bool IsAway(PlanInput input, Assignment held) => input.State.Nodes.Find(held.Node) is null or { IsGone: true } or { State: NodeState.Dead };

    private static Sorted OfNode(PlanInput input, Component component, Assignment assignment, Node node)
    {
        var isMovable = IsMovable(component, assignment);
        return node.State switch
        {
            NodeState.Dead when isMovable => WhenLeaseEnded(input, component, assignment, Bucket.ReplaceFromDead, $"node {node.Name} is dead"),
            NodeState.Dead => new Sorted(assignment.Instance, component, assignment, Bucket.WaitForHome, $"its home {node.Name} is dead; {Awaited(input, assignment)}"),
            NodeState.Draining when component.Spec.Schedule is not null && assignment.Wanted => SetTimes.Of(input, component, assignment, node),
            NodeState.Draining or NodeState.Decommissioning when isMovable => new Sorted(
                assignment.Instance, component, assignment, Bucket.Move, $"node {node.Name} is {node.State.Word()}"),
            NodeState.Draining when DrainMoves.Follows(assignment) && assignment is { Wanted: true } && assignment.SpecVersion == component.Version => new Sorted(
                assignment.Instance, component, assignment, Bucket.WaitForHome, $"node {node.Name} is draining; a job moves it with its data as soon as another node can take it"),
            NodeState.Draining or NodeState.Ready when component.Spec.Schedule is not null => SetTimes.Of(input, component, assignment, node),
            NodeState.Draining or NodeState.Ready => OfReady(component, assignment, node),
            NodeState.Decommissioning => new Sorted(
                assignment.Instance, component, assignment, assignment.Wanted ? Bucket.Stop : Bucket.WaitForHome, $"its home {node.Name} is being decommissioned, with its data"),
            _ when assignment.Wanted && assignment.SpecVersion == component.Version => new Sorted(assignment.Instance, component, assignment, Bucket.Keep, assignment.Reason),
            _ => new Sorted(assignment.Instance, component, assignment, Bucket.Wait, $"node {node.Name} is {node.State.Word()}; changes wait until it is ready"),
        };
    }

    private static string Awaited(PlanInput input, Assignment held) => (held.Standby, held.Spec.Home) switch
    {
        ({ } keeper, _) when UnusableStandby(input, held, input.NameOf(keeper)) is { } reason => reason,
        ({ } keeper, HomePolicy.Standby) when CleanShutdown.LacksLastWrites(input.State, held, input.StandbyOf(held)) =>
            $"the machine was shut down, and the standby on node {input.NameOf(keeper)} lacks the last writes. Start the machine, "
            + $"or accept the loss with 'pryvd component failover {held.Instance}'",
        ({ } keeper, HomePolicy.Standby) => $"it fails over to its standby on node {input.NameOf(keeper)} when that has lasted for {JobText.Time(TimeSpan.FromMilliseconds(input.State.Settings.StandbyAfterMs))}",
        ({ } keeper, _) => $"its home policy is to wait until the node is back. 'pryvd component failover {held.Instance}' fails it over to its standby on node {input.NameOf(keeper)}",
        _ => "its home policy is to wait until the node is back",
    };

    /// <summary>Why the standby does not take over by itself; null if it may, or if its node has not reported it yet.</summary>
    private static string? UnusableStandby(PlanInput input, Assignment held, string keeper)
    {
        if (input.StandbyOf(held) is not { } copy)
        {
            return null;
        }

        var failover = $"'pryvd component failover {held.Instance}'";
        return CopyPolicy.MayStartFromStandby(input.State, held, copy, input.TimeMs) switch
        {
            StandbyVerdict.Incomplete => $"node {keeper} has no complete standby of it, so it waits until its node is back",
            StandbyVerdict.Replaced =>
                $"its standby on node {keeper} is from before its data was replaced. {failover} brings the replaced data back",
            StandbyVerdict.TooOld when held.Spec.Home == HomePolicy.Standby =>
                $"its standby on node {keeper} is too old to take over by itself. {failover} accepts the loss",
            _ => null,
        };
    }

    private static Sorted OfReady(Component component, Assignment assignment, Node node)
    {
        if (assignment.SpecVersion != component.Version)
        {
            return new Sorted(
                assignment.Instance, component, assignment, Bucket.Update, $"it has version {assignment.SpecVersion} of {component.Name}, and {component.Version} is wanted");
        }

        if (!assignment.Wanted)
        {
            return new Sorted(assignment.Instance, component, assignment, Bucket.Start, $"{component.Name} should run, and {assignment.Instance} is stopped on node {node.Name}");
        }

        return new Sorted(assignment.Instance, component, assignment, Bucket.Keep, assignment.Reason);
    }

    /// <summary>Returns the given bucket once the instance has stopped on an active node, and a wait until then.</summary>
    public static Sorted WhenStopped(PlanInput input, Component component, Assignment assignment, Bucket then, string why) => input.IsStopped(assignment)
        ? WhenLeaseEnded(input, component, assignment, then, why)
        : new Sorted(assignment.Instance, component, assignment, Bucket.Wait, $"{why}: waiting until node {input.NameOf(assignment.Node)} reports that it has stopped");

    /// <summary>Returns the wait until a primary is certain to have stopped, or null once it has.</summary>
    public static Sorted? WhenEnded(PlanInput input, Sorted primary, string why)
    {
        var held = primary.Assignment!;
        var ended = IsAway(input, held) ? WhenLeaseEnded(input, primary.Component, held, Bucket.Keep, why) : WhenStopped(input, primary.Component, held, Bucket.Keep, why);
        return ended.Bucket == Bucket.Wait ? ended : null;
    }

    private static Sorted WhenLeaseEnded(PlanInput input, Component component, Assignment assignment, Bucket then, string why) => input.LeaseHasEnded(assignment)
        ? new Sorted(assignment.Instance, component, assignment, then, why)
        : new Sorted(
            assignment.Instance, component, assignment, Bucket.Wait, $"{why}: waiting until the lease of node {input.NameOf(assignment.Node)} is certain to have expired", ByTime: true);
}
