using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// Hands a project to its standby and its followers, checks that it serves there, and hands it back. The drill locks no instance:
/// <see cref="DrillHandovers"/> does the work with ordinary jobs, and a real failure can preempt those.
/// </summary>
internal static class DrillJob
{
    private const string HandOverStep = "hand-over";
    private const string HandBackStep = "hand-back";
    private const int MaxUrls = 8;

    /// <summary>Leaves room in the job's message for the place of the project.</summary>
    private const int MaxErrorLength = 300;

    private static readonly JobField<string> Error = JobField.Text("error");
    private static readonly JobField<long?> DownSinceMs = JobField.OptionalInteger("down_since_ms");
    private static readonly JobField<long> DowntimeMs = JobField.Integer("downtime_ms");
    private static readonly JobField<long> ReturnDowntimeMs = JobField.Integer("return_downtime_ms");

    /// <summary>How long the drill waits while none of its jobs runs.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan VisitTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan ProtectionTimeout = TimeSpan.FromMinutes(2);

    public static readonly JobKind Kind = new(
        Drills.Kind,
        [
            new("check", Check, HandBackAfterCancel),
            new("visit", VisitBefore),
            new(HandOverStep, HandOver),
            new("visit-standby", (job, input) => VisitAndRecord(job, input, "on the standby")),
            new(HandBackStep, HandBack),
            new("visit-home", (job, input) => VisitAndRecord(job, input, "after the return")),
            new("protect", AwaitProtection),
        ]
    );

