using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Decides which instances this node agrees to run, and handles the leader's replies to its status reports.</summary>
public sealed partial class AgentCore
{
    private void AcceptAssignments()
    {
        if (ReferenceEquals(_pending, _assignments) || ReferenceEquals(_pending, NodeAssignments.None))
        {
            return;
        }

        var rejection = StaleAssignmentFilter.FindRejection(_pending, _memory.Through, _confirmed);
        LogRejection(rejection ?? "");
        if (rejection is not null)
        {
            return;
        }

        _assignments = _pending;
        var isNew = _memory.Through == AssignmentStamp.None;
        foreach (var instance in _instances.Keys.Union(_assignments.Mine.Keys).ToList())
        {
            if (
                RuntimeOf(instance).Assignment is { IsLeased: true } previous
                && _assignments.All.Find(instance.Parent)?.Supersedes(_self.Node, previous.Generation) == true
            )
            {
                RevokeLease(RuntimeOf(instance));
            }

            AcceptAssignment(RuntimeOf(instance), _assignments.Mine.GetValueOrDefault(instance), isNew);
        }

        var newest = new AssignmentStamp(
            _assignments.Epoch,
            _assignments.Mine.Values.Select(a => a.Generation).DefaultIfEmpty(0).Max()
        );
        _memory = _memory with { Through = newest > _memory.Through ? newest : _memory.Through };
    }

    /// <summary>Handles a new, changed or removed assignment of an instance to this node.</summary>
    /// <param name="assignment">Null if the instance is not assigned to this node.</param>
    /// <param name="isNew">
    /// True if this node has no saved state. Instances already assigned to it then date from before it was reinstalled.
    /// </param>
    private void AcceptAssignment(InstanceRuntime runtime, Assignment? assignment, bool isNew)
    {
        if (assignment is null)
        {
            _instances[runtime.Instance] = runtime with
            {
                Assignment = null,
                Version = null,
                Recorded = null,
                ObservedPorts = null,
                Status = null,
                Draining = runtime.Assignment is null
                    ? runtime.Draining
                    : DrainOfRemovedCopy(runtime) ?? DrainOfMovedInstance(runtime),
            };
            return;
        }

        if (_memory.Accepted.TryGetValue(runtime.Instance, out var accepted) && StampOf(assignment) < accepted.Stamp)
        {
            Log(
                true,
                $"{runtime.Instance}: the assignment ({StampOf(assignment)}) is outdated and is ignored, because a "
                    + $"newer assignment ({accepted.Stamp}) was already accepted."
            );
            return;
        }

        var recorded = _assignments.Recorded.GetValueOrDefault(runtime.Instance);
        var next = runtime.Assignment is { } previous
            ? ApplyCheckChange(ApplyAssignmentChange(runtime, previous, assignment), previous, assignment)
            : InitializeRuntime(runtime, assignment, recorded);
        if (runtime.Assignment?.Parent?.RunVersion != assignment.Parent?.RunVersion)
        {
            // A part that keeps running during an update verifies the new version anew.
            next = next with { Verifying = null, Verified = null };
        }

        var hasRemovedUsers = accepted is { HasRemovedUsers: true };
        var unchanged = accepted?.Stamp == StampOf(assignment) ? accepted : null;
        var lease = isNew ? PreviousLeaseOf(runtime, assignment) : unchanged?.PreviousLease?.ClampTo(_nowMs);
        _instances[runtime.Instance] = next with
        {
            Assignment = assignment,
            Leases = next.Leases.Inherit(lease),
            Recorded = recorded,
            ReportsTask = FinishedTasks.IsRecordedInCluster(assignment),
            HasSucceededBefore = _assignments.SucceededSteps.Contains(runtime.Instance),
            NotifiedHashes = accepted?.NotifiedHashes ?? Configuration.NoHashes,
            DeleteHook = next.DeleteHook.IsNeeded == hasRemovedUsers ? next.DeleteHook : next.DeleteHook.Reset(hasRemovedUsers),
        };
        if (!ReferenceEquals(runtime.Assignment, assignment))
        {
            Change(runtime.Instance, f =>
                f with
                {
                    Version = VersionKey.For(assignment),
                    LastConfiguration = Configure(f, assignment),
                }
            );
        }

        _memory = _memory with
        {
            Accepted = _memory.Accepted.SetItem(
                runtime.Instance,
                new AcceptedAssignment(StampOf(assignment), assignment.Spec.Stop, unchanged is { HomeMade: true }, lease)
                {
                    NotifiedHashes = accepted?.NotifiedHashes ?? Configuration.NoHashes,
                    HasRemovedUsers = hasRemovedUsers,
                }
            ),
        };
        var needsLease =
            assignment is { Wanted: true, IsLeased: true }
            && (runtime.Assignment is not { Wanted: true } || runtime.Assignment.Generation != assignment.Generation);
        if (needsLease || HasNowStopped(runtime, assignment, recorded))
        {
            _reporting = _reporting with { IsUrgent = true };
        }
    }

