using System.Diagnostics;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Reads information about a home from the source node, retrying after network failures.</summary>
internal sealed class SourceWords(IHomeSource source, CopyProgress? progress)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    public string Name => source.Name;

    /// <summary>How long callers without a limit of their own retry a lost connection.</summary>
    public TimeSpan MaxWait { get; init; } = Timeout.InfiniteTimeSpan;

    /// <param name="open">Opens the destination of the output. It is called again for each retry.</param>
    /// <param name="patience">How long to retry after a lost connection.</param>
    /// <returns>The exit status of the remote process.</returns>
    /// <exception cref="WorkException">The node rejects the request, its process fails repeatedly, or it is unreachable for too
    /// long.</exception>
    public async Task<StreamEnd> ReadAsync(string what, Func<Stream> open, TimeSpan patience, CancellationToken cancel) =>
        await AskAsync(what, () => Stream.Null, open, patience, cancel)
        ?? throw new WorkException($"the version of pryvd on {Name} does not know the stream '{what}'");

    /// <summary>Like <see cref="ReadAsync"/>, for a program that reads input. Returns null if the node's version lacks it.</summary>
    public async Task<StreamEnd?> AskAsync(string what, Func<Stream> input, Func<Stream> open, TimeSpan patience, CancellationToken cancel)
    {
        var failures = 0;
        for (var lostAt = 0L; ; await Task.Delay(Pause, cancel))
        {
            await using var said = open();
            await using var request = input();
            var end = await source.JoinAsync(what, request, said, cancel);
            cancel.ThrowIfCancellationRequested();
            if (end.Program is { } program)
            {
                return program;
            }

            if (end.Lost?.StatusCode == StatusCode.Unimplemented)
            {
                return null;
            }

            var why = end.Lost is { } lost ? LostCall.Reason(lost) : $"{Name} gave no reason";
            lostAt = lostAt == 0 ? Stopwatch.GetTimestamp() : lostAt;
            failures += end.IsAway ? 0 : 1;
            if (end.IsRefused || failures == SourceEnd.MostFailures || (patience != Timeout.InfiniteTimeSpan && Stopwatch.GetElapsedTime(lostAt) > patience))
            {
                throw new WorkException(why);
            }

            progress?.Say($"waiting for {Name}: {why}");
        }
    }
}
