using System.Globalization;
using Pryvd.Model.Jobs;

namespace Pryvd.Model.Components;

/// <summary>The phase of an update or restart of a whole component.</summary>
public enum UpdateStanding
{
    /// <summary>There is nothing to report.</summary>
    None,
    Updating,

    /// <summary>The instances are restarting one after another.</summary>
    Restarting,

    /// <summary>The update is waiting for an operator to promote it.</summary>
    Waiting,
    Paused,
    Halted,
    RollingBack,
    RolledBack,
}

/// <summary>
/// The phase of a component's update or restart, with the reason. It is derived from the replicated state alone, with the
/// planner's rules, so every node can answer. The command line, the dashboard and the metrics show it.
/// </summary>
public sealed record UpdateStory(UpdateStanding Standing, string Detail)
{
    public static readonly UpdateStory None = new(UpdateStanding.None, "");

    public static UpdateStory Of(ClusterState state, Component component)
    {
        if (component.Deleting || component.Stopped)
        {
            return None;
        }

        var running = state.Running;
        var obstacle = running.Assignments.Of(component.Name).Where(held => component.Spec.Has(held.Instance))
            .Select(held => DataObstacle(state, component, held)).FirstOrDefault(text => text is not null);
        if (obstacle is not null)
        {
            return new UpdateStory(UpdateStanding.Halted, obstacle);
        }

        var wanted = running.Assignments.Of(component.Name).Where(held => held.Wanted && component.Spec.Has(held.Instance)).ToList();
        var updated = wanted.Where(held => held.RunVersion == component.RunVersion).ToList();

        // Without instances the stage never ends, so it must not count as in progress.
        var isUnderWay = updated.Count < wanted.Count || (component.Update.Stage != UpdateStage.None && running.Assignments.Of(component.Name).Any(held => component.Spec.Has(held.Instance)));
        var failed = component.Update.Failed > 0 ? $"version {component.Update.Failed} failed: {component.Update.Reason}" : "";

        // Instances on unresponsive or removed nodes get the new version when they return, and do not block a restart.
        var isToCome = component.Update.Stage == UpdateStage.None && wanted.TrueForAll(held => held.RunVersion == component.RunVersion || state.Nodes.Find(held.Node) is null or { IsSilent: true } or { IsGone: true });
        if ((!isUnderWay || isToCome) && OfRestart(state, component, wanted) is { } restart)
        {
            return restart;
        }

        if (component.Update.IsPaused)
        {
            return new UpdateStory(UpdateStanding.Paused, $"{Count(updated, wanted)} the new version; {GoOn(component)}");
        }

        if (!isUnderWay)
        {
            return failed.Length > 0 ? new UpdateStory(UpdateStanding.RolledBack, failed) : None;
        }

        if (Halting(running, component, updated) is { } haltReason && !WillGoBack(running, component))
        {
            return new UpdateStory(UpdateStanding.Halted, haltReason);
        }

        if (failed.Length > 0)
        {
            return new UpdateStory(UpdateStanding.RollingBack, failed);
        }

        if (IsWaiting(running, component, updated, wanted.Count))
        {
            return new UpdateStory(UpdateStanding.Waiting, $"{updated[0].Instance} is healthy with version {component.Version}; continue with 'pryvd component promote {component.Name}', or roll back with 'pryvd component rollback {component.Name}'");
        }

        return new UpdateStory(UpdateStanding.Updating, $"{Count(updated, wanted)} the new version");
    }

    /// <summary>Why the data of an instance cannot be copied or rolled back without a person; null if nothing is in the way.</summary>
    private static string? DataObstacle(ClusterState state, Component component, Assignment assignment)
    {
        var data = assignment.Rollback;
        if (!data.BlocksStart)
        {
            return null;
        }

        var subject = $"instance/{assignment.Instance}";
        var lastJob = state.Jobs.Values.LastOrDefault(job => job.Subjects.Contains(subject));
        if (lastJob is { IsOpen: true })
        {
            return null;
        }

        var waive = $"'pryvd component rollback {component.Name} --to {component.Version}'";
        if (data.ReturnTo > 0)
        {
            var isReachable = data.Copy is { } copy && state.Nodes.Find(copy.Node) is { IsGone: false, IsSilent: false };
            var hasFailed = lastJob is { State: JobState.Failed or JobState.Cancelled } && lastJob.Changed > component.Changed;
            return isReachable && !hasFailed ? null
                : $"{assignment.Instance} cannot get its data from before the update. "
                    + $"'pryvd backup restore {assignment.Instance}' uses a backup instead, and {waive} continues with the newer data";
        }

        // During a trial, the deadline ends the wait with a rollback.
        var isLate = state.TimeMs - state.PastMs(assignment.GivenMs) > component.Spec.Updating.DeadlineMs;
        var isAlone = !state.Nodes.Living.Any(node => node.Id != assignment.Node && !node.IsSilent && node.Role != NodeRole.Witness);
        return assignment.SpecVersion == component.Version && !WillGoBack(state.Running, component) && (isLate || isAlone)
            ? $"{assignment.Instance} is stopped because no other node has copied its data for the update. {waive} starts it without a copy"
            : null;
    }

    /// <summary>Returns null if no restart is pending, or only on nodes that are unavailable.</summary>
    private static UpdateStory? OfRestart(ClusterState state, Component component, List<Assignment> wanted)
    {
        var restarted = wanted.Where(held => !held.IsToRestart(component)).ToList();
        if (!wanted.Exists(held => held.IsToRestart(component) && state.Nodes.Find(held.Node) is { State: NodeState.Ready or NodeState.Draining }))
        {
            return null;
        }

        if (component.Update.IsPaused)
        {
            return new UpdateStory(UpdateStanding.Paused, $"{Count(restarted, wanted)} restarted; {GoOn(component)}");
        }

        if (Halting(state.Running, component, restarted) is { } haltReason)
        {
            return new UpdateStory(UpdateStanding.Halted, haltReason);
        }

        return new UpdateStory(UpdateStanding.Restarting, $"{Count(restarted, wanted)} restarted");
    }

    private static string Count(List<Assignment> those, List<Assignment> all) => string.Create(CultureInfo.InvariantCulture, $"{those.Count} of {all.Count} instances have");

    private static string GoOn(Component component) => $"continue with 'pryvd component resume {component.Name}'";

    private static string? Halting(ComponentTables running, Component component, IEnumerable<Assignment> those) => those
        .Select(held => running.StatusOf(held) is { } status && (status.Note == StatusNote.GivenUp || (status.SpecVersion == held.RunVersion && status.Restart == held.Restart)) ? status : null).OfType<InstanceStatus>()
        .Where(status => status.Note == StatusNote.GivenUp || (status.SpecVersion == component.RunVersion && component.Update.IsEndedBy(status.State)))
        .Select(status => $"{status.Instance} is {status.State.Word()}{(status.Detail.Length > 0 ? $": {status.Detail}" : "")}")
        .FirstOrDefault();

    private static bool WillGoBack(ComponentTables running, Component component) =>
        component is { Update.IsTrial: true, Spec.Updating.Rollback: true } && running.Versions.LastThatRan(component) is not null;

    private static bool IsWaiting(ComponentTables running, Component component, List<Assignment> updated, int all) =>
        component is { Update.Stage: UpdateStage.Canary, Spec.Updating: { Verify: null } policy } && updated.Count >= Math.Min(policy.Canaries, all)
        && updated.TrueForAll(running.IsWell);
}
