using System.Globalization;
using Pryvd.Model.Jobs;

namespace Pryvd.Model.Components;

/// <summary>Instances whose data is not where it belongs, and what brings them back (S7, invariant 11).</summary>
public static class LostHome
{
    /// <summary>For how long a node keeps the data of an instance that has moved away, where nobody says otherwise.</summary>
    public const long KeptMs = 24 * 3_600_000;

    /// <summary>The folder of all homes in the data folder of a node, wherever that is. What begins so can be given to an instance.</summary>
    public const string Homes = "homes/";

    private const string Kept = "still has it as it was when it moved away";
    private const string OnStandby = "lets it go on with its standby on node";

    /// <summary>Whether the data was on a node that was taken out of the cluster. A follower gets it from its primary again.</summary>
    public static bool IsHomeGone(ClusterState state, Assignment held) =>
        held is { Spec.KeepsData: true, HomeMade: true, Role: not InstanceRole.Follower } && !IsThere(state, held);

    /// <summary>Whether only a backup or a person brings the instance back. Another copy of it on a node that is there may still take over.</summary>
    public static bool Is(ClusterState state, Assignment held) => IsHomeGone(state, held)
        ? !state.Running.Assignments.CopiesOf(held.Instance).Any(copy => copy.Instance != held.Instance && copy.HomeMade && IsThere(state, copy) && !HasLost(state, copy))
        : HasLost(state, held) && state.Nodes.Find(held.Node) is { IsGone: false, IsSilent: false };

    /// <summary>Of an instance whose node is gone: what happened, and the commands that bring it back.</summary>
    public static string Why(ClusterState state, Assignment held) =>
        $"its data was on node {state.Nodes.Find(held.Node)?.Name ?? held.Node.Value}, which was taken out of the cluster. {Former(state, held)}{Standby(state, held)}'pryvd backup restore {held.Instance.First}' brings its last backup to another node, "
        + $"'pryvd component adopt {held.Instance} --from NODE:/FOLDER' gives it a folder that has its data, and 'pryvd component forget-data {held.Instance}' lets it begin empty";

    /// <summary>Whether what <see cref="Why"/> says names data that is newer than the last backup.</summary>
    public static bool HasNewer(string why) => why.Contains(Kept, StringComparison.Ordinal) || why.Contains(OnStandby, StringComparison.Ordinal);

    /// <summary>Whether there may be data that is newer than the last backup.</summary>
    public static bool HasNewer(ClusterState state, Assignment held) => Former(state, held).Length > 0 || KeeperOf(state, held) is not null;

    /// <summary>The node that has the standby of an instance; null where there is none.</summary>
    public static Node? KeeperOf(ClusterState state, Assignment held) => held.Standby is { } keeper && state.Nodes.Find(keeper) is { IsGone: false } node ? node : null;

    /// <summary>Of an instance that a job brought to its node: who has the data as it was then, newer than any backup. It ends with a blank; empty for nobody.</summary>
    public static string Former(ClusterState state, Assignment held) =>
        state.Jobs.GetValueOrDefault(held.HomeJob) is { } job && state.Nodes.FindLiving(job[Job.From]) is { } node
        && (state.TimeMs - state.PastMs(job.ChangedMs) < (long.TryParse(job[Job.Keep], CultureInfo.InvariantCulture, out var keepMs) ? keepMs : KeptMs) || HasStill(state, held, job, node))
            ? $"Node {node.Name} {Kept}: 'pryvd component adopt {held.Instance} --from {node.Name}:{Homes}{held.Instance}.moved-{job.Id}' goes on with that. "
            : "";

    /// <summary>A node keeps such data for longer when the present home is lost, and says so.</summary>
    private static bool HasStill(ClusterState state, Assignment held, Job job, Node node) => state.Backups.GetValueOrDefault($"{held.Instance.First}") < job.ChangedMs
        && node.Warnings.Any(warning => warning.Kind == NodeWarningKind.DataLeftBehind && warning.Subject == $"{held.Instance}.moved-{job.Id}");

    private static string Standby(ClusterState state, Assignment held) =>
        KeeperOf(state, held) is { } node ? $"'pryvd component failover {held.Instance}' {OnStandby} {node.Name}, " : "";

    private static bool HasLost(ClusterState state, Assignment held) => state.Running.StatusOf(held) is { State: InstanceState.DataLost };

    private static bool IsThere(ClusterState state, Assignment held) => state.Nodes.Find(held.Node) is { IsGone: false };
}
