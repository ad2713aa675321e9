using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Fails an instance over to its standby after its machine or data is lost (S8). Writes made after the standby's snapshot are
/// lost, so no failover happens while the home node answers. A single log entry reassigns the home (invariant 11). Until that
/// entry, the instance resumes on the previous home if it comes back.
/// </summary>
public static class FailoverJob
{
    /// <summary>Set when the leader started the job and no person chose the standby.</summary>
    public const string ByItself = "by_itself";

    /// <summary>The lineage of the instance when the job began.</summary>
    private const string Lineage = "lineage";

    /// <summary>Set when the standby is from before the instance's data was replaced.</summary>
    private const string Replaced = "replaced";

    private const string Name = "failover";

    /// <summary>The instance. It is set when the instance is assigned to the standby node, so it shows that the failover has happened.</summary>
    private const string FailedOver = "instance";

    private const string To = "to";
    private const string Moment = "moment_ms";
    private const string AgeMs = "age_ms";
    private const string MachineOff = "machine_off";

    /// <summary>
    /// Job value: whether the node reported the data as lost. It stops reporting that once the job has stopped the instance.
    /// </summary>
    private const string Lost = "lost";

    /// <summary>When a clean shutdown stopped the instance; absent if its node failed.</summary>
    private const string ShutdownMs = "shutdown_ms";

    private static readonly TimeSpan StartPatience = TimeSpan.FromMinutes(5);

    public static readonly JobKind Kind = new(Name, [new("check", Check), new("take", Take, WorkStep.End, Holds: true), new("start", Start, IsFinal: true)]);

    /// <param name="machineOff">Whether an operator has confirmed that the instance's previous machine is switched off.</param>
    public static Job Of(InstanceId instance, bool machineOff) => new Job
    {
        Kind = Name,
        Subjects = [JobRules.SubjectOf(instance)],
        Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
        Step = Kind.Steps[0].Name,
    }.With(MachineOff, machineOff ? "yes" : "");

    public static bool IsUnderWay(ClusterState state, Assignment held) =>
        state.Jobs.Values.Any(job => job.IsOpen && job.Kind == Name && job.Subjects[0] == JobRules.SubjectOf(held.Instance));

    /// <summary>The time of the standby that the job gave to its instance; 0 for other jobs, and before that step.</summary>
    public static long MomentOf(Job job) => job.Kind == Name ? Number(job[Moment]) : 0;

    /// <summary>Returns the reason why an instance cannot fail over to its standby, or null if it can.</summary>
    /// <param name="copy">The reported status of the standby.</param>
    private static string? Problem(ClusterState state, Assignment held, StandbyCopy? copy)
    {
        var (home, keeper) = (state.Nodes.Find(held.Node), held.Standby is { } id ? state.Nodes.Find(id) : null);
        if (held.Standby is null)
        {
            return $"{held.Instance} has no standby; 'pryvd backup restore {held.Instance}' restores its last backup";
        }

        if (IsThere(state, held))
        {
            return $"{held.Instance} has its data on node {home!.Name}, which answers, and would lose its latest writes. 'pryvd component move {held.Instance} --to {keeper?.Name}' moves it with all its data";
        }

        if (keeper is null or { IsGone: true } or { IsSilent: true })
        {
            return $"node {keeper?.Name ?? held.Standby.Value.Value}, which has the standby of {held.Instance}, does not answer either";
        }

        return copy is { IsWhole: true }
            ? null
            : $"node {keeper.Name} has no complete copy of {held.Instance} yet{(copy is { Problem.Length: > 0 } ? $": {copy.Problem}" : "")}";
    }

    private static bool IsThere(ClusterState state, Assignment held) => state.Nodes.Find(held.Node) is { IsGone: false, State: not NodeState.Dead } && held.HomeFrom == 0 && !HasLost(state, held);

    private static bool HasLost(ClusterState state, Assignment held) => state.Running.StatusOf(held) is { State: InstanceState.DataLost };

