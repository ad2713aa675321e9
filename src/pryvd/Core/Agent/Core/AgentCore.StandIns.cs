using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Agent.Core;

/// <summary>
/// Updates processes without downtime. First the release steps run, such as migrations. Then second processes of the new version
/// (stand-ins) start, and the old processes stop once all stand-ins are healthy. The stand-in of a container then becomes the
/// regular process (<see cref="PermanentStandIns"/>). Any other stand-in stops when its regular process serves again. Decisions
/// are based on the running processes, so a restarted daemon continues where it left off.
/// </summary>
public sealed partial class AgentCore
{
    /// <summary>
    /// Returns one process for each of the instance's programs. Excludes the 'release' hook and the temporary processes that
    /// serve requests during an update.
    /// </summary>
    private IEnumerable<InstanceRuntime> MainProcesses(InstanceRuntime runtime) =>
        runtime.Assignment is { Parent: null } assignment ? [RuntimeOf(assignment.Owner)] : Parts(runtime);

    private InstanceRuntime? StandInOf(InstanceRuntime owner) =>
        owner.Assignment is { Spec.StartsFirst: true, IsAuxiliary: false }
        && _instances.GetValueOrDefault(StandIns.IdOf(owner.Instance)) is { Assignment.IsStandIn: true } standIn
            ? standIn
            : null;

    /// <summary>Whether a process runs an older version and must keep running until its replacement has started.</summary>
    private static bool AwaitsHandover(Assignment assignment, DriverInstance run) =>
        assignment.Spec.StartsFirst && run.SpecVersion != assignment.RunVersion;

    /// <summary>Whether a process must be replaced and has not been asked to stop yet.</summary>
    private static bool IsToBeReplaced(InstanceRuntime runtime) =>
        runtime is { Assignment.Wanted: true, Current: { } run }
        && runtime.BelongsToAssignment(run)
        && !runtime.IsUpToDate(run)
        && !runtime.StopRequested.Contains(run.Run);

    private static bool RunsOtherVersion(InstanceRuntime runtime) =>
        IsToBeReplaced(runtime) && runtime.Current!.SpecVersion != runtime.Assignment!.RunVersion;

    private static bool IsProven(InstanceRuntime standIn) =>
        standIn.Current is { } run && standIn.StandIn.ProvenRun == run.Run && !standIn.StopRequested.Contains(run.Run);

    private static bool IsReadyToTakeOver(InstanceRuntime standIn) =>
        IsProven(standIn) && !IsOutdated(standIn) && standIn.StandIn.Failure is null;

    /// <summary>
    /// Whether a process must keep running until its temporary replacement receives the requests. A process that serves no
    /// requests can stop at once.
    /// </summary>
    private bool NeedsStandIn(InstanceRuntime owner) =>
        IsToBeReplaced(owner)
        && StandInOf(owner) is { } standIn
        && (owner.Serves || owner.AdoptedRun == owner.Current!.Run || !standIn.IsIdle)
        && FindStandInObstacle(owner, standIn) is null;

    private string? FindStandInObstacle(InstanceRuntime owner, InstanceRuntime standIn)
    {
        if (standIn.StandIn.Failure is { ReasonCode: StatusReason.PortTaken } taken)
        {
            return taken.Reason;
        }

        if (VersionAt(owner).HasVolumes && !StandIns.WritesData(owner.Assignment!.Spec))
        {
            return "the image declares a volume, and the old and the new container would both write to it";
        }

        if (owner.Current is { Slot: ContainerSlot.Alternate } && !PermanentStandIns.MayAlternate(owner.Assignment!))
        {
            return "its network settings change";
        }

        return CanOverlap(owner) && !NeedsChangedPart(owner, acceptsStandIns: true) && !LosesServer(owner)
            ? null
            : "the services that it depends on are being replaced too";
    }

    /// <summary>Whether processes of the new version can be started while the previous version is still running.</summary>
    private bool CanOverlap(InstanceRuntime runtime) =>
        !(runtime.Assignment!.Previous is { HasOtherParts: true } && MainProcesses(runtime).Any(RunsOtherVersion))
        && !UnfinishedSteps(runtime).Any(step => NeedsChangedPart(step, acceptsStandIns: false));

