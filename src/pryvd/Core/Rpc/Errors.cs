using Grpc.Core;

namespace Pryvd.Rpc;

/// <summary>
/// Creates the errors returned to API callers. Each error says what happened, why, and what to do. The CLI maps the errors'
/// status codes to exit codes.
/// </summary>
internal static class Errors
{
    public static RpcException NoLeader(string what) =>
        new(
            new Status(
                StatusCode.Unavailable,
                $"{what}: no leader can be reached from this node. Run 'pryvd status' to see why and what to do. Reads "
                    + "with --stale use this node's local state."
            )
        );

    /// <summary>Creates the "no leader" error, or a more specific error if this node was removed from the cluster.</summary>
    /// <param name="denial">
    /// The message in which a peer said that this node was removed from the cluster, or null if there is none.
    /// </param>
    public static RpcException NoLeader(string what, string? denial) =>
        denial is not null
            ? new RpcException(
                new Status(StatusCode.PermissionDenied, $"{what}: this node is no longer part of the cluster. {denial}")
            )
            : NoLeader(what);

    public static RpcException NotInCluster() =>
        new(
            new Status(
                StatusCode.FailedPrecondition,
                "This node belongs to no cluster. Create one with 'pryvd init', or join one with 'pryvd join PEER --token-file FILE'."
            )
        );

    public static RpcException Stopped(string reason) =>
        new(new Status(StatusCode.FailedPrecondition, $"This node has stopped: {reason}"));

    public static RpcException Invalid(string message) => new(new Status(StatusCode.InvalidArgument, message));

    public static RpcException NotFound(string message) => new(new Status(StatusCode.NotFound, message));

    public static RpcException Conflict(string message) => new(new Status(StatusCode.FailedPrecondition, message));
}
