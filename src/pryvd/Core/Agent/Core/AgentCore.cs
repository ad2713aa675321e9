using System.Globalization;
using Pryv.Consensus;
using Pryvd.Agent.Drivers;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Decides what this node does with its instances. It is a single-threaded state machine without I/O or a clock: it receives
/// events and returns actions to carry out. The leader chooses which instances run here. This class decides only when to restart
/// one, and when to delay a start because the instance may still run on another node.
/// </summary>
public sealed partial class AgentCore
{
    private const int ListRetryMs = 500;

    /// <summary>Interval at which the driver is polled for its processes, in case an event was lost.</summary>
    private const int ListIntervalMs = 10_000;

    /// <summary>
    /// How long the result of checking an instance's folder stays valid. A later start checks the folder again, because the
    /// folder may have been removed in the meantime.
    /// </summary>
    private const int FolderCheckValidMs = 1_000;

    private AgentSelf _self;
    private readonly SortedDictionary<InstanceId, InstanceRuntime> _instances = [];
    private readonly Dictionary<VersionKey, VersionInstallState> _versions = [];
    private readonly List<AgentEffect> _effects = [];
    private readonly ForwardingProgress _forwarding = new();
    private readonly LeaseUpdates _leases;
    private AgentMemory _memory;
    private AgentMemory _persistedMemory;
    private NodeAssignments _pending = NodeAssignments.None;
    private NodeAssignments _assignments = NodeAssignments.None;
    private (Epoch Epoch, LogIndex Applied)? _confirmed;
    private ReportSchedule _reporting = ReportSchedule.New;
    private NodeMeasure _measure = NodeMeasure.Unknown;
    private string _rejection = "";
    private IReadOnlyList<object> _neededVersions = [];
    private long _nextRun;
    private bool _isListed;
    private bool _isListing;
    private long _listAtMs;
    private long _nowMs;

    public AgentCore(AgentSelf self, AgentMemory memory)
    {
        (_self, _memory, _persistedMemory, _nextRun) = (self, memory, memory, memory.RunsBelow);
        _leases = new LeaseUpdates(_effects.Add);
        foreach (var (instance, accepted) in memory.Accepted)
        {
            _instances[instance] = new InstanceRuntime(instance) { PermanentRuns = PermanentStandIns.RunsIn(accepted) };
        }
    }

    /// <summary>Deadline for the next <see cref="AgentEvent.Tick"/>, on CLOCK_BOOTTIME.</summary>
    public long NextWakeBootMs { get; private set; }

    /// <summary>The runtime state of each instance, for monitoring and tests.</summary>
    public IReadOnlyCollection<InstanceRuntime> Instances => _instances.Values;

    public FailedProcesses Failed { get; } = new();

    /// <summary>Raft log index of the cluster state from which the current assignments were read.</summary>
    public LogIndex AcceptedIndex => _assignments.Applied;

    /// <summary>Handles one event and returns the resulting effects.</summary>
    /// <param name="nowBootMs">The current time on CLOCK_BOOTTIME, which never goes back.</param>
    public IReadOnlyList<AgentEffect> Step(AgentEvent agentEvent, long nowBootMs) => Step([agentEvent], nowBootMs);

    /// <summary>
    /// Handles a batch of events in order and then reconciles once. Batching matters because each reconciliation visits all
    /// instances and flushes the agent's state to disk.
    /// </summary>
    /// <param name="nowBootMs">The current time on CLOCK_BOOTTIME, which never goes back.</param>
    public IReadOnlyList<AgentEffect> Step(IReadOnlyList<AgentEvent> events, long nowBootMs)
    {
        _nowMs = Math.Max(_nowMs, nowBootMs);
        _effects.Clear();
        foreach (var agentEvent in events)
        {
            Handle(WithHolder(agentEvent));
        }

        NextWakeBootMs = long.MaxValue;
        _awaitsRouting = false;
        ListRunsIfDue();
        if (_isListed)
        {
            AcceptAssignments();
            AwaitEndOfPromises();
            Reconcile();
            KeepVersions();
            Failed.Retain(_instances.Keys);
        }
        else
        {
            // Renew leases even before the driver has listed its processes. The listing waits for all pending starts, and leases
            // could expire meanwhile.
            _instances.Values.ToList().ForEach(RenewLease);
        }

        SyncPromises();
        Report();
        UpdateShutdownState();
        return CollectEffects();
    }

