using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Decides the order in which an instance's programs start and stop. A program starts only when its dependencies are ready and
/// the previous version's processes have exited.
/// </summary>
public sealed partial class AgentCore
{
    private bool _hasPartChanged;

    /// <summary>
    /// The programs (parts) of each instance, indexed at the start of each reconciliation. The index avoids scanning all
    /// instances for each part.
    /// </summary>
    private ILookup<InstanceId, InstanceId> _parts = Array.Empty<InstanceId>().ToLookup(id => id);

    /// <summary>Returns the state of each program (part) in a component's instances, for display.</summary>
    public IReadOnlyList<InstanceRuntime> PartsOf(string component) =>
        [
            .. _instances
                .Values.Where(runtime =>
                    runtime.Instance.Component == component && runtime.Assignment is { Parent: not null, IsAuxiliary: false }
                )
                .OrderBy(runtime => runtime.Instance),
        ];

    public InstanceRuntime? Find(InstanceId part) => _instances.GetValueOrDefault(part);

    private bool IsRestartRequested(InstanceRuntime runtime) =>
        _stopsAtMs is null
        && runtime is { Assignment.Wanted: true, RunToRestart: { } again, Current: { } run }
        && run.Run == again
        && !runtime.StopRequested.Contains(again);

    /// <summary>Returns the other programs of the same instance, including those of a previous version.</summary>
    private IEnumerable<InstanceRuntime> Siblings(InstanceRuntime runtime) =>
        _parts[runtime.Instance.Parent]
            .Where(other => other != runtime.Instance && _instances.ContainsKey(other))
            .Select(RuntimeOf);

    /// <summary>Returns all programs that currently make up the instance. None waits for a scheduled or stopped one.</summary>
    private IEnumerable<InstanceRuntime> Parts(InstanceRuntime runtime) =>
        PartsWithStopped(runtime).Where(part => part.Assignment is not { IsStoppedPart: true });

    private IEnumerable<InstanceRuntime> PartsWithStopped(InstanceRuntime runtime) =>
        runtime.Assignment?.Parent is { } parent
            ? PartAssignments.For(parent).Where(part => !part.IsScheduledPart).Select(part => RuntimeOf(part.Instance))
            : [];

    /// <summary>
    /// Returns how far the new version is installed for one of an instance's programs. All programs switch versions together, so
    /// each counts as ready only when all changed programs are. Until then, the old processes keep running.
    /// </summary>
    private VersionInstallState VersionOf(InstanceRuntime runtime)
    {
        var own = VersionAt(runtime);
        if (runtime.Assignment is { IsOneOff: true })
        {
            return own;
        }

        if (
            own.Stage == VersionStage.Ready
            && Parts(runtime)
                .Where(part => !MatchesAssignment(part))
                .Select(VersionAt)
                .FirstOrDefault(version => version.Stage == VersionStage.Failed)
                is { } failed
        )
        {
            // The installation failed for another program of this instance. That program retries it, so do not schedule a second
            // retry.
            return failed with { RetryAtMs = failed.RetryAtMs is null ? null : long.MaxValue };
        }

        if (own.Stage != VersionStage.Ready)
        {
            return own;
        }

        if (Parts(runtime).Any(part => VersionAt(part).Stage != VersionStage.Ready && !MatchesAssignment(part)))
        {
            return own with { Stage = VersionStage.Checking };
        }

        return PendingRelease(runtime) ?? PendingOverlap(runtime) ?? own;
    }

    /// <summary>
    /// Whether a program of the instance is not running now, but has already run with its current settings. Its next start then
    /// counts as a restart.
    /// </summary>
    private static bool IsResuming(InstanceRuntime part) => part is { Current: null, LastEnd: { } last } && part.IsUpToDate(last);

    private static bool MatchesAssignment(InstanceRuntime part) =>
        part.Current is { } run ? part.IsUpToDate(run) : part.Status is { State: InstanceState.GaveUp } || LocalDiff.IsDone(part);

    private VersionInstallState VersionAt(InstanceRuntime runtime) =>
        runtime.Version is { } key ? _versions.GetValueOrDefault(key, VersionInstallState.Unknown) : VersionInstallState.Unknown;

    /// <summary>
    /// Returns a "waiting" status if this program must wait for other programs of the same instance before it starts. Otherwise
    /// returns null.
    /// </summary>
    private LocalStep? WaitForParts(InstanceRuntime runtime)
    {
        if (runtime.Assignment is { IsOneOff: true })
        {
            return null;
        }

        if (_assignments.Awaited.TryGetValue(runtime.Instance, out var separate))
        {
            return LocalStep.Status(InstanceState.Starting, $"waits until {separate} is healthy");
        }

        if (runtime.Assignment!.IsRelease)
        {
            return WaitForReleaseDependencies(runtime);
        }

        if (runtime.Assignment.IsStandIn)
        {
            // A stand-in that stays mounts its owner's files.
            return RuntimeOf(runtime.Assignment.Owner).Configuration is { Error: "" } ? null : LocalStep.Wait;
        }

        if (StandInOf(runtime) is { } standIn && PermanentStandIns.HoldsSlot(standIn))
        {
            return LocalStep.Status(InstanceState.Starting, $"waits for {standIn.Instance}");
        }

        var mayOverlap = IsResuming(runtime) || (ReleaseSteps.IsStep(runtime.Assignment) && IsOverlapping(runtime));
        var outdated = Siblings(runtime)
            .FirstOrDefault(other =>
                other is { Assignment: null, IsIdle: false }
                || (
                    !mayOverlap && IsOutdated(other) && other.Assignment is not ({ IsStandIn: true } or { IsScheduledPart: true })
                )
            );
        if (outdated is not null)
        {
            return LocalStep.Status(InstanceState.Starting, $"waits for the previous run to exit ({outdated.Instance})");
        }

        if (FindAnonymizer(runtime) is { } anonymizer)
        {
            return LocalStep.Status(
                InstanceState.Starting,
                $"waits for {anonymizer.Instance.Part}, which has the 'anonymize' hook"
            );
        }

        var spec = runtime.Assignment!.Spec;
        var awaited = spec
            .After.Select(item => (Name: item.Key, Stage: item.Value))
            .Where(item => !HasReached(RuntimeOf(runtime.Instance with { Part = item.Name }), item.Stage))
            .ToList();
        if (awaited.Count == 0 && OwnerOfNetwork(runtime) is { } owner && !HasReached(owner, PartStage.Running))
        {
            awaited.Add((spec.Network, PartStage.Running));
        }

        return awaited.Count == 0
            ? WaitForServers(runtime)
            : LocalStep.Status(
                InstanceState.Starting,
                $"waits until {string.Join(" and ", awaited.Select(item => $"{item.Name} is {item.Stage.Word()}"))}"
            );
    }

