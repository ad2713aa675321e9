using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Moves an instance to another node, together with its data if it has any (S1). The home is copied while the instance runs, and
/// the remaining changes are copied after it has stopped. A single log entry then reassigns the home (invariant 11). Until that
/// entry, everything can be rolled back.
/// </summary>
public static class MoveJob
{
    /// <summary>Command of the work that makes the final copy after the instance has stopped.</summary>
    public const string Last = "last";

    /// <summary>Job value: the bandwidth limit in bytes per second, or absent for no limit.</summary>
    public const string Limit = "limit";

    /// <inheritdoc cref="Job.Keep"/>
    public const string Keep = Job.Keep;

    /// <summary>Job value: compare all data on both nodes once more before the instance stops.</summary>
    public const string Verify = "verify";

    /// <summary>Job value: the instance may move outside the area that its component restricts it to.</summary>
    public const string MayLeave = "may_leave";

    private const string Name = "move";
    private const string From = Job.From;
    private const string To = "to";
    private const string Yes = "yes";

    /// <summary>An unresponsive node may be restarting. The copy resumes if it is back within this time.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(30);

    /// <summary>Timeout for an unresponsive node while the instance is stopped.</summary>
    private static readonly TimeSpan ShortPatience = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan StartPatience = TimeSpan.FromMinutes(5);

    public static readonly JobKind Kind = new(Name,
    [
        new("check", Check),
        .. SwitchoverJob.AsPart,
        new("copy", Copy, WorkStep.Stop),
        new("freeze", Freezing.Freeze, Freezing.Thaw),
        new("switch", Switch, WorkStep.Stop, Holds: true),
        new("start", Start, IsFinal: true),
        new("thaw", Freezing.Thaw, IsFinal: true),
    ]);

