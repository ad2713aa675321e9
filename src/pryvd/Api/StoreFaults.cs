using Grpc.Core;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>
/// Maps state store failures to Unavailable. The node is about to exit, so callers should try another node rather than treat the
/// error as their own.
/// </summary>
internal static class StoreFaults
{
    /// <summary>Returns null for any other kind of failure.</summary>
    public static RpcException? ToRpcException(Exception failure) =>
        failure is StoreException fault
            ? new RpcException(
                new Status(StatusCode.Unavailable, $"This node is shutting down; use another node: {fault.Message}")
            )
            : null;
}