    private void Handle(AgentEvent agentEvent)
    {
        switch (agentEvent)
        {
            case AgentEvent.AssignmentsChanged update:
                _pending = update.Assignments;
                break;
            case AgentEvent.RunsListed listed:
                OnListed([.. listed.Runs.Select(Redact)]);
                break;
            case AgentEvent.DriverFailed failed:
                OnDriverFailed(failed.Reason);
                break;
            case AgentEvent.PromisesSet set:
                OnPromisesSet(set);
                break;
            case AgentEvent.RunEnded ended:
                OnEnded(Redact(ended.Run));
                break;
            case AgentEvent.RunChanged changed:
                OnChanged(Redact(changed.Run));
                break;
            case AgentEvent.Started started:
                OnStarted(Redact(started.Run));
                break;
            case AgentEvent.StartFailed failed:
                OnStartFailed(failed with { Reason = Redact(failed.Instance, failed.Reason) });
                break;
            case AgentEvent.VersionStaged staged:
                UpdateVersion(staged.Key, v => v.IsInProgress ? v with { Stage = staged.Stage } : v);
                break;
            case AgentEvent.VersionInstalled made:
                UpdateVersion(made.Key, _ =>
                    VersionInstallState.Unknown with
                    {
                        Stage = VersionStage.Ready,
                        HasVolumes = made.HasVolumes,
                    }
                );
                break;
            case AgentEvent.ReleaseSkipped skipped:
                Change(skipped.Instance, f => f with { Starting = null, SkippedRelease = (skipped.Version, skipped.Restart) });
                break;
            case AgentEvent.TaskSkipped skipped:
                OnTaskSkipped(skipped.Task);
                break;
            case AgentEvent.Converting progress:
                OnConverting(progress);
                break;
            case AgentEvent.Converted converted:
                OnConverted(converted);
                break;
            case AgentEvent.SocketsRead read:
                OnSocketsRead(read);
                break;
            case AgentEvent.ActivityMeasured measured:
                OnActivityMeasured(measured);
                break;
            case AgentEvent.DataInspected inspected:
                OnDataInspected(inspected);
                break;
            case AgentEvent.RestorePointTaken taken:
                OnRestorePointTaken(taken);
                break;
            case AgentEvent.VersionFailed failed:
                UpdateVersion(failed.Key, v => v.Failed(failed.Reason, failed.IsPermanent, _nowMs));
                break;
            case AgentEvent.FolderCreated made:
                OnFolderCreated(made);
                break;
            case AgentEvent.FolderFailed failed:
                OnFolderFailed(failed);
                break;
            case AgentEvent.FolderChanged changed:
                Change(changed.Instance, f => f with { Folder = f.Folder with { RecheckAtMs = 0 } });
                break;
            case AgentEvent.Configured configured:
                OnConfigured(configured);
                break;
            case AgentEvent.Forwarded forwarded:
                _forwarding.OnForwarded(forwarded);
                break;
            case AgentEvent.FilesRendered rendered:
                _renderedIndex = rendered.Index;
                break;
            case AgentEvent.NetworkUpdated network:
                _networkIndex = network.Index;
                break;
            case AgentEvent.ReloadNotified notified:
                OnReloadNotified(notified);
                break;
            case AgentEvent.CheckFailing fails:
                Change(fails.Instance, f => f.Current?.Run == fails.Run ? f with { CheckError = Clip(fails.Detail) } : f);
                break;
            case AgentEvent.HealthChanged health:
                OnHealthChanged(health);
                break;
            case AgentEvent.Verified verified:
                Change(verified.Instance, f =>
                    f with
                    {
                        Verified = new HealthResult(verified.Run, verified.Error is null, Clip(verified.Error ?? "")),
                    }
                );
                break;
            case AgentEvent.RemovedUsersFound found:
                OnRemovedUsersFound(found.Instance);
                break;
            case AgentEvent.RemovedUsersDeleted deleted:
                OnRemovedUsersDeleted(deleted);
                break;
            case AgentEvent.Thawed thawed:
                OnThawed(thawed);
                break;
            case AgentEvent.RoleTaken taken:
                OnRoleTaken(taken);
                break;
            case AgentEvent.PositionRead read:
                OnPositionRead(read);
                break;
            case AgentEvent.ReportAnswered answered when _reporting.IsInFlight && answered.Sequence == _reporting.Sequence:
                OnReportAnswered(answered.Reply);
                break;
            case AgentEvent.ReportFailed failed when _reporting.IsInFlight && failed.Sequence == _reporting.Sequence:
                _reporting = _reporting.Failed(_nowMs);
                break;
            case AgentEvent.WorkChanged:
                _reporting = _reporting with { IsUrgent = true };
                break;
            case AgentEvent.RestartRequested requested:
                Change(requested.Instance, f =>
                    f with
                    {
                        RunToRestart = (f.Current ?? f.LastEnd)?.Run ?? 0,
                        Crashes = CrashHistory.Empty,
                        StartFailure = null,
                    }
                );
                break;
            case AgentEvent.Measured measured:
                _measure = measured.Measure;
                break;
            case AgentEvent.AddressChanged moved:
                _self = moved.Self;
                break;
            case AgentEvent.StopPlanned:
                _reporting = _reporting with { IsUrgent = true, IsStopping = true, IsInFlight = false };
                break;
            case AgentEvent.MachineShutdown:
                OnMachineShutdown();
                break;
            default:
                break;
        }
    }

