using System.Diagnostics;
using Pryvd.Agent.Drivers;

namespace Pryvd.Operations.Work;

/// <summary>
/// Syncs a local folder with an instance's data on another node, using snapshots: repeatedly while the instance runs, and once
/// more after it stops.
/// </summary>
/// <param name="manifest">Path of the manifest file, which lists the files in the local folder.</param>
internal sealed class SnapshotRounds(IDriver? driver, IHomeSource source, string folder, string manifest, CopyProgress progress)
{
    /// <summary>Name of the stream that sends the changes to an instance's data folder during a move.</summary>
    public const string Stream = "home-snapshot";

    private const int MaxLivePasses = 4;

    private static readonly TimeSpan TargetPassTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Retry timeout for the final copy pass. It is short because the instance is stopped during that pass.</summary>
    private static readonly TimeSpan FinalRetryTimeout = TimeSpan.FromSeconds(15);

    public SnapshotProcess Process { get; init; } = SnapshotProcess.Own;

    /// <summary>Live passes are repeated until one is faster than this, if it is shorter than the default.</summary>
    public TimeSpan MaxFinalPassTime { get; init; } = TimeSpan.MaxValue;

    /// <summary>Copies the data in repeated passes while the instance is running, until a pass finishes quickly.</summary>
    /// <param name="expectedBytes">The number of bytes that the first copy pass has to transfer, or 0 if unknown.</param>
    /// <returns>The duration of the last pass. The final pass has about the same work to do.</returns>
    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task<TimeSpan> CopyLiveAsync(long expectedBytes, CancellationToken cancel)
    {
        for (var number = 1; ; number++)
        {
            var startedAt = Stopwatch.GetTimestamp();
            await PassAsync(number == 1 ? expectedBytes : 0, TimeSpan.MaxValue, cancel);
            var took = Stopwatch.GetElapsedTime(startedAt);
            if (number == MaxLivePasses || (took < TargetPassTime && took < MaxFinalPassTime))
            {
                return took;
            }
        }
    }

    /// <summary>Runs the final copy pass. The source node begins sending once the instance has stopped.</summary>
    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public Task CopyFinalAsync(CancellationToken cancel) => PassAsync(expectedBytes: 0, FinalRetryTimeout, cancel);

    /// <summary>Runs one pass, and resumes it after interruptions.</summary>
    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task PassAsync(long expectedBytes, TimeSpan retryTimeout, CancellationToken cancel)
    {
        var (startedAt, received, lostAt, failures) = (Stopwatch.GetTimestamp(), 0L, 0L, 0);
        var transfer = new SnapshotTransfer(driver, source, Stream)
        {
            OnReceived = bytes => progress.ReportCopied(received += bytes, expectedBytes, Stopwatch.GetElapsedTime(startedAt)),
        };
        while (true)
        {
            try
            {
                await transfer.RunAsync(Process.Receive(folder, manifest), folder, cancel);
                return;
            }
            catch (TransferException failure) when (failure.Kind != TransferFailure.Permanent)
            {
                lostAt = lostAt == 0 ? Stopwatch.GetTimestamp() : lostAt;
                failures += failure.Kind == TransferFailure.Unreachable ? 0 : 1;
                if (failures == SourceResult.MaxFailures || Stopwatch.GetElapsedTime(lostAt) > retryTimeout)
                {
                    throw;
                }

                progress.Report($"interrupted; the copy resumes when {source.Name} answers: {failure.Message}");
                await Task.Delay(RetryDelay, TimeProvider.System, cancel);
            }
        }
    }
}
