using Grpc.Core;

namespace Pryvd.Rpc;

/// <summary>
/// Distinguishes a broken connection from an error returned by the server. The gRPC client reports both as UNAVAILABLE or
/// INTERNAL, but attaches an exception only for a broken connection.
/// </summary>
public static class ConnectionFailure
{
    public static bool Is(RpcException failure) =>
        failure.StatusCode is StatusCode.Unavailable or StatusCode.Internal && failure.Status.DebugException is not null;

    /// <summary>
    /// Returns the cause of the connection failure, or the server's error message. The gRPC client's own message is not used,
    /// because it is a hard-to-read list of exceptions.
    /// </summary>
    public static string Reason(RpcException failure) =>
        Is(failure)
            ? $"it cannot be reached: {failure.Status.DebugException!.GetBaseException().Message}"
            : failure.Status.Detail;
}