    /// <summary>
    /// A machine that is only partitioned keeps running instances without a lease, and does not learn that another node has taken
    /// over (invariant 7).
    /// </summary>
    private static string? RunProblem(Job job, ClusterState state, Assignment held) =>
        held is { Spec.Exclusive: true, IsLeased: false } && job[MachineOff].Length == 0 && state.Nodes.Find(held.Node) is { IsGone: false, State: NodeState.Dead } home
            && !HasLost(state, held)
            ? $"node {home.Name} does not answer, but its machine may still run {held.Instance}, and both copies would write. Switch that machine off, and confirm it with --machine-off" : null;

    private static StepResult Check(Job job, StepInput input)
    {
        var instance = MoveJob.InstanceOf(job);
        if (input.State.Running.Assignments.Find(instance) is not { } held)
        {
            return Fail($"there is no {instance}; 'pryvd component list' shows what there is");
        }

        var isReplaced = input.StandbyOf(held) is { IsWhole: true } copy && copy.Lineage != held.History.Lineage;
        if (isReplaced && job[ByItself].Length > 0)
        {
            return Fail($"the standby of {instance} is from before its data was replaced");
        }

        job = job.With(Lineage, held.History.Lineage.ToString(CultureInfo.InvariantCulture)).With(Replaced, isReplaced ? "yes" : "");
        return (Problem(input.State, held, input.StandbyOf(held)) ?? RunProblem(job, input.State, held)) is { } problem ? Fail(problem)
            : StepResult.Done() with { Job = job.With(Job.From, input.State.Nodes.Find(held.Node)?.Name ?? held.Node.Value).With(To, input.State.Nodes.Find(held.Standby!.Value)!.Name).With(Lost, HasLost(input.State, held) ? "yes" : "") };
    }

    private static StepResult Take(Job job, StepInput input)
    {
        if (input.State.Running.Assignments.Find(MoveJob.InstanceOf(job)) is not { } held || input.State.Nodes.FindLiving(job[To]) is not { } keeper || held.Standby != keeper.Id)
        {
            return StepResult.TakeBack($"the instance no longer exists, or {job[To]} no longer has its standby");
        }

        if (input.IsBeingRemoved(held))
        {
            return StepResult.TakeBack($"{held.Instance} is being removed");
        }

        if (keeper.State == NodeState.Dead)
        {
            return StepResult.TakeBack($"node {keeper.Name}, which keeps the standby of {held.Instance}, is dead");
        }

        if (held.History.Lineage != Number(job[Lineage]))
        {
            return StepResult.TakeBack($"the data of {held.Instance} was replaced after this failover began");
        }

        if (held.Wanted || job[Lost].Length == 0)
        {
            if (IsThere(input.State, held))
            {
                return StepResult.TakeBack($"node {job[Job.From]} answers again, and {held.Instance} continues there with all its data");
            }

            if (RunProblem(job, input.State, held) is { } problem)
            {
                return StepResult.TakeBack(problem);
            }
        }

        if (held.Wanted)
        {
            return StepResult.Wait($"stopping {held.Instance} on {job[Job.From]}") with
            {
                Job = job.With(ShutdownMs, $"{CleanShutdown.StoppedAtMs(input.State, held)}"),
                Instances = [input.Wish(held, JobDecision.Stop, $"job {job.Id} fails it over to its standby on node {keeper.Name}")],
            };
        }

        if (!input.HasEnded(held) && !input.HasStopped(held))
        {
            return StepResult.Wait($"waiting until {held.Instance} is certain to have stopped on {job[Job.From]}");
        }

        if (job.Work is not { } work)
        {
            return StepResult.Wait($"waiting for {keeper.Name}") with { Job = job with { Work = new JobWork { Node = keeper.Id, Action = JobWork.Take } } };
        }

        return input.ResultOf(work) switch
        {
            { State: WorkState.Done } taken => Give(job, input, held, keeper, taken.Detail),
            { State: WorkState.Failed or WorkState.Lost } failed => StepResult.TakeBack($"the standby on {keeper.Name} cannot be used: {failed.Detail}"),
            _ => StepResult.Wait($"waiting for {keeper.Name}{(input.Hears(keeper.Id) ? "" : ", which does not answer")}"),
        };
    }

