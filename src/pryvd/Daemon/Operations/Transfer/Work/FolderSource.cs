using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;

namespace Pryvd.Operations.Work;

/// <summary>Exposes a local folder through the same interface as a data folder on another node.</summary>
/// <param name="name">The name used in messages.</param>
/// <param name="commandOf">Returns the command for a stream, or refuses with an <see cref="RpcException"/>.</param>
internal sealed class FolderSource(string name, IDriver? driver, Func<string, BoundedCommand> commandOf) : IHomeSource
{
    public string Name => name;

    /// <summary>Answers a call, or refuses it with an <see cref="RpcException"/>.</summary>
    public Func<DataCall, CancellationToken, Task<DataReply>> Answer { get; init; } =
        (call, _) => throw new InvalidOperationException($"This folder does not answer the call {call.KindCase}.");

    public async Task<SourceResult> CallAsync(DataCall call, CancellationToken cancel)
    {
        try
        {
            return new SourceResult(null, new StreamEnd { Reply = await Answer(call, cancel) });
        }
        catch (RpcException refused)
        {
            return new SourceResult(refused, null);
        }
    }

    public async Task<SourceResult> ConnectAsync(string streamName, Stream up, Stream down, CancellationToken cancel)
    {
        await using (down)
        {
            try
            {
                var process = new PipedProcess(commandOf(streamName), driver);
                var end = await process.RunAsync(up.CopyToAsync, ForwardAsync, cancel);
                return new SourceResult(null, new StreamEnd { ExitCode = end.ExitCode ?? -1, LastWords = end.StderrTail });
            }
            catch (RpcException refused)
            {
                return new SourceResult(refused, null);
            }
            catch (OperationCanceledException)
            {
                return new SourceResult(null, null);
            }
        }

        // The reading process may exit only when its input is closed.
        async Task ForwardAsync(Stream output, CancellationToken stop)
        {
            await output.CopyToAsync(down, stop);
            await down.DisposeAsync();
        }
    }
}
