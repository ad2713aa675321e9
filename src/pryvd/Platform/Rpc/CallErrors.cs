using Grpc.Core;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Pryvd.Rpc;

/// <summary>
/// Converts exceptions from call handlers to gRPC errors. An unexpected exception becomes a generic error that refers the caller
/// to the log.
/// </summary>
/// <param name="lifetime">Indicates whether the server is stopping.</param>
/// <param name="statusOf">Maps an exception other than <see cref="RpcException"/> to a status, or returns null if the exception
/// is unexpected.</param>
/// <param name="logger">Logs unexpected exceptions.</param>
internal sealed class CallErrors(
    IHostApplicationLifetime lifetime,
    Func<Exception, RpcException?> statusOf,
    ILogger<CallErrors> logger
) : CallInterceptor
{
    protected override async Task<T> RunAsync<T>(ServerCallContext context, object? request, Func<Task<T>> next)
    {
        try
        {
            var reply = await next();
            return context.CancellationToken.IsCancellationRequested ? throw Cancelled(context) : reply;
        }
        catch (RpcException rejection)
        {
            logger.LogDebug(
                "{Method} ended with {StatusCode}: {Detail}",
                context.Method,
                rejection.StatusCode,
                rejection.Status.Detail
            );
            throw;
        }
        catch (Exception failure)
        {
            throw ToRpcException(context, failure);
        }
    }

    private RpcException ToRpcException(ServerCallContext context, Exception failure)
    {
        if (statusOf(failure) is { } mapped)
        {
            return mapped;
        }

        if (context.CancellationToken.IsCancellationRequested)
        {
            return Cancelled(context);
        }

        logger.LogError(failure, "The handler of {Method} failed", context.Method);
        return new RpcException(
            new Status(StatusCode.Unknown, $"The handler of {context.Method} failed; see the daemon's log for the reason.")
        );
    }

    private RpcException Cancelled(ServerCallContext context) =>
        new(
            lifetime.ApplicationStopping.IsCancellationRequested
                ? new Status(
                    StatusCode.Unavailable,
                    $"This node's daemon is stopping, so {context.Method} was cancelled; try again, or use another node."
                )
                : new Status(
                    StatusCode.Cancelled,
                    $"The caller of {context.Method} has disconnected, or its deadline has passed."
                )
        );
}
