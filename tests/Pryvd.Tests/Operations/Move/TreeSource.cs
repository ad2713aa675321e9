using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Operations;

/// <summary>
/// Simulates the source node of a move without a network. It runs the real programs and breaks connections at random.
/// </summary>
internal sealed class TreeSource(IDriver driver, HomeSourceCommands home, Random? random) : IHomeSource
{
    private const int BreakOneIn = 6;
    private const int MaxBreakDelayMs = 400;

    public string Name => "there";

    public bool IsLive { get; set; } = true;

    public async Task<SourceResult> ConnectAsync(string what, Stream up, Stream down, CancellationToken cancel)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        if (random?.Next(BreakOneIn) == 0)
        {
            lifetime.CancelAfter(random.Next(MaxBreakDelayMs));
        }

        try
        {
            var command = what switch
            {
                HomeCopy.Files => home.Files(),
                ContentCheck.Stream => home.Digests([GuardLab.Executable]),
                _ => home.Data(Rsync.Find(Name), IsLive),
            };
            var end = await new PipedProcess(command, driver).RunAsync(
                up.CopyToAsync,
                (output, stop) => DrainAsync(output, down, stop),
                lifetime.Token
            );
            return new SourceResult(null, new StreamEnd { ExitCode = end.ExitCode ?? -1, LastWords = end.StderrTail });
        }
        catch (Exception failure) when (failure is OperationCanceledException or IOException)
        {
            return new SourceResult(
                cancel.IsCancellationRequested
                    ? null
                    : new RpcException(new Status(StatusCode.Unavailable, "the connection was lost")),
                null
            );
        }
    }

    /// <summary>Closes the destination stream afterwards, so that its reader sees the end of the data.</summary>
    private static async Task DrainAsync(Stream output, Stream down, CancellationToken cancel)
    {
        await using (down)
        {
            await output.CopyToAsync(down, cancel);
        }
    }
}
