using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Planning;

internal enum AbsenceKind
{
    /// <summary>The instance serves, but for less than <c>healthy_for</c>, so it may still exit.</summary>
    Unproven,

    /// <summary>The instance is expected to serve soon.</summary>
    Temporary,

    /// <summary>The instance has failed on a node that works.</summary>
    Failed,

    /// <summary>The instance waits for a machine, for room or for its data, which no new version can give it.</summary>
    Stranded,
}

/// <summary>Why clients cannot count on an instance.</summary>
/// <param name="Text">A clause that names the instance.</param>
/// <param name="Duration">For how long the instance has been in this state, as far as known.</param>
internal sealed record Absence(InstanceId Instance, AbsenceKind Kind, string Text, TimeSpan Duration = default)
{
    /// <summary>An instance that takes longer to become healthy counts as failed.</summary>
    private static readonly TimeSpan MaxStartTime = TimeSpan.FromMinutes(15);

    /// <summary>How long after the death of a node its instances are expected to run elsewhere.</summary>
    private static readonly TimeSpan MaxFailoverTime = TimeSpan.FromSeconds(45);

    public static Absence Temporary(InstanceId instance, TimeSpan duration = default) =>
        new(instance, AbsenceKind.Temporary, $"{instance} does not serve yet", duration);

    /// <summary>Returns null if the instance serves, or is not meant to.</summary>
    /// <param name="silence">For how long the instance's node has not reported, or zero if it reports.</param>
    public static Absence? Find(ClusterState state, Component component, Assignment assignment, long nowMs, TimeSpan silence)
    {
        var (instance, status) = (assignment.Instance, state.Running.StatusOf(assignment));
        if (RunOnce.IsDone(assignment, status) || AwaitsFirstPrimary(state, assignment))
        {
            return null;
        }

        if (state.Nodes.Find(assignment.Node) is not { IsRemoved: false } node)
        {
            return new Absence(instance, AbsenceKind.Stranded, $"the node of {state.NameOf(instance)} was removed");
        }

        if (IsStranded(state, component, assignment, node, silence))
        {
            return new Absence(
                instance,
                AbsenceKind.Stranded,
                $"{state.NameOf(instance)} waits for node {node.Name} ({node.State.Word()})"
            );
        }

        return node.IsUnresponsive || silence > TimeSpan.Zero
            ? Temporary(instance, silence)
            : FindOnLiveNode(state, component, assignment, node, nowMs);
    }

    /// <summary>
    /// Whether this is a new follower of an instance that still runs without replicas. The follower cannot start until that
    /// instance is updated.
    /// </summary>
    public static bool AwaitsFirstPrimary(ClusterState state, Assignment assignment) =>
        assignment.Role == InstanceRole.Follower
        && state
            .Running.Assignments.CopiesOf(assignment.Instance)
            .Any(copy => copy.Role == InstanceRole.Alone && state.Nodes.Find(copy.Node)?.State is not (null or NodeState.Dead));

    private static bool IsStranded(ClusterState state, Component component, Assignment assignment, Node node, TimeSpan silence)
    {
        var isMovable = Buckets.IsMovable(component, assignment);
        var failsOver = isMovable || assignment.Role == InstanceRole.Primary || Standbys.TakesOver(state, assignment);
        return node.State switch
        {
            NodeState.Dead => !failsOver || silence > TimeSpan.FromMilliseconds(state.Settings.DeadTimeoutMs) + MaxFailoverTime,
            NodeState.Maintenance => (silence > TimeSpan.Zero || !assignment.Wanted)
                && RollJob.FindNodeInMaintenance(state)?.Node.Id != node.Id,
            NodeState.Decommissioning => !isMovable && !assignment.Wanted,
            _ => false,
        };
    }

    private static Absence? FindOnLiveNode(ClusterState state, Component component, Assignment assignment, Node node, long nowMs)
    {
        var (instance, status) = (assignment.Instance, state.Running.StatusOf(assignment));
        var sinceMs = Math.Max(status?.SinceMs ?? 0, assignment.VersionAssignedMs);
        var duration = TimeSpan.FromMilliseconds(sinceMs == 0 ? 0 : nowMs - state.PastMs(sinceMs));
        Absence Lasting(AbsenceKind kind)
        {
            var detail = status is { Detail.Length: > 0 } ? status.Detail : (status?.State ?? InstanceState.Pending).Word();
            return new Absence(
                instance,
                kind,
                $"{state.NameOf(instance)} does not serve on node {node.Name}: {detail}",
                duration
            );
        }

        if (status?.State == InstanceState.DataLost)
        {
            return Lasting(AbsenceKind.Stranded);
        }

        // An instance whose node has given up on the new version keeps serving with the previous one.
        if (assignment.Wanted && status is { State: InstanceState.Healthy })
        {
            if (!state.Running.IsHealthyAndCurrent(assignment) && status.Reason != StatusReason.GivenUp)
            {
                return Temporary(instance);
            }

            var healthyForMs = component.Spec.EffectiveUpdatePolicy.HealthyForMs;
            var time = JobMessages.Time(TimeSpan.FromMilliseconds(healthyForMs));
            return nowMs - state.PastMs(status.SinceMs) < healthyForMs
                ? new Absence(
                    instance,
                    AbsenceKind.Unproven,
                    $"waiting until {state.NameOf(instance)} has been healthy for {time}"
                )
                : null;
        }

        var hasFailed = status?.State is InstanceState.Failed or InstanceState.CrashLoop or InstanceState.GaveUp;
        var isCurrent = assignment.Wanted && status?.SpecVersion == assignment.RunVersion && status.Restart == assignment.Restart;
        return (hasFailed && isCurrent) || duration > MaxStartTime ? Lasting(AbsenceKind.Failed) : Temporary(instance, duration);
    }
}
