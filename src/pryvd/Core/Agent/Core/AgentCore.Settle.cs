using Pryv.Consensus.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Reconciles the running processes with the assignments and emits the necessary effects.</summary>
public sealed partial class AgentCore
{
    private const int RunsReserved = 64;

    /// <summary>
    /// Maximum number of steps for one instance in one reconciliation pass. More steps mean that two rules contradict each other.
    /// </summary>
    private const int MaxStepsPerPass = 8;

    private void Reconcile()
    {
        if (ReferenceEquals(_assignments, NodeAssignments.None))
        {
            return;
        }

        _hasPartChanged = false;
        _parts = _instances.Keys.ToLookup(id => id.Parent);
        _instances.Values.Where(PermanentStandIns.HoldsSlot).ToList().ForEach(PromoteStandIn);

        // First decide which programs can keep running while their instance restarts. All later steps depend on this.
        _instances.Values.ToList().ForEach(SkipUnneededRestart);
        _instances.Values.ToList().ForEach(SkipUnneededRerun);
        ForgetRestorePoints();
        AdvanceInspections();
        foreach (var instance in _instances.Keys.ToList())
        {
            var steps = 0;
            ProveStandIn(RuntimeOf(instance));
            EnforceReleaseTimeout(RuntimeOf(instance));
            CancelOutdatedConversion(RuntimeOf(instance));
            while (_instances.TryGetValue(instance, out var runtime) && TryAdvance(runtime))
            {
                if (++steps > MaxStepsPerPass)
                {
                    throw new InvariantException(
                        $"{instance}: internal error: the node cannot bring the project to its desired state"
                    );
                }
            }

            if (_instances.TryGetValue(instance, out var reconciled))
            {
                RenewLease(reconciled);
                _instances[instance] = _leases.Lift(RuntimeOf(instance), _nowMs);
                ShortenLease(RuntimeOf(instance));
                SyncStopPolicy(RuntimeOf(instance));
                StartChecks(RuntimeOf(instance));
                MeasureActivity(RuntimeOf(instance));
                NotifyReload(RuntimeOf(instance));
                CountRestart(RuntimeOf(instance));
                RecordFinishedTask(RuntimeOf(instance));
                ForgetOldRuns(RuntimeOf(instance));
            }
        }

        UpdateServing();
        if (_forwarding.Update(_instances.Values, _nowMs) is { } forward)
        {
            _effects.Add(forward);
        }

        UpdateRoutingIndex();
        if (_hasPartChanged)
        {
            // Run another pass immediately. A program handled earlier in this pass may be waiting for this change.
            Wake(_nowMs);
        }
    }

    /// <summary>
    /// Executes the next step for an instance. If the step throws unexpectedly, the instance is left unchanged, the error is
    /// reported, and the step is retried like a failed start.
    /// </summary>
    private bool TryAdvance(InstanceRuntime runtime)
    {
        var memory = _memory;
        try
        {
            return Advance(runtime);
        }
        catch (Exception failure) when (failure is not InvariantException)
        {
            _memory = memory;
            _instances[runtime.Instance] = runtime with
            {
                StartFailure = NextFailure(runtime, $"internal error in pryvd: {failure.Message}"),
            };
            _effects.Add(new AgentEffect.Fault(runtime.Instance, failure));
            Wake(_nowMs + ListRetryMs);
            return false;
        }
    }

