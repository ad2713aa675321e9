using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Moves an instance to another node together with its data, if it keeps any (S1). The home is copied while the instance runs, and what changed meanwhile once more
/// after it has stopped. Then one entry gives the home away (invariant 11); until that, everything can be taken back.
/// </summary>
public static class MoveJob
{
    /// <summary>Of the work that copies after the instance has stopped.</summary>
    public const string Last = "last";

    /// <summary>Bytes a second; absent for no limit.</summary>
    public const string Limit = "limit";

    /// <inheritdoc cref="Job.Keep"/>
    public const string Keep = Job.Keep;

    /// <summary>Compares all data of both nodes once more before the instance stops.</summary>
    public const string Verify = "verify";

    /// <summary>The instance may go where its component does not let it go by itself.</summary>
    public const string MayLeave = "may_leave";

    private const string Name = "move";
    private const string From = Job.From;
    private const string To = "to";
    private const string Yes = "yes";

    /// <summary>A node that does not answer may be restarting. The copy goes on when it is back.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(30);

    /// <summary>The same while the instance does not run.</summary>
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

    /// <param name="to">Name of the node; null for the best one.</param>
    /// <param name="values">What was asked for, under the names above.</param>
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

    /// <summary>Whether the job is at a step in which the source reads no more than what is complete.</summary>
    public static bool IsLast(Job job) => job is { Step: "switch", State: JobState.Running };

    /// <summary>The instance that a job moves from one node to another; null where it does not.</summary>
    public static InstanceId? Moved(ClusterState state, Job job, NodeId from, NodeId to) =>
        job.Kind == Name && state.Nodes.FindLiving(job[From])?.Id == from && state.Nodes.FindLiving(job[To])?.Id == to ? InstanceOf(job) : null;

    public static InstanceId InstanceOf(Job job) => JobRules.InstanceOf(job.Subjects[0])!.Value;

    /// <summary>The node that a job copies from; null when it left the cluster.</summary>
    public static Node? SourceOf(ClusterState state, Job job) => state.Nodes.FindLiving(job[From]);

    /// <summary>The instance as a destination is looked for.</summary>
    public static Assignment Bound(Job job, Assignment held) => job[MayLeave].Length == 0 ? held : held with { Spec = held.Spec with { StaysIn = "" } };

    private static StepResult Check(Job job, StepInput input)
    {
        var instance = InstanceOf(job);
        if (input.State.Running.Assignments.Find(instance) is not { } held)
        {
            return Fail($"there is no {instance}; 'pryvd component list' shows what there is");
        }

        var (from, wanted) = (input.State.Nodes.Find(held.Node), job[To].Length == 0 ? null : input.State.Nodes.FindLiving(job[To]));
        var problem = LostHome.IsHomeGone(input.State, held) ? LostHome.Why(input.State, held)
            : from is null || !input.Hears(held.Node) ? $"its node {from?.Name ?? held.Node.Value}, where it is, does not answer"
            : input.State.Running.StatusOf(held) is { State: InstanceState.DataLost } lost ? $"its data is lost: {lost.Detail}"
            : held.Spec.OnEachNode ? $"{held.Instance.Component} has an instance on each node, and this one stays with {from.Name}"
            : held is { Wanted: true, Spec.Schedule: not null } ? "its run is under way; it can move when that has ended"
            : wanted is null && job[To].Length > 0 ? $"there is no node {job[To]}"
            : wanted?.Id == held.Node ? $"it is there already"
            : null;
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
        return result.Turn == StepTurn.Halt ? StepResult.TakeBack(result.Message)
            : result.Turn == StepTurn.Wait && input.Waited > Patience && !(input.Hears(target.Id) && input.Hears(held.Node)) ? StepResult.TakeBack($"one of the nodes {job[From]} and {job[To]} has not answered for {Patience.TotalMinutes:0} minutes")
            : result;
    });

    private static StepResult Switch(Job job, StepInput input) => With(job, input, (held, target) =>
    {
        var isAway = input.Waited > ShortPatience && !(input.Hears(target.Id) && input.Hears(held.Node));
        if (!held.Spec.KeepsData)
        {
            return !held.Wanted && input.HasStopped(held) ? Give(job, input, held, target)
                : isAway ? Away(job)
                : StepResult.Wait($"{held.Instance} stops") with { Instances = held.Wanted ? [Stop(job, input, held, target)] : [] };
        }

        if (job.Work is not { } work)
        {
            return StepResult.Wait($"{held.Instance} stops, and what changed since is copied") with
            {
                Job = job with { Work = new JobWork { Node = target.Id, Action = JobWork.Copy, Command = Last } },
                Instances = held.Wanted ? [Stop(job, input, held, target)] : [],
            };
        }

        return input.ResultOf(work) switch
        {
            { State: WorkState.Done } when held.Changed.Value > work.Given => StepResult.Wait("it was changed meanwhile, so its data is looked at again") with { Job = job with { Work = null } },
            { State: WorkState.Done } when input.HasStopped(held) => Give(job, input, held, target),
            { State: WorkState.Failed or WorkState.Lost } failed => StepResult.TakeBack($"the last copy on {target.Name} failed: {failed.Detail}"),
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
            : StepResult.Done($"{held.Instance} starts on {target.Name}") with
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
            return new StepResult(StepTurn.End, $"{instance} was moved to {job[To]}, and somebody has changed it since");
        }

        if (input.IsGone(held.Node))
        {
            return Fail($"{instance} had just been moved to {job[To]}, which was taken out of the cluster. {LostHome.Former(input.State, held)}".TrimEnd());
        }

        var former = !held.Spec.KeepsData ? ""
            : job[Keep] == "0" && held.Wanted ? $"; what {job[From]} had is deleted there"
            : $"; what {job[From]} had is kept there for a while, in homes/{instance}.moved-{job.Id}";
        var status = input.State.Running.StatusOf(held);
        return !held.Wanted ? StepResult.Done($"{instance} is on {job[To]}, and does not run now, as before{former}")
            : input.State.Running.IsServing(held) || RunOnce.IsDone(held, status) ? StepResult.Done($"{instance} runs on {job[To]}{former}")
            : status?.State is InstanceState.CrashLoop or InstanceState.DataLost || input.Waited > StartPatience
                ? Fail($"{instance} is on {job[To]}{(held.Spec.KeepsData ? " with its data" : "")}, but does not run well there: {status?.Detail ?? "its node says nothing"}. 'pryvd component move {instance} --to {job[From]}' brings it back")
            : StepResult.Wait(job.Message);
    }

    /// <summary>What is moved, and where to; nothing goes on where one of both is gone.</summary>
    private static StepResult With(Job job, StepInput input, Func<Assignment, Node, StepResult> step)
    {
        var running = input.State.Running;
        return running.Assignments.Find(InstanceOf(job)) is not { } held || running.Components[held.Instance.Component] is var component && (component.Deleting || !component.Spec.Has(held.Instance))
            ? StepResult.TakeBack($"{InstanceOf(job)} is not wanted any more")
            : SourceOf(input.State, job)?.Id != held.Node ? StepResult.TakeBack($"{held.Instance} is not on {job[From]} any more")
            : input.State.Nodes.FindLiving(job[To]) is { } target ? step(held, target)
            : StepResult.TakeBack($"node {job[To]} does not belong to the cluster any more");
    }

    private static StepResult Fail(string message) => new(StepTurn.Fail, message);
}