    /// <summary>
    /// Requests the process list from the driver when a poll is due. The request waits for pending starts, because the list might
    /// otherwise miss a new process.
    /// </summary>
    private void ListRunsIfDue()
    {
        if (_isListing || _instances.Values.Any(f => f.Starting is not null))
        {
            return;
        }

        if (_nowMs < _listAtMs)
        {
            Wake(_listAtMs);
            return;
        }

        foreach (var runtime in _instances.Values.Where(runtime => runtime.Leases.RequestedEndMs > 0).ToList())
        {
            _instances[runtime.Instance] = runtime with { Leases = runtime.Leases.ListingStarted() };
        }

        _isListing = true;
        _effects.Add(new AgentEffect.ListRuns());
    }

    private void OnListed(IReadOnlyList<DriverInstance> runs)
    {
        (_isListed, _isListing, _listAtMs) = (true, false, _nowMs + ListIntervalMs);
        _nextRun = Math.Max(_nextRun, runs.Select(r => r.Run + 1).DefaultIfEmpty(0).Max());
        var runsByInstance = runs.ToLookup(HolderOf);
        foreach (var instance in _instances.Keys.Union(runsByInstance.Select(g => g.Key)).ToList())
        {
            var runtime = RuntimeOf(instance);
            var known = runtime.Alive;
            _instances[instance] = runtime with
            {
                Alive = [],
                StopRequested = [],
                Leases = runtime.Leases.Listed(
                    runsByInstance[instance].Where(r => r.End is null).Max(r => r.LeaseEndBootMs) ?? 0
                ),
            };
            foreach (var run in runsByInstance[instance].OrderBy(r => r.Run))
            {
                AdoptRun(run, known);
            }

            OnRunsVanished(instance, known.Where(k => runsByInstance[instance].All(r => r.Run != k.Run)));
        }
    }

    private void AdoptRun(DriverInstance run, IReadOnlyList<DriverInstance> known)
    {
        if (run.End is not null)
        {
            OnEnded(run);
            return;
        }

        if (RuntimeOf(HolderOf(run)).HasEnded(run.Run))
        {
            return;
        }

        var isNew = known.All(k => k.Run != run.Run);
        Change(HolderOf(run), f => f.WithAlive(run) with { AdoptedRun = isNew ? run.Run : f.AdoptedRun });
        if (isNew)
        {
            Log(false, $"{run.Instance}: run {run.Run} (pid {run.Pid}) is still running and was adopted.");
        }
    }