    /// <param name="name">The project, or one of its services or instances.</param>
    public static Job Create(string project, string name) =>
        new Job
        {
            Kind = Drills.Kind,
            Subjects = [Drills.SubjectOf(project)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }.With(DrillPlan.Name, name);

    public static bool IsHandingOver(Job drill) => drill is { State: JobState.Running, Step: HandOverStep };

    public static bool IsHandingBack(Job drill) =>
        drill.Get(Drills.HasBegun) && drill is { State: JobState.Cancelling } or { State: JobState.Running, Step: HandBackStep };

    private static StepResult Check(Job job, StepInput input)
    {
        var (planned, refusal) = DrillPlan.Create(job, input);
        return planned is null ? Refuse(refusal) : StepResult.Done() with { Job = planned };
    }

    /// <summary>A URL that fails now would later be blamed on the standby.</summary>
    private static StepResult VisitBefore(Job job, StepInput input) =>
        Visit(job, input) switch
        {
            { Outcome: StepOutcome.Halt } failed => Refuse(failed.Message),
            { Outcome: StepOutcome.Done } done => done with { Job = (done.Job ?? job).With(Drills.HasBegun, true) },
            var waiting => waiting,
        };

    private static StepResult HandOver(Job job, StepInput input)
    {
        var result = Follow(job, input, DrillHandovers.Over(input.State, job), DowntimeMs);
        return result.Outcome == StepOutcome.Fail
            ? StepResult.Done() with
            {
                Job = WithError(result.Job ?? job, result.Message),
                NextStep = HandBackStep,
            }
            : result;
    }

    private static StepResult HandBack(Job job, StepInput input)
    {
        var result = Follow(job, input, DrillHandovers.Back(input.State, job, input.NowMs), ReturnDowntimeMs);
        if (result.Outcome != StepOutcome.Fail)
        {
            return result;
        }

        var places = Places(job, leg => NodeOf(input.State, leg));
        var earlier = job.Get(Error).Length > 0 ? $" Before that, {job.Get(Error)}" : "";
        return result with
        {
            Message = $"the drill left {places}. Handing back failed: {Sentence.WithPeriod(result.Message)}{earlier}",
        };
    }

    private static StepResult HandBackAfterCancel(Job job, StepInput input)
    {
        if (!job.Get(Drills.HasBegun))
        {
            return StepResult.Done("nothing was moved");
        }

        var result = HandBack(job, input);
        return result.Outcome == StepOutcome.Done
            ? result with
            {
                Message = $"the drill left {Places(job, leg => leg.Home)}",
            }
            : result;
    }

    /// <summary>Waits until the handovers are complete and all instances serve, and measures the downtime meanwhile.</summary>
    private static StepResult Follow(Job job, StepInput input, HandoverState handover, JobField<long> downtime)
    {
        var down = AssignmentsOf(input.State, job).FirstOrDefault(assignment => !input.State.Running.IsServing(assignment));
        var measured = (down, job.Get(DownSinceMs)) switch
        {
            (not null, null) => job.With(DownSinceMs, input.NowMs),
            (null, { } since) => job.With(DownSinceMs, null).With(downtime, job.Get(downtime) + input.NowMs - since),
            _ => null,
        };
        var wait = handover switch
        {
            { Running: { } running } =>
                $"job {running.Id} ({running.Kind} of {input.State.NameOf(MoveJob.InstanceOf(running).First)}){Detail(running)}",
            { Wait.Length: > 0 } => handover.Wait,
            _ when down is not null => $"waiting until {input.State.NameOf(down.Instance.First)} is healthy",
            _ => null,
        };
        var result = wait switch
        {
            _ when handover.Error.Length > 0 => new StepResult(StepOutcome.Fail, handover.Error),
            null => StepResult.Done(),
            _ when handover.Running is null && wait == job.Message && input.Waited > IdleTimeout => new StepResult(
                StepOutcome.Fail,
                $"{JobMessages.Time(IdleTimeout)} passed while {wait}"
            ),
            _ => StepResult.Wait(wait),
        };
        return result with { Job = measured };

        static string Detail(Job running) => running.Message.Length > 0 ? $": {running.Message}" : "";
    }

    private static StepResult VisitAndRecord(Job job, StepInput input, string when)
    {
        var result = Visit(job, input);
        return result.Outcome == StepOutcome.Halt
            ? StepResult.Done() with
            {
                Job = WithError(job, $"{when}, {result.Message}") with { Work = null },
            }
            : result;
    }

    /// <summary>Lets a node request the project's URLs from its proxy. Halts if one of them fails.</summary>
    private static StepResult Visit(Job job, StepInput input)
    {
        var running = input.State.Running;
        var urls = (running.Components.GetValueOrDefault(Drills.ProjectOf(job))?.Spec.WithAllParts().Routes ?? [])
            .Where(route => route is { IsPrivate: false, Redirect: "" } && !HostPattern.IsPattern(route.Host))
            .Select(route => $"https://{route.Host}{route.Path}")
            .Take(MaxUrls)
            .ToList();
        var proxy = running
            .Assignments.ForComponent(ServingNodes.Proxy)
            .FirstOrDefault(item => running.IsServing(item) && input.IsResponsive(item.Node));
        if (job.Work is null && (urls.Count == 0 || proxy is null))
        {
            return StepResult.Done();
        }

        var work = job.Work
            ?? new JobWork
            {
                Node = proxy!.Node,
                Action = JobWork.Visit,
                Arguments = new() { Urls = [.. urls] },
            };
        return WorkStep.Do(job, input, work, "the request through the proxy", VisitTimeout);
    }

    private static StepResult AwaitProtection(Job job, StepInput input)
    {
        var gap = AssignmentsOf(input.State, job)
            .Select(assignment => DrillPlan.FindProtectionGap(assignment, input))
            .FirstOrDefault(text => text is not null);
        if (gap is not null && input.Waited < ProtectionTimeout)
        {
            return StepResult.Wait(gap);
        }

        var name = job.Get(DrillPlan.Name);
        var back = $"It is back on {Nodes(job, leg => leg.Home)}{(gap is null ? "" : $", but {gap} yet")}.";
        if (job.Get(Error).Length > 0)
        {
            var downtime = Seconds(job.Get(DowntimeMs) + job.Get(ReturnDowntimeMs));
            return new StepResult(
                StepOutcome.Fail,
                $"{Sentence.WithPeriod(job.Get(Error))} {name} was down for at least {downtime}. {back}"
            );
        }

        return StepResult.Done(
            $"{name} served from {Nodes(job, leg => leg.Standby)}. {back} The downtime was {Seconds(job.Get(DowntimeMs))}, and "
                + $"{Seconds(job.Get(ReturnDowntimeMs))} for the return. A real failure adds at least "
                + $"{Seconds(input.State.Settings.DeadTimeoutMs)}, until the machine counts as dead."
        );
    }

    private static Job WithError(Job job, string error) =>
        job.Get(Error).Length > 0 ? job : job.With(Error, Clip.AtWord(error, MaxErrorLength));

    private static StepResult Refuse(string reason) => new(StepOutcome.Fail, $"nothing was moved, because {reason}");

    private static IEnumerable<Assignment> AssignmentsOf(ClusterState state, Job job) =>
        DrillPlan.LegsOf(job).Select(leg => state.Running.Assignments.ServingOf(leg.Instance)).OfType<Assignment>();

    private static string NodeOf(ClusterState state, DrillLeg leg) =>
        state.Running.Assignments.ServingOf(leg.Instance) is { } assignment
            ? state.Nodes.Find(assignment.Node)?.Name ?? assignment.Node.Value
            : "no node";

    private static string Places(Job job, Func<DrillLeg, string> nodeOf) =>
        JobMessages.Names([.. DrillPlan.LegsOf(job).Select(leg => $"{leg.Instance} on {nodeOf(leg)}")]);

    private static string Nodes(Job job, Func<DrillLeg, string> nodeOf) =>
        DrillPlan.LegsOf(job).Select(nodeOf).Distinct().ToList() is [var only]
            ? only
            : JobMessages.Names([.. DrillPlan.LegsOf(job).Select(leg => $"{nodeOf(leg)} ({leg.Instance})")]);

    private static string Seconds(long ms) => JobMessages.Time(TimeSpan.FromSeconds(Math.Round(ms / 1_000.0, 1)));
}