    /// <param name="to">Name of the target node, or null for the best one.</param>
    /// <param name="values">The requested options, keyed by the constants of this class.</param>
    public static Job Of(InstanceId instance, string? to, params ReadOnlySpan<(string Name, string Value)> values)
    {
        var job = new Job
        {
            Kind = Name,
            Subjects = [JobRules.SubjectOf(instance)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }.With(To, to ?? "");
        foreach (var (name, value) in values)
        {
            job = job.With(name, value);
        }

        return job;
    }

    /// <summary>Whether the job is at the final copy, for which the source waits until the instance has stopped.</summary>
    public static bool IsLast(Job job) => job is { Step: "switch", State: JobState.Running };

    /// <summary>Returns the instance that the job moves between the two nodes, or null if it is not such a move.</summary>
    public static InstanceId? Moved(ClusterState state, Job job, NodeId from, NodeId to) =>
        job.Kind == Name && state.Nodes.FindLiving(job[From])?.Id == from && state.Nodes.FindLiving(job[To])?.Id == to ? InstanceOf(job) : null;

    public static InstanceId InstanceOf(Job job) => JobRules.InstanceOf(job.Subjects[0])!.Value;

    /// <summary>Returns the node that the job copies from, or null if that node has left the cluster.</summary>
    public static Node? SourceOf(ClusterState state, Job job) => state.Nodes.FindLiving(job[From]);

    /// <summary>
    /// Returns the assignment to find a destination for, without its location constraint if the job lifts that.
    /// </summary>
    public static Assignment Bound(Job job, Assignment held) => job[MayLeave].Length == 0 ? held : held with { Spec = held.Spec with { StaysIn = "" } };

    private static StepResult Check(Job job, StepInput input)
    {
        var instance = InstanceOf(job);
        if (input.State.Running.Assignments.Find(instance) is not { } held)
        {
            return Fail($"{instance} does not exist; 'pryvd component list' shows all instances");
        }

        var (from, wanted) = (input.State.Nodes.Find(held.Node), job[To].Length == 0 ? null : input.State.Nodes.FindLiving(job[To]));
        string? problem = null;
        if (LostHome.IsHomeGone(input.State, held))
        {
            problem = LostHome.Why(input.State, held);
        }
        else if (from is null || !input.Hears(held.Node))
        {
            problem = $"its current node {from?.Name ?? held.Node.Value} does not answer";
        }
        else if (input.State.Running.StatusOf(held) is { State: InstanceState.DataLost } lost)
        {
            problem = $"its data is lost: {lost.Detail}";
        }
        else if (held.Spec.OnEachNode)
        {
            problem = $"{held.Instance.Component} has an instance on each node, and this one stays with {from.Name}";
        }
        else if (held is { Wanted: true, Spec.Schedule: not null })
        {
            problem = "its scheduled run is in progress; it can move when the run has finished";
        }
        else if (wanted is null && job[To].Length > 0)
        {
            problem = $"there is no node {job[To]}";
        }
        else if (wanted?.Id == held.Node)
        {
            problem = "it is already on that node";
        }

        var destination = problem is null ? input.DestinationOf(Bound(job, held), wanted?.Id) : Destination.None(problem);
        return destination.Node is { } to ? StepResult.Done() with { Job = job.With(From, from!.Name).With(To, to.Name) } : Fail($"{instance} was not moved: {destination.Problem}");
    }

    private static StepResult Copy(Job job, StepInput input) => With(job, input, (held, target) =>
    {
        if (!held.Spec.KeepsData)
        {
            return StepResult.Done();
        }

        var result = WorkStep.Do(job, input, new JobWork { Node = target.Id, Action = JobWork.Copy }, "the copy", TimeSpan.MaxValue);
        return result.Turn switch
        {
            StepTurn.Halt => StepResult.TakeBack(result.Message),
            StepTurn.Wait when input.Waited > Patience && !(input.Hears(target.Id) && input.Hears(held.Node)) => StepResult.TakeBack($"one of the nodes {job[From]} and {job[To]} has not answered for {Patience.TotalMinutes:0} minutes"),
            _ => result,
        };
    });

    private static StepResult Switch(Job job, StepInput input) => With(job, input, (held, target) =>
    {
        var isAway = input.Waited > ShortPatience && !(input.Hears(target.Id) && input.Hears(held.Node));
        if (!held.Spec.KeepsData)
        {
            if (!held.Wanted && input.HasStopped(held))
            {
                return Give(job, input, held, target);
            }

            return isAway
                ? Away(job)
                : StepResult.Wait($"stopping {held.Instance}") with { Instances = held.Wanted ? [Stop(job, input, held, target)] : [] };
        }

        if (job.Work is not { } work)
        {
            return StepResult.Wait($"stopping {held.Instance} and copying the remaining changes") with
            {
                Job = job with { Work = new JobWork { Node = target.Id, Action = JobWork.Copy, Command = Last } },
                Instances = held.Wanted ? [Stop(job, input, held, target)] : [],
            };
        }

        return input.ResultOf(work) switch
        {
            { State: WorkState.Done } when held.Changed.Value > work.Given => StepResult.Wait("the instance changed in the meantime, so its data is compared again") with { Job = job with { Work = null } },
            { State: WorkState.Done } when input.HasStopped(held) => Give(job, input, held, target),
            { State: WorkState.Failed or WorkState.Lost } failed => StepResult.TakeBack($"the final copy on {target.Name} failed: {failed.Detail}"),
            _ when isAway => Away(job),
            _ => StepResult.Wait(job.Message),
        };
    });

    private static StepResult Away(Job job) => StepResult.TakeBack($"one of the nodes {job[From]} and {job[To]} does not answer");

    private static JobDecision Stop(Job job, StepInput input, Assignment held, Node target) => input.Wish(held, JobDecision.Stop, $"job {job.Id} moves it to node {target.Name}");

    private static StepResult Give(Job job, StepInput input, Assignment held, Node target)
    {
        var destination = input.DestinationOf(Bound(job, held), target.Id);
        return destination.Node is null
            ? StepResult.TakeBack(destination.Problem)
            : StepResult.Done($"starting {held.Instance} on {target.Name}") with
            {
                Job = job with { Work = null },
                Instances = [input.Wish(held, JobDecision.Move, $"moved here{(held.Spec.KeepsData ? " with its data" : "")} by job {job.Id}: {job.Cause}") with { Node = target.Id, Ports = destination.Ports, NodeChanged = target.Changed }],
            };
    }

    private static StepResult Start(Job job, StepInput input)
    {
        var instance = InstanceOf(job);
        if (input.State.Running.Assignments.Find(instance) is not { } held || (held.Spec.KeepsData ? held.HomeJob != job.Id : input.State.Nodes.Find(held.Node)?.Name != job[To]))
        {
            return new StepResult(StepTurn.End, $"{instance} was moved to {job[To]}, but has been changed since");
        }

        if (input.IsGone(held.Node))
        {
            return Fail($"{instance} had just been moved to {job[To]}, which was removed from the cluster. {LostHome.Former(input.State, held)}".TrimEnd());
        }

        var former = !held.Spec.KeepsData ? ""
            : job[Keep] == "0" && held.Wanted ? $"; what {job[From]} had is deleted there"
            : $"; what {job[From]} had is kept there for a while, in homes/{instance}.moved-{job.Id}";
        var status = input.State.Running.StatusOf(held);
        if (!held.Wanted)
        {
            return StepResult.Done($"{instance} is on {job[To]} and is stopped, as it was before{former}");
        }

        if (input.State.Running.IsServing(held) || RunOnce.IsDone(held, status))
        {
            return StepResult.Done($"{instance} runs on {job[To]}{former}");
        }

        return status?.State is InstanceState.CrashLoop or InstanceState.DataLost || input.Waited > StartPatience
            ? Fail($"{instance} is on {job[To]}{(held.Spec.KeepsData ? " with its data" : "")}, but is not healthy there: {status?.Detail ?? "its node has reported nothing"}. 'pryvd component move {instance} --to {job[From]}' moves it back")
            : StepResult.Wait(job.Message);
    }

    /// <summary>Runs a step with the job's assignment and target node. Rolls back if either no longer exists.</summary>
    private static StepResult With(Job job, StepInput input, Func<Assignment, Node, StepResult> step)
    {
        var running = input.State.Running;
        if (running.Assignments.Find(InstanceOf(job)) is not { } held || running.Components[held.Instance.Component] is var component && (component.Deleting || !component.Spec.Has(held.Instance)))
        {
            return StepResult.TakeBack($"{InstanceOf(job)} is no longer part of its component");
        }

        if (SourceOf(input.State, job)?.Id != held.Node)
        {
            return StepResult.TakeBack($"{held.Instance} is no longer on {job[From]}");
        }

        return input.State.Nodes.FindLiving(job[To]) is { } target
            ? step(held, target)
            : StepResult.TakeBack($"node {job[To]} no longer belongs to the cluster");
    }

    private static StepResult Fail(string message) => new(StepTurn.Fail, message);
}