    /// <summary>
    /// Whether a program depends on another program of its instance, such as a database, that must be updated first.
    /// </summary>
    private bool NeedsChangedPart(InstanceRuntime part, bool acceptsStandIns) =>
        part.Assignment!.Spec.After.Keys.Select(name => RuntimeOf(part.Instance with { Part = name }))
            .Concat(OwnerOfNetwork(part) is { } owner ? [owner] : [])
            .Where(needed => !IsStep(needed) && !LocalDiff.IsDone(needed) && needed.Assignment is not { IsStoppedPart: true })
            .Where(needed => !acceptsStandIns || StandInOf(needed) is null)
            .Any(needed => (needed.Current ?? needed.LastEnd) is not { } run || !needed.IsUpToDate(run));

    /// <summary>
    /// Whether the old version keeps running while the new version runs its migrations and starts its temporary processes.
    /// </summary>
    private bool IsOverlapping(InstanceRuntime runtime) =>
        MainProcesses(runtime).Any(other => (RunsOtherVersion(other) && !IsStep(other)) || NeedsStandIn(other))
        && CanOverlap(runtime);

    /// <summary>
    /// Returns the status to report while an update waits for a release step, such as a migration, or for a temporary process of
    /// the new version. Returns null if the update is not waiting.
    /// </summary>
    private VersionInstallState? PendingOverlap(InstanceRuntime runtime)
    {
        var assignment = runtime.Assignment!;
        var isCurrent = runtime.Current is not null ? !IsOutdated(runtime) : IsResuming(runtime);
        if (isCurrent || assignment.IsRelease || IsStep(runtime) || !IsOverlapping(runtime))
        {
            return null;
        }

        return PendingSteps(runtime) ?? (assignment.IsStandIn ? null : PendingStandIns(runtime));
    }

    private VersionInstallState? PendingStandIns(InstanceRuntime runtime)
    {
        var pending = MainProcesses(runtime)
            .Where(NeedsStandIn)
            .Select(owner => StandInOf(owner)!)
            .Where(standIn => !IsReadyToTakeOver(standIn))
            .ToList();
        if (pending.Find(standIn => standIn.StandIn.Failure is not null) is { } failed)
        {
            return FailedBecauseOf(failed, $"{DescribeStandIn(failed)} failed: {failed.StandIn.Failure!.Reason}");
        }

        return pending is [var first, ..] ? Overlapping($"{DescribeStandIn(first)} {DescribeProgress(first)}") : null;
    }

    private static string DescribeStandIn(InstanceRuntime standIn) =>
        standIn.Assignment!.Owner.Part is { Length: > 0 } part ? $"the stand-in of {part}" : "its stand-in";

    private static string DescribeProgress(InstanceRuntime standIn) =>
        standIn switch
        {
            { StandIn.HealthySince: not null } => "is healthy, and replaces the old version if it stays healthy",
            { Status.State: InstanceState.Healthy } => "does not listen on its port yet",
            { Status.Detail: { Length: > 0 } detail } => $"is starting: {detail}",
            _ => "is starting",
        };

    private static VersionInstallState Overlapping(string reason) => new(VersionStage.Overlapping, reason, 0, null);

    private static VersionInstallState FailedBecauseOf(InstanceRuntime failed, string reason) =>
        new(VersionStage.Failed, $"{reason}; '{Suggestion.Logs.For(failed.Instance)}' has its output", 1, null);

