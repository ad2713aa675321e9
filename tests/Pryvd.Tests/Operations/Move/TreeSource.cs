using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Operations.Work;
using Pryvd.Snapshots;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Operations;

/// <summary>Stands for a source node without a network. It runs the real sender and breaks connections at random.</summary>
internal sealed class TreeSource(IDriver driver, string home, Random? random) : IHomeSource
{
    private const int BreakOneIn = 4;
    private const int MaxBreakDelayMs = 1_000;

    public string Name => "there";

    public bool IsFinal { get; set; }

    public SnapshotProcess Process { get; init; } = new([GuardLab.Executable]);

    public async Task<SourceResult> ConnectAsync(string streamName, Stream up, Stream down, CancellationToken cancel)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        if (!IsFinal && random?.Next(BreakOneIn) == 0)
        {
            lifetime.CancelAfter(random.Next(MaxBreakDelayMs));
        }

        var result = await new FolderSource(Name, driver, CommandOf).ConnectAsync(streamName, up, down, lifetime.Token);
        return lifetime.IsCancellationRequested && !cancel.IsCancellationRequested
            ? new SourceResult(new RpcException(new Status(StatusCode.Unavailable, "the connection was lost")), null)
            : result;
    }

    public Task<SourceResult> CallAsync(DataCall call, CancellationToken cancel) =>
        Task.FromResult(new SourceResult(null, new StreamEnd { Reply = CopySpaceCheck.Measure(home) }));

    private BoundedCommand CommandOf(string stream) =>
        Process.SendForMove(home, new SourceState($"{home}.manifest", $"{home}.references"), IsFinal, bytesPerSecond: 0);
}
