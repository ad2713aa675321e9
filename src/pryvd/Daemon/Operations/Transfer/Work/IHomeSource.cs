using Grpc.Core;
using Pryv.Internal.V1;

namespace Pryvd.Operations.Work;

/// <summary>The node from which an instance's data folder is copied.</summary>
internal interface IHomeSource
{
    string Name { get; }

    /// <summary>Connects two local streams to a process on the source node until that process exits.</summary>
    /// <param name="streamName">The name of a <see cref="StreamKind"/>, without its prefix.</param>
    /// <param name="up">The stream that supplies the remote process's standard input.</param>
    /// <param name="down">Receives the process's output and is closed when the process exits.</param>
    /// <param name="cancel">Stops the process.</param>
    Task<SourceResult> ConnectAsync(string streamName, Stream up, Stream down, CancellationToken cancel);

    /// <summary>Asks the source node itself. The result has a <see cref="SourceResult.Reply"/> unless the call has failed.</summary>
    Task<SourceResult> CallAsync(DataCall call, CancellationToken cancel);
}

/// <summary>The result of a process on the source node.</summary>
/// <param name="Failure">
/// The RPC error, if the call failed before the process's result was received. Null if the process exited or was cancelled.
/// </param>
/// <param name="Exit">The exit status, or null if the process was cancelled or the connection failed.</param>
internal sealed record SourceResult(RpcException? Failure, StreamEnd? Exit)
{
    /// <summary>Number of failed attempts after which the transfer fails.</summary>
    public const int MaxFailures = 4;

    public DataReply? Reply => Exit?.Reply;

    /// <summary>
    /// Whether the connection broke or the node is down, as opposed to a process that hung or could not be run.
    /// </summary>
    public bool IsUnreachable => Failure is { StatusCode: not StatusCode.Aborted } && !IsRefused;

    /// <summary>Whether the node rejected the request. Other failures are worth retrying.</summary>
    public bool IsRefused =>
        Failure?.StatusCode
            is StatusCode.FailedPrecondition
                or StatusCode.NotFound
                or StatusCode.Unimplemented
                or StatusCode.PermissionDenied
                or StatusCode.InvalidArgument;
}