    /// <summary>
    /// Returns the next action for a temporary process that serves requests during an update. Returns null if the rules for
    /// regular processes apply.
    /// </summary>
    private LocalStep? StepOfStandIn(InstanceRuntime standIn)
    {
        if (standIn is not { Assignment: { IsStandIn: true, Wanted: true } assignment, Starting: null, Alive.Count: <= 1 })
        {
            return null;
        }

        var owner = RuntimeOf(assignment.Owner);
        if (standIn.Current is not { } run)
        {
            return standIn.StandIn.Failure is null && NeedsStandIn(owner)
                ? WaitForForwarding(owner) ?? NoteFailure(standIn, RegularStep(standIn))
                : LocalStep.Status(InstanceState.Stopped, "");
        }

        if (standIn.StopRequested.Contains(run.Run) || !standIn.BelongsToAssignment(run))
        {
            return null;
        }

        // The temporary process that serves requests during an update keeps running until the regular process can take over. This
        // holds even if the temporary process runs an outdated version.
        if (standIn.IsUpToDate(run) && standIn.StandIn.Failure is null && (NeedsStandIn(owner) || !OwnerServes(owner)))
        {
            var running = RequireReachable(standIn, LocalDiff.Running(standIn, run, _nowMs));
            return NoteFailure(standIn, WithoutEarlyFailure(standIn, running));
        }

        return !standIn.IsUpToDate(run) && IsProven(standIn) && !OwnerServes(owner)
            ? LocalDiff.Running(standIn, run, _nowMs)
            : LocalStep.Status(InstanceState.Starting, LocalDiff.PreviousRunStopping) with
            {
                Action = LocalAction.Stop,
                Run = run.Run,
            };
    }

    /// <summary>
    /// Records that the temporary process that runs the new version during an update has failed. One crash is not yet a failure,
    /// because a new version is allowed to crash once.
    /// </summary>
    private LocalStep NoteFailure(InstanceRuntime standIn, LocalStep step)
    {
        var failure = step.State is InstanceState.CrashLoop or InstanceState.Unhealthy
            ? new FailedAttempt(step.Detail, 1, 0)
            : standIn.StartFailure;
        if (failure is null || IsEngineLate(standIn) || (standIn.Current is not null && step.State == InstanceState.Starting))
        {
            return step;
        }

        Change(standIn.Instance, runtime => runtime with { StandIn = runtime.StandIn.Failed(failure) });
        _hasPartChanged = true;
        return step.Action == LocalAction.Stop ? step : step.With(LocalAction.None);
    }

    /// <summary>
    /// During an update, starts sending requests to the temporary process that runs the new version. The process must first be
    /// healthy and listening for the time that the update policy requires. A version that exits soon after starting therefore
    /// gets no requests.
    /// </summary>
    private void ProveStandIn(InstanceRuntime standIn)
    {
        if (standIn.Assignment is not { IsStandIn: true } assignment)
        {
            return;
        }

        _instances[standIn.Instance] = standIn = standIn with { Folder = _sharedFolder };
        if (standIn.Current is { } adopted && standIn.AdoptedRun == adopted.Run && IsRoutedTo(standIn))
        {
            _instances[standIn.Instance] = standIn with { StandIn = standIn.StandIn.Adopted(adopted.Run) };
            return;
        }

        if (standIn is not { Current: { } run, Status.State: InstanceState.Healthy } || !IsListening(standIn))
        {
            Change(standIn.Instance, runtime => runtime with { StandIn = runtime.StandIn.NotHealthy() });
            return;
        }

        var requiredMs = (assignment.Parent ?? assignment).Spec.EffectiveUpdatePolicy.HealthyForMs;
        var (previous, next) = (standIn.StandIn, standIn.StandIn.Healthy(run.Run, _nowMs, requiredMs));
        _hasPartChanged |= next.ProvenRun != previous.ProvenRun || previous.HealthySince is null;
        _instances[standIn.Instance] = standIn with { StandIn = next };
        Wake(next.ProvenRun == run.Run ? long.MaxValue : next.HealthySince!.Value.SinceMs + requiredMs);
    }

    /// <summary>
    /// Whether one of an instance's programs must keep running its old version for now. Another of the programs may need it to
    /// finish open requests.
    /// </summary>
    private bool WaitsForHandover(InstanceRuntime runtime) =>
        _stopsAtMs is null
        && runtime.Assignment is { IsAuxiliary: false }
        && IsToBeReplaced(runtime)
        && !IsStep(runtime)
        && !NeedsStandIn(runtime)
        && Parts(runtime).Any(other => NeedsStandIn(other) && IsReadyToTakeOver(StandInOf(other)!));