    /// <param name="moment">The snapshot time of the data, as reported by the standby node.</param>
    private static StepResult Give(Job job, StepInput input, Assignment held, Node keeper, string moment)
    {
        var destination = input.DestinationOf(held, keeper.Id);
        if (destination.Node is null)
        {
            return StepResult.Wait(destination.Problem);
        }

        var next = (job with { Work = null }).With(FailedOver, $"{held.Instance}").With(Moment, moment).With(AgeMs, $"{Math.Max(0, input.NowMs - Number(moment))}");
        return StepResult.Done($"starting {held.Instance} on {keeper.Name} {DataOf(next)}") with
        {
            Job = next,
            Instances = [input.Wish(held, JobDecision.Move, $"went on with its standby by job {job.Id}, {DataOf(next)}. {LostWrites(next)}") with
            {
                Node = keeper.Id,
                Ports = destination.Ports,
                NodeChanged = keeper.Changed,
                CopyMomentMs = held.Rollback.Copy is null ? 0 : Number(moment),
            }],
        };
    }

    private static StepResult Start(Job job, StepInput input)
    {
        var instance = MoveJob.InstanceOf(job);
        if (input.State.Running.Assignments.Find(instance) is not { } held || held.HomeJob != job.Id)
        {
            return new StepResult(StepTurn.End, $"{instance} was assigned to {job[To]}, but has been changed since");
        }

        if (input.State.Running.IsServing(held) && FrozenUsers.Thaw(job, input, held, MomentOf(job)) is { } thawing)
        {
            return thawing;
        }

        var status = input.State.Running.StatusOf(held);
        var former = $"{LostWrites(job)}. What {job[Job.From]} had is put aside there when it comes back, in homes/{instance}.moved-{job.Id}";
        if (!held.Wanted)
        {
            return StepResult.Done($"{instance} is on {job[To]} {DataOf(job)}, and is stopped. {former}");
        }

        if (input.State.Running.IsServing(held) || RunOnce.IsDone(held, status))
        {
            return StepResult.Done($"{instance} runs on {job[To]} {DataOf(job)}. {former}");
        }

        return status?.State is InstanceState.CrashLoop or InstanceState.DataLost || input.Waited > StartPatience
            ? Fail($"{instance} is on {job[To]} {DataOf(job)}, but is not healthy there: {status?.Detail ?? "its node has reported nothing"}. {former}")
            : StepResult.Wait(job.Message);
    }

    /// <summary>Returns null unless the job is a failover that has happened and may have lost writes.</summary>
    public static (InstanceId Instance, string Text)? DescribeLoss(Job job)
    {
        var (snapshotMs, shutdownMs) = (Number(job[Moment]), Number(job[ShutdownMs]));
        if (job.Kind != Name || !InstanceId.TryParse(job[FailedOver], out var instance) || (shutdownMs > 0 && snapshotMs >= shutdownMs))
        {
            return null;
        }

        return (instance, $"{instance} failed over from {job[Job.From]} to {job[To]}. {LostWrites(job)}");
    }

    private static string DataOf(Job job) => string.Create(
        CultureInfo.InvariantCulture, $"with its data of {DateTimeOffset.FromUnixTimeMilliseconds(Number(job[Moment])):yyyy-MM-dd HH:mm:ss} UTC, {Age.Of(Number(job[AgeMs]))} old")
        + (job[Replaced].Length > 0 ? ", from before its data was replaced" : "");

    private static long Number(string text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>The interval ends at the shutdown. After a failure only its upper bound is known, the time of the failover.</summary>
    private static string LostWrites(Job job)
    {
        var (fromMs, shutdownMs) = (Number(job[Moment]), Number(job[ShutdownMs]));
        if (shutdownMs > 0 && fromMs >= shutdownMs)
        {
            return "No write is lost";
        }

        var toMs = shutdownMs > 0 ? shutdownMs : fromMs + Number(job[AgeMs]);
        return $"Writes between {ClusterTimeText.Format(fromMs)} and {ClusterTimeText.Format(toMs)} are lost";
    }

    private static StepResult Fail(string message) => new(StepTurn.Fail, message);
}