    /// <summary>
    /// Whether the cluster has just recorded the instance as stopped. This node must confirm the stop in a report before another
    /// node can take over the instance.
    /// </summary>
    private static bool HasNowStopped(InstanceRuntime runtime, Assignment assignment, InstanceStatus? recorded) =>
        !assignment.Wanted
        && recorded is { State: InstanceState.Stopped }
        && runtime.Recorded is not { State: InstanceState.Stopped };

    /// <summary>
    /// If this node was reinstalled, the instance may still be running under a lease from before. Returns that lease. Returns
    /// null if no lease was granted, or if its process is already being tracked.
    /// </summary>
    private InheritedLease? PreviousLeaseOf(InstanceRuntime runtime, Assignment assignment) =>
        assignment.IsLeased
        && assignment.Generation <= _confirmed!.Value.Applied.Value
        && !runtime.Alive.Concat(runtime.LastEnd is { } last ? [last] : []).Any(run => run.Generation == assignment.Generation)
            ? new InheritedLease(_nowMs + _assignments.MaxLeaseMsOf(assignment), _assignments.MaxLeaseMsOf(assignment))
            : null;

    /// <summary>
    /// Restores the instance's restart backoff and crash loop status, because the daemon may have restarted while the instance
    /// was in a crash loop.
    /// </summary>
    private static InstanceRuntime InitializeRuntime(InstanceRuntime runtime, Assignment assignment, InstanceStatus? recorded)
    {
        var crashes =
            runtime.LastEnd is { } end
            && end.Generation == assignment.Generation
            && end.SpecVersion == assignment.RunVersion
            && end.Restart >= assignment.Restart
            && IsCrash(end)
                ? CrashHistory.Empty.Crashed(end, assignment.Spec.Restart)
                : CrashHistory.Empty;
        var isLoop = recorded is { State: InstanceState.CrashLoop } && recorded.SpecVersion == assignment.RunVersion;

        // The previous daemon may have ended between the start and the 'thaw' hook, which is skipped if the data is not frozen.
        var mayBeFrozen =
            !runtime.IsIdle && assignment.Spec.Hooks.ContainsKey(HookNames.Thaw) && recorded?.State != InstanceState.Healthy;
        return runtime with
        {
            Folder = FolderStatus.Unknown,
            ThawHook = mayBeFrozen ? runtime.ThawHook.Reset(isNeeded: true) : runtime.ThawHook,
            StartFailure = null,
            Crashes = isLoop ? CrashHistory.Looping(assignment.Spec.Restart) with { NextAtMs = crashes.NextAtMs } : crashes,
        };
    }

    private static bool IsCrash(DriverInstance run) => run.End!.Cause is not (RunEndCause.Stopped or RunEndCause.Fenced);

    /// <summary>Resets what is known about crashes, start failures and routed ports when the assignment has changed.</summary>
    private InstanceRuntime ApplyAssignmentChange(InstanceRuntime runtime, Assignment previous, Assignment assignment)
    {
        if (
            !previous
                .Spec.Routes.Select(route => route.Port)
                .ToHashSet()
                .IsSupersetOf(assignment.Spec.Routes.Select(route => route.Port))
        )
        {
            runtime = runtime with { ListeningRun = null, Listeners = null };
        }

        var isNewGeneration = previous.Generation != assignment.Generation;
        if (
            !isNewGeneration
            && previous.RunVersion == assignment.RunVersion
            && previous.Restart == assignment.Restart
            && previous.Wanted == assignment.Wanted
            && previous.Spec.Checks.SequenceEqual(assignment.Spec.Checks)
        )
        {
            return runtime;
        }

        if (
            previous.Restart != assignment.Restart
            && runtime.Version is { } version
            && _versions.GetValueOrDefault(version) is { Stage: VersionStage.Failed }
        )
        {
            _versions.Remove(version);
        }

        var keepsFolder =
            !isNewGeneration
            && runtime.Folder.Stage is FolderStage.Ready or FolderStage.Creating
            && previous.Spec.KeepsData == assignment.Spec.KeepsData;
        return runtime with
        {
            Crashes = CrashHistory.Empty,
            StartFailure = null,
            StandIn = runtime.StandIn.Retry(),
            Folder = keepsFolder ? runtime.Folder : FolderStatus.Unknown,
        };
    }

