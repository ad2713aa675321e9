using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Pryvd.Rpc;

/// <summary>Base class for interceptors that wrap unary and streaming calls with the same code.</summary>
internal abstract class CallInterceptor : Interceptor
{
    /// <summary>Runs around each gRPC call.</summary>
    /// <param name="request">Null for client-streaming and duplex calls.</param>
    /// <param name="next">Runs the call's handler.</param>
    protected abstract Task<T> RunAsync<T>(ServerCallContext context, object? request, Func<Task<T>> next);

    public sealed override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    ) => RunAsync(context, request, () => continuation(request, context));

    public sealed override Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation
    ) => RunAsync(context, null, () => continuation(requestStream, context));

    public sealed override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation
    ) => RunAsync(context, request, () => AwaitHandlerAsync(continuation(request, responseStream, context)));

    public sealed override Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation
    ) => RunAsync(context, null, () => AwaitHandlerAsync(continuation(requestStream, responseStream, context)));

    private static async Task<bool> AwaitHandlerAsync(Task handler)
    {
        await handler;
        return true;
    }
}
