using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Operations;

/// <summary>
/// Simulates the source node of a move without a network. It runs the real programs and breaks connections at random.
/// </summary>
internal sealed class TreeSource(IDriver driver, OfferedHome home, Random? random) : IHomeSource
{
    private const int OneBreaksOf = 6;
    private const int LongestMs = 400;

    public string Name => "there";

    public bool IsLive { get; set; } = true;

    public async Task<SourceEnd> JoinAsync(string what, Stream up, Stream down, CancellationToken cancel)
    {
        using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        if (random?.Next(OneBreaksOf) == 0)
        {
            life.CancelAfter(random.Next(LongestMs));
        }

        try
        {
            var program = what switch
            {
                HomeCopy.Files => home.Files(),
                ContentCheck.Stream => home.Digests([GuardLab.Program]),
                _ => home.Data(Rsync.Find(Name), IsLive),
            };
            var end = await new JoinedProgram(program, driver).RunAsync(up.CopyToAsync, (output, stop) => DrainAsync(output, down, stop), life.Token);
            return new SourceEnd(null, new StreamEnd { ExitCode = end.ExitCode ?? -1, LastWords = end.LastWords });
        }
        catch (Exception broken) when (broken is OperationCanceledException or IOException)
        {
            return new SourceEnd(cancel.IsCancellationRequested ? null : new RpcException(new Status(StatusCode.Unavailable, "the connection was lost")), null);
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