    /// <summary>Executes the next reconciliation step for an instance. Returns false if there is nothing to do.</summary>
    private bool Advance(InstanceRuntime runtime)
    {
        var step = _stopsAtMs is { } stopsAt
            ? ShutdownSteps.StepOf(runtime, stopsAt, _nowMs)
            : StopForInspection(runtime) ?? StepOfStandIn(runtime) ?? RegularStep(runtime);
        runtime = RuntimeOf(runtime.Instance);
        step = step.Action switch
        {
            LocalAction.Stop when IsHandingOver(runtime, step) => step with { Detail = FinishingRequests },
            LocalAction.Stop => LetReleaseFinish(runtime) ?? step,
            LocalAction.None when step.State == InstanceState.Healthy && IsStep(runtime) && !IsRestartRequested(runtime) =>
                step with
                {
                    State = InstanceState.Starting,
                    Detail = "the run has not finished yet",
                    ReasonCode = StatusReason.None,
                },
            LocalAction.Start => AwaitInspection(runtime)
                ?? AwaitedDisk(runtime)
                ?? WaitForParts(runtime)
                ?? AwaitRestorePoint(runtime)
                ?? AwaitConversion(runtime)
                ?? step,
            LocalAction.None when HasLostNetwork(runtime) => RestartForLostNetwork(runtime),
            LocalAction.None when IsRestartRequested(runtime) => LocalStep.Status(
                InstanceState.Starting,
                LocalDiff.PreviousRunStopping
            ) with
            {
                Action = LocalAction.Stop,
                Run = runtime.RunToRestart!.Value,
            },
            _ => step,
        };
        UpdateStatus(runtime, step);
        if (step.WakeAtMs is { } wake)
        {
            Wake(wake);
        }

        runtime = RuntimeOf(runtime.Instance);
        if (step.Action != LocalAction.Stop && runtime.Draining is not null && !IsHeld(runtime))
        {
            _instances[runtime.Instance] = runtime = runtime with { Draining = null };
        }

        if (runtime.RouteHold is not null && step.State == InstanceState.Healthy)
        {
            _instances[runtime.Instance] = runtime = runtime with { RouteHold = null };
        }

        switch (step.Action)
        {
            case LocalAction.CreateFolder:
                _instances[runtime.Instance] = runtime with { Folder = runtime.Folder with { Stage = FolderStage.Creating } };
                _effects.Add(
                    new AgentEffect.CreateFolder(
                        IsHomeMade(runtime.Assignment!) ? runtime.Assignment! with { HomeMade = true } : runtime.Assignment!
                    )
                );
                return true;
            case LocalAction.InstallVersion:
                UpdateVersion(runtime.Version!, v => v.Started());
                _effects.Add(new AgentEffect.InstallVersion(runtime.Version!, runtime.Assignment!.Spec, runtime.Configuration!));
                return true;
            case LocalAction.Start when _isListing:
                return false;
            case LocalAction.Start:
                Start(runtime, runtime.Assignment!);
                return true;
            case LocalAction.Stop when IsFinishingRequests(runtime, step.Run) || WaitsForHandover(runtime):
            case LocalAction.Stop when IsStillNeeded(runtime, step.Run) || AwaitsClients(RuntimeOf(runtime.Instance), step.Run):
                return false;
            case LocalAction.Stop:
                Stop(runtime, step.Run, StopReason(runtime, step.Run), IsUnhealthy(runtime, step.Run));
                return true;
            case LocalAction.Verify:
                _instances[runtime.Instance] = runtime with { Verifying = runtime.Current!.Run };
                _effects.Add(new AgentEffect.Verify(runtime.Current, RunPorts.ForChecks(runtime), runtime.Configuration!));
                return true;
            case LocalAction.DeleteRemovedUsers:
                _instances[runtime.Instance] = runtime with { DeleteHook = runtime.DeleteHook.Started(runtime.Current!.Run) };
                _effects.Add(new AgentEffect.DeleteRemovedUsers(runtime.Current, runtime.Assignment!));
                return true;
            case LocalAction.Thaw:
                Thaw(runtime);
                return true;
            case LocalAction.Convert:
                BeginConversion(runtime);
                return true;
            case LocalAction.Follow:
                Follow(runtime);
                return true;
            case LocalAction.ChangeRole:
                ChangeRole(runtime);
                return true;
            case LocalAction.CleanUp:
                CleanUp(runtime);
                return false;
            default:
                return false;
        }
    }

    private LocalStep RegularStep(InstanceRuntime runtime)
    {
        var version = VersionOf(runtime);
        if (IsOutdated(runtime) && MainProcesses(runtime).Any(NeedsStandIn) && !IsStep(runtime))
        {
            version = version with { DelaysRestart = true };
        }

        var stamp = runtime.Assignment is { } assignment ? StampOf(assignment) : AssignmentStamp.None;
        return WithoutEarlyFailure(runtime, RequireReachable(runtime, LocalDiff.NextStep(runtime, version, stamp, _nowMs)));
    }

