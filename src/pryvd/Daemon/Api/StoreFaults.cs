using Grpc.Core;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>
/// Maps state store failures to the gRPC status Unavailable. The node is about to exit, so callers should retry on another node.
/// </summary>
internal static class StoreFaults
{
    /// <summary>Converts a StoreException to an RpcException. Returns null for other exceptions.</summary>
    public static RpcException? ToRpcException(Exception failure) =>
        failure is StoreException fault
            ? new RpcException(
                new Status(StatusCode.Unavailable, $"This node is shutting down; use another node: {fault.Message}")
            )
            : null;
}