    /// <summary>Treats processes that the driver no longer lists as exited, in case the exit message was lost.</summary>
    private void OnRunsVanished(InstanceId instance, IEnumerable<DriverInstance> runs)
    {
        foreach (var run in runs)
        {
            Log(true, $"{instance}: run {run.Run} no longer exists; its exit status is unknown.");
            OnEnded(run with { End = new RunEnd(RunEndCause.Lost, null, 0, _nowMs) });
        }
    }

    private void OnDriverFailed(string reason)
    {
        if (_isListed || _isListing)
        {
            Log(true, $"Rescanning the processes of this node's instances: {reason}");
        }

        (_isListed, _isListing, _listAtMs, _sentPromiseInputs) = (false, false, _nowMs + ListRetryMs, null);
    }

    private void OnEnded(DriverInstance run)
    {
        var runtime = RuntimeOf(HolderOf(run));
        if (runtime.HasEnded(run.Run))
        {
            return;
        }

        if (run.End is { Cause: RunEndCause.NotStarted } end)
        {
            _instances[runtime.Instance] = StopChecks(runtime).WithEnd(run);
            OnStartFailed(new AgentEvent.StartFailed(runtime.Instance, run.Run, end.Reason));
            return;
        }

        var isDone = run.End!.ExitCode == 0 && runtime.Assignment is { } assignment && RunOnce.AppliesTo(assignment.Spec);

        // The failed checks of a process that was still stopping when an update arrived say nothing about the new version.
        var hasFailedChecks = runtime.StoppedUnhealthy?.Run == run.Run && run.SpecVersion == runtime.Assignment?.RunVersion;
        var wasExpected =
            !hasFailedChecks
            && (runtime.StopRequested.Contains(run.Run) || !IsCrash(run) || isDone || IsSupersededRelease(runtime, run));
        var policy = runtime.Assignment?.Spec.Restart ?? RestartPolicy.Default;
        _instances[runtime.Instance] = StopChecks(runtime).WithEnd(run) with
        {
            Crashes = wasExpected ? runtime.Crashes : runtime.Crashes.Crashed(run, policy, WasNeverHealthy(runtime, run)),
        };
        Log(!wasExpected, $"{runtime.Instance}: process #{run.Run} ended: {DescribeExit(run.End!)}.");
    }

    /// <summary>Whether a process that has crashed, or that its checks have stopped, was meant to become healthy and never did.</summary>
    private static bool WasNeverHealthy(InstanceRuntime runtime, DriverInstance run)
    {
        if (runtime.StoppedUnhealthy is { } unhealthy && unhealthy.Run == run.Run)
        {
            return !unhealthy.WasHealthy;
        }

        return runtime.Assignment is { Spec.Schedule: null } assignment
            && !RunOnce.AppliesTo(assignment.Spec)
            && runtime.IsUpToDate(run)
            && run.End!.Cause != RunEndCause.Lost
            && runtime.HealthyRun != run.Run
            && runtime.AdoptedRun != run.Run;
    }

    /// <summary>
    /// Records a change in a process's health. If the process was already running when this daemon started, it is assumed to have
    /// been healthy before.
    /// </summary>
    private void OnHealthChanged(AgentEvent.HealthChanged health) =>
        Change(health.Instance, f =>
            f with
            {
                Health = new HealthResult(health.Run, health.Healthy, Clip(health.Detail))
                {
                    WasHealthy =
                        health.Healthy
                        || f.AdoptedRun == health.Run
                        || (f.Health is { WasHealthy: true } previous && previous.Run == health.Run),
                },
            }
        );

    private void OnStarted(DriverInstance run) =>
        Change(HolderOf(run), f =>
            f.WithAlive(run) with
            {
                Starting = null,
                StartFailure = run.IsStarting ? f.StartFailure : null,
            }
        );

    /// <summary>
    /// Updates the status of a known process. An unknown process is ignored, because the start reply or the next process list
    /// will report it.
    /// </summary>
    private void OnChanged(DriverInstance run) =>
        Change(HolderOf(run), f =>
            f.Alive.Any(known => known.Run == run.Run)
                ? f.WithAlive(run) with
                {
                    StartFailure = run.IsStarting ? f.StartFailure : null,
                }
                : f
        );

