using System.Diagnostics;
using System.Globalization;
using System.IO.Pipelines;
using System.IO.Pipes;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>Runs rsync until a copy is complete, retrying after network failures.</summary>
internal sealed class CopyPass(IDriver? driver, HomeCopy copy, CopyProgress progress, IHomeSource source)
{
    private const int BufferBytes = 256 << 10;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    /// <param name="isLive">Whether files may change while they are copied.</param>
    /// <param name="patience">How long to retry after a lost connection.</param>
    /// <exception cref="WorkException">A file cannot be copied, or the source node is unreachable for too long.</exception>
    public async Task RunAsync(bool isLive, TimeSpan patience, CancellationToken cancel)
    {
        using var room = new RoomWatch(copy.Folder, cancel);
        try
        {
            await CompleteAsync(isLive, patience, room.Token);
        }
        catch (OperationCanceledException) when (room.Refusal is not null)
        {
            throw new WorkException(room.Refusal);
        }
    }

    private async Task CompleteAsync(bool isLive, TimeSpan patience, CancellationToken cancel)
    {
        var (pause, lostAt, failures) = (FirstPause, 0L, new List<string>());
        while (true)
        {
            var end = await AttemptAsync(isLive, cancel);
            failures.AddRange(end.IsLost ? [] : [end.Reason]);
            if (end.IsComplete(isLive) || (isLive && end.IsDisturbed && IsByChance(failures)))
            {
                return;
            }

            lostAt = lostAt == 0 ? Stopwatch.GetTimestamp() : lostAt;
            if (!end.MayGoOn(isLive) || failures.Count == SourceEnd.MostFailures || (patience != Timeout.InfiniteTimeSpan && Stopwatch.GetElapsedTime(lostAt) > patience))
            {
                throw new WorkException(end.Reason);
            }

            progress.Say($"interrupted; the copy resumes when {source.Name} answers: {end.Reason}");
            await Task.Delay(pause, cancel);
            pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        }
    }

    /// <summary>
    /// If files change constantly, every pass is disturbed and the next one catches up. The same error every time, however, is a
    /// real failure.
    /// </summary>
    private static bool IsByChance(List<string> failures) => failures.Count == SourceEnd.MostFailures && failures.Distinct(StringComparer.Ordinal).Count() > 1;

    /// <summary>
    /// An old rsync corrupts files that it updates sparsely (<see cref="Rsync.CanUpdateSparselyAsync"/>), so its last run over
    /// existing files is never sparse. A sparse run before it creates the holes, if there is time for that.
    /// </summary>
    private async Task<CopyEnd> AttemptAsync(bool isLive, CancellationToken cancel)
    {
        var isEmpty = !Directory.Exists(copy.Folder) || !Directory.EnumerateFileSystemEntries(copy.Folder).Any();
        if (isEmpty || await Rsync.CanUpdateSparselyAsync(copy.Program, cancel))
        {
            return await OnceAsync(copy, cancel);
        }

        if (isLive)
        {
            var sparse = await OnceAsync(copy with { SetsTimes = false }, cancel);
            if (!sparse.IsComplete(isLive) && !sparse.IsDisturbed)
            {
                return sparse;
            }
        }

        return await OnceAsync(copy with { IsSparse = false }, cancel);
    }

    /// <summary>
    /// Rsync talks to the source node through two pipes. That node's error describes a lost connection better than rsync's own.
    /// </summary>
    private async Task<CopyEnd> OnceAsync(HomeCopy run, CancellationToken cancel)
    {
        await using var up = new AnonymousPipeServerStream(PipeDirection.In);
        await using var down = new AnonymousPipeServerStream(PipeDirection.Out);
        var command = run.Command(JoinedProgram.PathOf(up), JoinedProgram.PathOf(down));
        using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var heard = new Pipe();
        var joining = source.JoinAsync(HomeCopy.Module, up, heard.Writer.AsStream(), life.Token);
        var passing = PassOnAsync(heard.Reader.AsStream(), down, life);
        var end = await RunAsync(command, life.Token, cancel);
        up.DisposeLocalCopyOfClientHandle();
        down.DisposeLocalCopyOfClientHandle();
        await life.CancelAsync();
        await passing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new CopyEnd(end, await joining, source.Name);
    }

    /// <summary>The source always sends something, if only keep-alives. If it sends nothing, its rsync is hung.</summary>
    private async Task PassOnAsync(Stream heard, Stream down, CancellationTokenSource life)
    {
        await using (down)
        {
            var buffer = new byte[BufferBytes];
            for (int read; (read = await heard.ReadAsync(buffer, life.Token)) > 0;)
            {
                life.CancelAfter(copy.Patience);
                await down.WriteAsync(buffer.AsMemory(0, read), life.Token);
            }
        }
    }

    /// <summary>If the guard exits, rsync dies with it. The next guard can run it again.</summary>
    private async Task<JoinedEnd> RunAsync(BoundedCommand command, CancellationToken life, CancellationToken cancel)
    {
        try
        {
            return await new JoinedProgram(command, driver).RunAsync((_, _) => Task.CompletedTask, progress.FollowAsync, life);
        }
        catch (DriverException lost)
        {
            return new JoinedEnd(null, lost.Message);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return new JoinedEnd(null, string.Create(CultureInfo.InvariantCulture, $"rsync on {source.Name} has sent nothing for {copy.Patience.TotalSeconds:0} s"));
        }
    }
}
