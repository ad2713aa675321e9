using Grpc.Core;

namespace Pryvd.Rpc;

/// <summary>
/// Writes to a stream with a timeout. If the reader is too slow, the stream ends with an error that says where to resume.
/// </summary>
internal sealed class TimeoutStreamWriter<T>(IServerStreamWriter<T> stream, TimeSpan timeout, ServerCallContext context)
{
    public const string ResumeTrailer = "pryvd-resume-position";

    /// <param name="position">Where to resume after this message; empty if the reader would have to start over.</param>
    public async Task WriteAsync(T message, string position)
    {
        var write = stream.WriteAsync(message, context.CancellationToken);
        try
        {
            await write.WaitAsync(timeout, context.CancellationToken);
        }
        catch (TimeoutException)
        {
            // Do not cancel the pending write. The message is already buffered and reaches the reader before the error in the
            // gRPC trailers. Cancelling would reset the stream and lose both the message and the error.
            throw TooSlow(position);
        }
    }

    private RpcException TooSlow(string position)
    {
        var advice = position.Length > 0 ? $"resume from position {position}" : "start again from the beginning";
        var trailers = position.Length > 0 ? new Metadata { { ResumeTrailer, position } } : [];
        return new RpcException(
            new Status(
                StatusCode.ResourceExhausted,
                $"The stream was closed because the client read nothing for {timeout.TotalSeconds:0.#} s; {advice}."
            ),
            trailers
        );
    }
}