    /// <summary>
    /// Applies changed health check definitions to a running instance. A healthy instance stays healthy until the new checks
    /// return a result. Failures of the previous checks are forgotten, because they say nothing about the new ones.
    /// </summary>
    private InstanceRuntime ApplyCheckChange(InstanceRuntime runtime, Assignment previous, Assignment assignment)
    {
        if (ReferenceEquals(previous.Spec, assignment.Spec) || previous.Spec.Checks.SequenceEqual(assignment.Spec.Checks))
        {
            return runtime;
        }

        if (runtime.Current is { } old && AwaitsHandover(assignment, old))
        {
            // The previous version's process is still running. Do not apply the new version's health checks to it, because a
            // faulty new check would get the working process stopped.
            var isUnchecked = runtime.Health?.Run != old.Run && runtime.Status is { State: InstanceState.Healthy };
            return isUnchecked ? runtime with { Health = new HealthResult(old.Run, true, "") } : runtime;
        }

        var unwatched = StopChecks(runtime) with
        {
            AdoptedRun = null,
            Health = null,
            CheckError = "",
            StoppedUnhealthy = null,
            Status = runtime.Status is { State: InstanceState.CrashLoop or InstanceState.Backoff or InstanceState.Unhealthy }
                ? runtime.Status with
                {
                    State = InstanceState.Starting,
                    Detail = "",
                    ReasonCode = StatusReason.None,
                }
                : runtime.Status,
        };
        _reporting = _reporting with { IsUrgent = true };
        if (!assignment.Spec.IsProbed || runtime.Current is not { } run)
        {
            return unwatched;
        }

        return runtime.Status is { State: InstanceState.Healthy }
            ? unwatched with
            {
                Health = new HealthResult(run.Run, true, StatusReason.ChecksAwaited.Sentence())
                {
                    ReasonCode = StatusReason.ChecksAwaited,
                },
            }
            : unwatched;
    }

    /// <summary>
    /// Delays an instance's start until the node knows that its disk is not an outdated image. An instance that has run since
    /// boot does not wait, because replacing the disk takes a reboot.
    /// </summary>
    private LocalStep? AwaitedDisk(InstanceRuntime runtime)
    {
        var hasRunSinceBoot =
            runtime.LastEnd is { End: { EndedBootMs: > 0 } end } last
            && runtime.BelongsToAssignment(last)
            && (end.Cause is RunEndCause.Exited or RunEndCause.OutOfMemory || runtime.StoppedUnhealthy?.Run == last.Run);
        return _assignments.Unverified.Contains(runtime.Instance.Parent) && !hasRunSinceBoot
            ? LocalStep.Status(
                InstanceState.Pending,
                "waits until the node has verified that its disk was not restored from an old image"
            )
            : null;
    }

    private AssignmentStamp StampOf(Assignment assignment) => new(_assignments.Epoch, assignment.Generation);

    private void LogRejection(string rejection)
    {
        if (rejection != _rejection && rejection.Length > 0 && _instances.Count > 0)
        {
            Log(true, $"Instances on this node are left unchanged: {rejection}.");
        }

        _rejection = rejection;
    }

    /// <summary>
    /// Applies the leases in the leader's reply. A lease period starts when the report was sent, not when the reply arrived.
    /// </summary>
    private void OnReportAnswered(AgentReportReply reply)
    {
        var sentAtMs = _reporting.SentAtMs;
        _reporting = _reporting.Answered(reply.IntervalMs, reply.HomesMark);
        _confirmed = (new Epoch(reply.Epoch), new LogIndex(reply.Applied));
        _promisers = reply.Promisers ?? _promisers;
        OnRoutingAnswered(reply);
        foreach (var claim in reply.Revoked.Where(_ => reply.Epoch == _assignments.Epoch.Value))
        {
            _parts[InstanceId.FromNumber(claim.Component, claim.Ordinal)]
                .Select(RuntimeOf)
                .Where(runtime => runtime.Assignment?.Generation == claim.Generation)
                .ToList()
                .ForEach(RevokeLease);
        }

        var grants = reply
            .Leases.Where(_ => reply.Epoch == _assignments.Epoch.Value)
            .ToLookup(grant => InstanceId.FromNumber(grant.Component, grant.Ordinal));
        foreach (var runtime in _instances.Values.Where(runtime => runtime.Assignment is not null).ToList())
        {
            // A lease is granted to a whole instance, so it applies to each of the instance's programs (parts).
            foreach (
                var grant in grants[runtime.Instance.Parent].Where(grant => grant.Generation == runtime.Assignment!.Generation)
            )
            {
                _instances[runtime.Instance] = runtime with
                {
                    Leases = runtime.Leases.Grant(
                        new GrantedLease(StampOf(runtime.Assignment!), sentAtMs + grant.TtlMs, grant.TtlMs)
                    ),
                };
            }
        }
    }

    private void RevokeLease(InstanceRuntime runtime) => _instances[runtime.Instance] = _leases.Revoke(runtime, _nowMs);
}