    /// <summary>
    /// Returns the log text that explains why a process must stop before its replacement starts, contrary to the update policy.
    /// </summary>
    private string DescribeMissingStandIn(InstanceRuntime owner) =>
        StandInOf(owner) is { } standIn && FindStandInObstacle(owner, standIn) is { } obstacle
            ? $", without a stand-in: {obstacle}"
            : "";

    /// <summary>Delays a stand-in until it is known whether it can stay, for example after a daemon restart.</summary>
    private LocalStep? WaitForForwarding(InstanceRuntime owner) =>
        PermanentStandIns.MayAlternate(owner.Assignment!)
        && _forwarding.AnswerDeadlineFor(owner.Instance) is { } endMs
        && _nowMs < endMs
            ? LocalStep.Status(InstanceState.Starting, "", endMs)
            : null;

    private ContainerSlot FreeSlotOf(InstanceRuntime owner) =>
        PermanentStandIns.FreeSlot(owner, _forwarding.IsSupportedFor(owner.Instance));

    /// <summary>Starts a stand-in exactly as its owner would start, but in the free slot.</summary>
    private void StartPermanentStandIn(InstanceRuntime standIn, long run)
    {
        var owner = RuntimeOf(standIn.Assignment!.Owner);
        var slot = FreeSlotOf(owner);
        var request = StartRequestBuilder.Create(
            PermanentStandIns.InSlot(owner.Assignment!, slot),
            _self,
            _assignments.Epoch,
            owner.Configuration!,
            run,
            LeaseEndOf(standIn, standIn.Assignment)
        );
        var container = request.Container! with { Slot = slot, OverlapLogFolder = _self.Paths.LogsOf(standIn.Instance) };
        Persist(PermanentStandIns.WithRun(standIn with { NotifiedHashes = StartHashesOf(owner) }, run));
        _effects.Add(
            new AgentEffect.Start(request with { Container = container })
            {
                PostStart = owner.Assignment!.Spec.PostStart.Count > 0 ? owner.Assignment : null,
            }
        );
    }

    /// <summary>
    /// Makes a stand-in the regular container once the old one has exited. If the old one has crashed, the stand-in need not be
    /// proven, because the same version would start in its place.
    /// </summary>
    private void PromoteStandIn(InstanceRuntime standIn)
    {
        if (
            standIn is not { Assignment: { Wanted: true } assignment, Alive: [var run], Starting: null, StandIn.Failure: null }
            || standIn.StopRequested.Contains(run.Run)
            || !(IsProven(standIn) || standIn.IsUpToDate(run))
            || RuntimeOf(assignment.Owner) is not { IsIdle: true, Assignment: not null } owner
        )
        {
            return;
        }

        var promoted = PermanentStandIns.Promote(owner, standIn);
        Persist(promoted.Owner);
        Persist(promoted.StandIn);
        Log(false, $"{owner.Instance}: process #{run.Run} has replaced the previous process.");
        if (promoted.Owner.IsUpToDate(run))
        {
            _effects.Add(new AgentEffect.Promoted(owner.Assignment));
        }
    }

    private void Persist(InstanceRuntime runtime)
    {
        _instances[runtime.Instance] = runtime;
        SetNotifiedHashes(runtime.Instance, runtime.NotifiedHashes);
    }

    private InstanceId HolderOf(DriverInstance run) => HolderOf(run.Instance, run.Run);

    /// <summary>Returns the id under which a run is tracked here, given the id under which the driver knows it.</summary>
    private InstanceId HolderOf(InstanceId instance, long run) =>
        _instances.GetValueOrDefault(StandIns.IdOf(instance)) is { } standIn && standIn.PermanentRuns.Contains(run)
            ? standIn.Instance
            : instance;

    private AgentEvent WithHolder(AgentEvent agentEvent) =>
        agentEvent switch
        {
            AgentEvent.StartFailed item => item with { Instance = HolderOf(item.Instance, item.Run) },
            AgentEvent.HealthChanged item => item with { Instance = HolderOf(item.Instance, item.Run) },
            AgentEvent.CheckFailing item => item with { Instance = HolderOf(item.Instance, item.Run) },
            AgentEvent.SocketsRead item => item with { Instance = HolderOf(item.Instance, item.Run) },
            _ => agentEvent,
        };
}