    /// <summary>
    /// Returns the other program that may still have to anonymize the data, or null. That is known only once it has started. The
    /// programs on which it depends do not wait.
    /// </summary>
    private InstanceRuntime? FindAnonymizer(InstanceRuntime runtime)
    {
        if (runtime.Assignment?.Parent?.Spec is not { } spec || !CopiedData.IsAnonymizedBy(spec))
        {
            return null;
        }

        var name = spec.Hooks[HookNames.Anonymize].Part;
        var needed = new List<string> { name };
        for (var i = 0; i < needed.Count; i++)
        {
            var part = spec.Parts.FirstOrDefault(item => item.Name == needed[i]);
            needed.AddRange([.. (part?.After.Keys.Append(part.Network) ?? []).Except(needed)]);
        }

        return needed.Contains(runtime.Assignment.Service)
            ? null
            : PartsWithStopped(runtime)
                .FirstOrDefault(other =>
                    other.Instance.Part == name
                    && (!HasCheckedData(other) || other.DeleteHook.IsNeeded)
                    && !LocalDiff.IsDone(other)
                );

        static bool HasCheckedData(InstanceRuntime part) =>
            part is { Current: not null } or { Assignment.IsStoppedPart: true, Folder.Stage: FolderStage.Ready };
    }

    private static bool IsOutdated(InstanceRuntime runtime) => runtime.Current is { } run && !runtime.IsUpToDate(run);

    /// <summary>
    /// If this container uses the network of another container in the same instance, returns that container's state. Otherwise
    /// returns null.
    /// </summary>
    private InstanceRuntime? OwnerOfNetwork(InstanceRuntime runtime) =>
        runtime.Assignment is { Parent: not null, Spec.Network: not ("" or PartNetwork.Node or PartNetwork.None) and var owner }
            ? RuntimeOf(runtime.Instance with { Part = owner })
            : null;

    /// <summary>
    /// Whether this container shares the network of another container that has exited or restarted. This container is then
    /// unreachable, and podman cannot remove the other one until this one stops. Start numbers only increase, so comparing them
    /// detects a restart even across daemon restarts.
    /// </summary>
    private bool HasLostNetwork(InstanceRuntime runtime) =>
        _stopsAtMs is null
        && runtime is { Assignment.Wanted: true, Current: { } run }
        && !runtime.StopRequested.Contains(run.Run)
        && OwnerOfNetwork(runtime) is { } owner
        && (owner.Current is null || owner.Current.Run > run.Run);

    private static LocalStep RestartForLostNetwork(InstanceRuntime runtime) =>
        LocalStep.Status(
            InstanceState.Starting,
            $"restarting because {runtime.Assignment!.Spec.Network} restarted, and this container shares its network"
        ) with
        {
            Action = LocalAction.Stop,
            Run = runtime.Current!.Run,
        };

    private static bool HasReached(InstanceRuntime part, PartStage stage) =>
        LocalDiff.IsDone(part)
        || part.Assignment is { IsStoppedPart: true }
        || (
            part.Current is { IsStarting: false } run
            && part.IsUpToDate(run)
            && (stage == PartStage.Running || (stage == PartStage.Healthy && part.Status is { State: InstanceState.Healthy }))
        );

    /// <summary>
    /// Whether a program must keep running until the programs that depend on it have stopped. A program that fails its health
    /// checks is stopped without waiting.
    /// </summary>
    private bool IsStillNeeded(InstanceRuntime runtime, long run) =>
        !IsUnhealthy(runtime, run)
        && PartsWithStopped(runtime)
            .Any(other =>
                other is { IsIdle: false, Current: not { HasProcessExited: true }, Assignment: not null }
                && MustStop(other)
                && StopsBefore(other, runtime)
            );

    private bool MustStop(InstanceRuntime part) => _stopsAtMs is not null || !part.Assignment!.Wanted || IsOutdated(part);

    private bool StopsBefore(InstanceRuntime client, InstanceRuntime server) =>
        client.Assignment!.Spec.After.ContainsKey(server.Instance.Part)
        || client.Assignment.Spec.Network == server.Instance.Part
        || (StopsLast(server) && MustStop(server) && client.Assignment.Service != server.Instance.Part && !StopsLast(client));

    /// <summary>
    /// Whether another program of the same instance has already stopped. If so, the instance no longer gets requests.
    /// </summary>
    private bool HasSiblingStopped(InstanceRuntime runtime) =>
        Parts(runtime).Any(other => other.Instance != runtime.Instance && other.IsIdle && !LocalDiff.IsDone(other));
}