    private void UpdateStatus(InstanceRuntime runtime, LocalStep step)
    {
        if (runtime.Assignment is not { } assignment)
        {
            return;
        }

        var run = runtime.Current is { } current && !runtime.StopRequested.Contains(current.Run) ? current : null;

        // The previous version is reported until it has exited, so that its stop does not count against the update's deadline.
        var reportedRun = step.State == InstanceState.Starting ? runtime.Current : run;

        // Do not carry the "Done" status of a finished process over to the next process.
        var version = reportedRun?.SpecVersion ?? assignment.RunVersion;
        var previous =
            runtime.Status is { } reported
            && reported.Generation == assignment.Generation
            && !IsFailureOfOtherVersion(reported, version)
            && reported is { State: not InstanceState.GaveUp, ReasonCode: not StatusReason.Done }
                ? reported
                : null;
        var status = new LocalStatus(
            assignment.Generation,
            version,
            run is null || runtime.IsUpToDate(run) ? assignment.Restart : run.Restart,
            step.State ?? previous?.State ?? InstanceState.Pending,
            step.State is null ? previous?.Detail ?? "" : Clip(step.Detail),
            IsHomeMade(assignment)
        )
        {
            ReasonCode = step.State is null ? previous?.ReasonCode ?? StatusReason.None : step.ReasonCode,
        };
        if (status.ReasonCode >= StatusReason.Promoting && !_assignments.KnowsAllReasons)
        {
            status = status with { ReasonCode = StatusReason.None };
        }

        if (status.IsTransitionFrom(runtime.Status))
        {
            _reporting = _reporting with { IsUrgent = true };
            _hasPartChanged |= assignment.Parent is not null || assignment.IsRelease || assignment.Spec.StartsFirst;
        }

        Failed.Observe(runtime, assignment, status);
        var healthyRun = step.State == InstanceState.Healthy ? run?.Run : null;
        _instances[runtime.Instance] = runtime with { Status = status, HealthyRun = healthyRun ?? runtime.HealthyRun };
    }

    /// <summary>Reported under the number of the version that fixes it, such a failure would get the fix rolled back.</summary>
    private static bool IsFailureOfOtherVersion(LocalStatus status, long version) =>
        status.SpecVersion != version
        && status.State is InstanceState.CrashLoop or InstanceState.Backoff or InstanceState.Failed or InstanceState.Unhealthy;

    private void Start(InstanceRuntime runtime, Assignment assignment)
    {
        var run = _nextRun++;
        if (_nextRun > _memory.RunsBelow)
        {
            _memory = _memory with { RunsBelow = _nextRun + RunsReserved };
        }

        if (_memory.Accepted[runtime.Instance] is { PreviousLease: not null } accepted)
        {
            _memory = _memory with
            {
                Accepted = _memory.Accepted.SetItem(runtime.Instance, accepted with { PreviousLease = null }),
            };
        }

        _instances[runtime.Instance] = runtime with
        {
            Starting = run,
            Conversion = null,
            Leases = runtime.Leases.RunStarted(),
            Role = runtime.Role.RunStarted(),
            CheckError = "",
            ReloadingRun = null,
            ReloadError = "",
            RecordedTask = "",
            Folder = runtime.Folder with { RecheckAtMs = 0 },
        };
        if (assignment.IsStandIn && FreeSlotOf(RuntimeOf(assignment.Owner)) != ContainerSlot.None)
        {
            StartPermanentStandIn(RuntimeOf(runtime.Instance), run);
            return;
        }

        SetNotifiedHashes(runtime.Instance, StartHashesOf(runtime).SetItems(RunPorts.EntriesOf(assignment)));
        var slot = ContainerReuse.SlotOf(runtime);
        var request = StartRequestBuilder.Create(
            PermanentStandIns.InSlot(assignment, slot),
            _self,
            _assignments.Epoch,
            runtime.Configuration!,
            run,
            LeaseEndOf(runtime, assignment)
        );
        if (request.Container is { } container)
        {
            request = request with
            {
                Container = container with { Slot = slot, NeedsCurrentHosts = ContainerReuse.NeedsCurrentHosts(runtime) },
            };
        }

        _effects.Add(
            new AgentEffect.Start(request)
            {
                Task = FinishedTasks.IsRecordedInData(assignment) ? assignment : null,
                MaySkipTask = FinishedTasks.IsUnknown(runtime),
                PostStart = assignment.Spec.PostStart.Count > 0 ? assignment : null,
                Releasing = assignment.Spec.Hooks.ContainsKey(HookNames.Release) ? assignment : null,
            }
        );
    }

