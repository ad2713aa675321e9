using Pryvd.Model.Jobs;
using Pryvd.Model.Networking;
using static System.FormattableString;

namespace Pryvd.Model.Components;

/// <summary>The variables that pass the cluster's decisions to the hooks of a synchronous replica.</summary>
public static class QuorumVariables
{
    /// <summary>Set on a switchover job if an operator accepts losing the data that the new primary lacks.</summary>
    internal static readonly JobField<bool> AcceptLoss = JobField.Flag("accept_loss");

    /// <param name="bootId">Changes when the replica's machine restarts.</param>
    public static Dictionary<string, string> For(ClusterState state, Assignment replica, string bootId)
    {
        if (state.Running.Assignments.PrimaryOf(replica.Instance.Parent) is not { Spec.IsSynchronous: true } primary)
        {
            return [];
        }

        // The caller's assignment may be older than the state. A former primary must not apply the quorum of its successor.
        if ((primary.Instance == replica.Instance.Parent) != (replica.Role == InstanceRole.Primary))
        {
            return [];
        }

        var node = state.Nodes.Find(primary.Node);
        var followers = CommitQuorum.FollowersOf(state.Running, primary);
        var subject = $"instance/{primary.Instance}";
        var acceptsLoss = state.Jobs.Values.Any(job => job.IsOpen && job.Get(AcceptLoss) && job.Subjects.Contains(subject));
        return new Dictionary<string, string>
        {
            ["PRYVD_SYNC_COPIES"] = string.Join(' ', CommitQuorum.NumbersIn(primary.Quorum.Awaited)),
            ["PRYVD_SYNC_INDEX"] = Invariant($"{Math.Max(primary.Changed.Value, node?.Changed.Value ?? 0)}"),
            ["PRYVD_FOLLOWER_COPIES"] = string.Join(' ', CommitQuorum.NumbersIn(CommitQuorum.SetOf(followers))),
            ["PRYVD_SYNC_ADDRESSES"] = AddressesOf(state, CommitQuorum.RemainingHoldersOf(state, primary)),
            ["PRYVD_FOLLOWER_ADDRESSES"] = AddressesOf(state, followers),
            ["PRYVD_BOOT"] = bootId,
            ["PRYVD_ACCEPTS_LOSS"] = acceptsLoss ? "1" : "",
            ["PRYVD_PRIMARY_TERM"] = Invariant($"{primary.Instance} {primary.Quorum.Term}"),
            ["PRYVD_PRIMARY_DEAD"] = node is null or { IsRemoved: true } or { State: NodeState.Dead } ? "1" : "",
        };
    }

    /// <summary>A connection to a dead node ends only with its timeout, so those come last.</summary>
    private static string AddressesOf(ClusterState state, List<Assignment> replicas) =>
        string.Join(
            ' ',
            replicas
                .OrderBy(copy => state.Nodes.Find(copy.Node)?.IsUnresponsive != false)
                .Select(copy => state.AddressOf(AddressKeys.Container(copy, copy.Spec.Parts[0].Name)))
                .Where(address => address is not null)
        );
}
