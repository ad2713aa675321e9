using System.Globalization;
using Pryvd.Model.Jobs;

namespace Pryvd.Model.Components;

/// <summary>Detects instances whose data is missing and explains how to recover them (S7, invariant 11).</summary>
public static class LostHome
{
    /// <summary>How long a node keeps the data of an instance that has moved away, unless the job specifies otherwise.</summary>
    public const long KeptMs = 24 * 3_600_000;

    /// <summary>
    /// The folder of all homes, relative to a node's data folder. An instance can adopt a path that starts with this prefix.
    /// </summary>
    public const string Homes = "homes/";

    private const string Kept = "still has it as it was when it moved away";
    private const string OnStandby = "lets it go on with its standby on node";

    /// <summary>
    /// Returns true if the instance's data was on a node that was removed from the cluster. Followers do not count, because they
    /// resync from their primary.
    /// </summary>
    public static bool IsHomeGone(ClusterState state, Assignment held) =>
        held is { Spec.KeepsData: true, HomeMade: true, Role: not InstanceRole.Follower } && !IsThere(state, held);

    /// <summary>
    /// Returns true if only a backup or an operator can recover the instance. If the home node was removed, that is the case only
    /// when no replica with data remains to take over.
    /// </summary>
    public static bool Is(ClusterState state, Assignment held) => IsHomeGone(state, held)
        ? !state.Running.Assignments.CopiesOf(held.Instance).Any(copy => copy.Instance != held.Instance && copy.HomeMade && IsThere(state, copy) && !HasLost(state, copy))
        : HasLost(state, held) && state.Nodes.Find(held.Node) is { IsGone: false, IsSilent: false };

    /// <summary>For an instance whose node was removed, describes what happened and the commands that recover it.</summary>
    public static string Why(ClusterState state, Assignment held) =>
        $"its data was on node {state.Nodes.Find(held.Node)?.Name ?? held.Node.Value}, which was removed from the cluster. {Former(state, held)}{Standby(state, held)}'pryvd backup restore {held.Instance.First}' restores its last backup on another node, "
        + $"'pryvd component adopt {held.Instance} --from NODE:/FOLDER' uses a folder that has its data, and 'pryvd component forget-data {held.Instance}' starts it empty";

    /// <summary>Returns true if a text from <see cref="Why"/> mentions data that is newer than the last backup.</summary>
    public static bool HasNewer(string why) => why.Contains(Kept, StringComparison.Ordinal) || why.Contains(OnStandby, StringComparison.Ordinal);

    /// <summary>Returns true if data newer than the last backup may exist.</summary>
    public static bool HasNewer(ClusterState state, Assignment held) => Former(state, held).Length > 0 || KeeperOf(state, held) is not null;

    /// <summary>Returns the instance's standby node, or null if there is none.</summary>
    public static Node? KeeperOf(ClusterState state, Assignment held) => held.Standby is { } keeper && state.Nodes.Find(keeper) is { IsGone: false } node ? node : null;

    /// <summary>
    /// For an instance that a job moved: advice naming the previous node, which still has the data as of the move, newer than any
    /// backup. The text ends with a space, or is empty if no node has that data.
    /// </summary>
    public static string Former(ClusterState state, Assignment held) =>
        state.Jobs.GetValueOrDefault(held.HomeJob) is { } job && state.Nodes.FindLiving(job[Job.From]) is { } node
        && (state.TimeMs - state.PastMs(job.ChangedMs) < (long.TryParse(job[Job.Keep], CultureInfo.InvariantCulture, out var keepMs) ? keepMs : KeptMs) || HasStill(state, held, job, node))
            ? $"Node {node.Name} {Kept}: 'pryvd component adopt {held.Instance} --from {node.Name}:{Homes}{held.Instance}.moved-{job.Id}' continues with that data. "
            : "";

    /// <summary>When the current home is lost, the previous node keeps its copy for longer and reports this in a tag.</summary>
    private static bool HasStill(ClusterState state, Assignment held, Job job, Node node) => state.Backups.GetValueOrDefault($"{held.Instance.First}") < job.ChangedMs
        && node.Warnings.Any(warning => warning.Kind == NodeWarningKind.DataLeftBehind && warning.Subject == $"{held.Instance}.moved-{job.Id}");

    private static string Standby(ClusterState state, Assignment held) =>
        KeeperOf(state, held) is { } node ? $"'pryvd component failover {held.Instance}' {OnStandby} {node.Name}, " : "";

    private static bool HasLost(ClusterState state, Assignment held) => state.Running.StatusOf(held) is { State: InstanceState.DataLost };

    private static bool IsThere(ClusterState state, Assignment held) => state.Nodes.Find(held.Node) is { IsGone: false };
}