    private void Stop(InstanceRuntime runtime, long run, string reason, bool isUnhealthy)
    {
        _instances[runtime.Instance] = StopChecks(runtime) with
        {
            StopRequested = runtime.StopRequested.Add(run),
            StoppedUnhealthy = isUnhealthy ? runtime.Health : runtime.StoppedUnhealthy,
        };
        _effects.Add(
            new AgentEffect.Stop(runtime.DriverIdOf(run), run, StopOf(runtime))
            {
                PreStop = runtime.Assignment is { Spec.PreStop.Count: > 0 } ? runtime.Assignment : null,
            }
        );
        Log(false, $"{runtime.Instance}: stopping process #{run}: {reason}.");
    }

    private StopPolicy StopOf(InstanceRuntime runtime) =>
        runtime.Assignment?.Spec.Stop ?? _memory.Accepted.GetValueOrDefault(runtime.Instance)?.Stop ?? StopPolicy.Default;

    /// <summary>
    /// Whether a process is being stopped because it failed its health checks. An up-to-date process is normally stopped for no
    /// other reason. The exception is the temporary process used during an update, which may be stopped while healthy.
    /// </summary>
    private bool IsUnhealthy(InstanceRuntime runtime, long run) =>
        _stopsAtMs is null
        && !StopsForInspection(runtime)
        && runtime is { Assignment.Wanted: true, Current: { } current, Health: { } health }
        && current.Run == run
        && health.Run == run
        && !(runtime.Assignment.IsStandIn && health.Healthy)
        && runtime.IsUpToDate(current);

    private string StopReason(InstanceRuntime runtime, long run) =>
        runtime switch
        {
            _ when _stopsAtMs is not null => ShutdownSteps.Reason,
            _ when StopsForInspection(runtime) => AwaitingInspection,
            _ when IsUnhealthy(runtime, run) => $"the project's checks failed: {runtime.Health!.Detail}",
            { Assignment: null } => "the project is no longer assigned to this node",
            { Assignment.Wanted: false } => "the project is configured to be stopped",
            { Assignment.IsStandIn: true } => "the temporary second process for the update is no longer needed",
            { Current: { } current } when current.Run != run => "a newer process has replaced this one",
            _ when HasLostNetwork(runtime) => $"{runtime.Assignment.Spec.Network} restarted, and the project uses its network",
            _ when runtime.RunToRestart == run => "a restart of this service was requested",
            { Current: { } current } when !runtime.BelongsToAssignment(current) => "the project was assigned to this node again",
            { Assignment.Role: not InstanceRole.Alone, Current: { } current } when runtime.IsUpToDate(current) =>
                "its role changed",
            { Current: { } current } when current.SpecVersion != runtime.Assignment!.RunVersion =>
                $"version {runtime.Assignment.RunVersion} replaces it{DescribeMissingStandIn(runtime)}",
            _ => "a restart was requested",
        };

    private void CleanUp(InstanceRuntime runtime)
    {
        _effects.AddRange(runtime.RetainedExits.Select(run => new AgentEffect.Forget(runtime.DriverIdOf(run), run)));
        _instances.Remove(runtime.Instance);
        _effects.Add(new AgentEffect.CleanUp(runtime.Instance, IsLast: !Siblings(runtime).Any()));
        _memory = _memory with { Accepted = _memory.Accepted.Remove(runtime.Instance) };
    }

    private GrantedLease? GrantedLeaseOf(InstanceRuntime runtime) =>
        runtime.Assignment is { IsLeased: true } assignment ? runtime.Leases.GrantedFor(StampOf(assignment)) : null;

    private void RenewLease(InstanceRuntime runtime)
    {
        if (GrantedLeaseOf(runtime) is { } lease)
        {
            _instances[runtime.Instance] = _leases.Renew(runtime, lease);
        }
    }

    /// <summary>The old expiry is reported until a listing shows that it is gone, so the next listing is brought forward.</summary>
    private void ShortenLease(InstanceRuntime runtime)
    {
        if (
            !_reporting.IsStopping
            && GrantedLeaseOf(runtime) is { } lease
            && _leases.TryShorten(runtime, lease, _nowMs) is { } shortened
        )
        {
            _instances[runtime.Instance] = shortened;
            _listAtMs = Math.Min(_listAtMs, _nowMs + ListRetryMs);
        }
    }