    private void OnStartFailed(AgentEvent.StartFailed failed)
    {
        Change(failed.Instance, f =>
            f with
            {
                Starting = null,
                StartFailure = NextFailure(f, failed.Reason) with { ReasonCode = failed.ReasonCode },
            }
        );
        if (RuntimeOf(failed.Instance).Version is { } version)
        {
            // The version's unpacked files may be damaged. Forget that the version is installed, so that its files are checked
            // again.
            _versions.Remove(version);
        }

        OnDriverFailed($"{failed.Instance} could not be started: {failed.Reason}");
    }

    private void UpdateVersion(VersionKey key, Func<VersionInstallState, VersionInstallState> change)
    {
        var next = change(_versions.GetValueOrDefault(key, VersionInstallState.Unknown));
        _versions[key] = next with { Reason = Clip(next.Reason) };
    }

    private void UpdateFolder(InstanceId instance, long generation, FolderStatus folder) =>
        Change(instance, f =>
            f.Assignment?.Generation == generation && f.Folder.Stage == FolderStage.Creating ? f with { Folder = folder } : f
        );

    /// <summary>
    /// Records on disk that the instance's data folder was created. If the folder is lost later, this node detects the loss even
    /// if the cluster never learned that the folder existed.
    /// </summary>
    private void OnFolderCreated(AgentEvent.FolderCreated made)
    {
        UpdateFolder(
            made.Instance,
            made.Generation,
            FolderStatus.Unknown with
            {
                Stage = FolderStage.Ready,
                RecheckAtMs = _nowMs + FolderCheckValidMs,
            }
        );
        SetHasRemovedUsers(made.Instance, made.HasRemovedUsers);
        Change(made.Instance, runtime => runtime with { ThawHook = runtime.ThawHook.Reset(made.NeedsThaw) });
        if (
            RuntimeOf(made.Instance) is { Assignment: { Spec.KeepsData: true } assignment, Folder.Stage: FolderStage.Ready }
            && assignment.Generation == made.Generation
            && _memory.Accepted.GetValueOrDefault(made.Instance) is { HomeMade: false } accepted
            && accepted.Stamp == StampOf(assignment)
        )
        {
            _memory = _memory with { Accepted = _memory.Accepted.SetItem(made.Instance, accepted with { HomeMade = true }) };
        }
    }

    private bool IsHomeMade(Assignment assignment) =>
        assignment.HomeMade
        || (
            _memory.Accepted.GetValueOrDefault(assignment.Instance) is { HomeMade: true } accepted
            && accepted.Stamp == StampOf(assignment)
        );

    private void OnFolderFailed(AgentEvent.FolderFailed failed)
    {
        var failures = RuntimeOf(failed.Instance).Folder.Failures + 1;
        var stage = failed.DataLost ? FolderStage.DataLost : FolderStage.Failed;
        UpdateFolder(
            failed.Instance,
            failed.Generation,
            new FolderStatus(stage, Clip(failed.Reason), failures, _nowMs + Backoff.Delay(failures, 1_000, 60_000))
            {
                ReasonCode = failed.ReasonCode,
            }
        );
    }

    private InstanceRuntime RuntimeOf(InstanceId instance) =>
        _instances.GetValueOrDefault(instance) ?? new InstanceRuntime(instance);

    private void Change(InstanceId instance, Func<InstanceRuntime, InstanceRuntime> change) =>
        _instances[instance] = change(RuntimeOf(instance));

    private void Wake(long atMs) => NextWakeBootMs = Math.Min(NextWakeBootMs, atMs);

    private void Log(bool warning, string message) => _effects.Add(new AgentEffect.Log(warning, message));

    private static string DescribeExit(RunEnd end) =>
        end.ExitCode is { } code
            ? string.Create(CultureInfo.InvariantCulture, $"{end.Cause}, exit code {code}")
            : string.Create(CultureInfo.InvariantCulture, $"{end.Cause}, signal {end.Signal}");

    private static string Clip(string text) => Model.Clip.AtWord(text, LocalStatus.MaxDetail);
}