    private void StartChecks(InstanceRuntime runtime)
    {
        if (
            runtime is { Assignment: { } assignment, Current: { IsStarting: false } run }
            && runtime.Watched != run.Run
            && !runtime.StopRequested.Contains(run.Run)
            && runtime.BelongsToAssignment(run)
            && !AwaitsHandover(assignment, run)
            && (runtime.Configuration is not null || assignment.Spec.Checks.All(check => check.Kind != CheckKind.Command))
        )
        {
            _effects.Add(new AgentEffect.Watch(run, RunPorts.ForChecks(runtime), runtime.Configuration ?? Configuration.None));
            _instances[runtime.Instance] = runtime with { Watched = run.Run };
        }
    }

    private InstanceRuntime StopChecks(InstanceRuntime runtime)
    {
        if (runtime.Watched is { } run)
        {
            _effects.Add(new AgentEffect.Unwatch(runtime.DriverIdOf(run), run));
        }

        return runtime with
        {
            Watched = null,
        };
    }

    /// <summary>
    /// Tells the driver to forget exited processes. The latest one is kept until a newer process exists, so that a restarted
    /// daemon can still see how the instance exited.
    /// </summary>
    private void ForgetOldRuns(InstanceRuntime runtime)
    {
        var old = runtime.Current is null
            ? [.. runtime.RetainedExits.Where(r => r != runtime.LastEnd?.Run)]
            : runtime.RetainedExits;
        if (old.Count > 0)
        {
            _effects.AddRange(old.Select(run => new AgentEffect.Forget(runtime.DriverIdOf(run), run)));
            _instances[runtime.Instance] = runtime with { RetainedExits = runtime.RetainedExits.RemoveRange(old) };
        }
    }

    private void KeepVersions()
    {
        if (ReferenceEquals(_assignments, NodeAssignments.None))
        {
            return;
        }

        var needed = _instances.Values.Select(f => f.Version).OfType<VersionKey>().Distinct().ToList();
        var running = _instances
            .Values.SelectMany(f => f.Alive)
            .Select(r => (r.Instance.Component, r.SpecVersion))
            .Distinct()
            .ToList();
        IReadOnlyList<object> needs = [.. needed, .. running.Cast<object>()];
        if (!needs.SequenceEqual(_neededVersions))
        {
            _neededVersions = needs;
            _effects.Add(new AgentEffect.KeepVersions(needed, running));
            foreach (var unneeded in _versions.Where(v => !needed.Contains(v.Key) && !v.Value.IsInProgress).ToList())
            {
                _versions.Remove(unneeded.Key);
            }
        }
    }

    private void Report()
    {
        ScheduleRoutingReport();
        if (_nowMs >= _reporting.DueAtMs)
        {
            _reporting = _reporting.Sent(_nowMs) with { RoutingIndex = _routingIndex, AwaitsRouting = _awaitsRouting };
            var report = _reporting.Message(
                _self,
                _measure,
                _assignments,
                _isListed,
                PartAggregator.Aggregate(_instances.Values).Select(WithTrialReason)
            );
            report.NonExclusive.Add(ReportSchedule.NonExclusive(_instances.Values));
            AddPromises(report);
            _effects.Add(new AgentEffect.Report(report, _reporting.TimeoutMs));

            // The leader releases a lease that the report does not claim, so no process may start under it any more.
            var claimed = report.Claims.Select(claim => InstanceId.FromNumber(claim.Component, claim.Ordinal)).ToHashSet();
            foreach (
                var runtime in _instances
                    .Values.Where(f => f.Leases.Granted is not null && !claimed.Contains(f.Instance.Parent))
                    .ToList()
            )
            {
                _instances[runtime.Instance] = runtime with { Leases = runtime.Leases.Release() };
            }
        }

        Wake(_reporting.DueAtMs);
    }

    /// <summary>
    /// Returns the actions that the agent must carry out for the current events. If its persistent state changed, the first
    /// action saves that state to disk.
    /// </summary>
    private List<AgentEffect> CollectEffects()
    {
        var effects = _effects.ToList();
        if (_memory != _persistedMemory)
        {
            _persistedMemory = _memory;
            effects.Insert(0, new AgentEffect.PersistMemory(_memory));
        }

        return effects;
    }
}
