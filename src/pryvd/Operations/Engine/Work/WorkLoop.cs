using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>
/// Reads the work that jobs assign to this node (R9) from the local copy of the state and dispatches it until it is done.
/// </summary>
internal sealed class WorkLoop(AgentParts parts, IReadOnlyList<WorkKind> kinds, BackupWork backups)
{
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan BusyPace = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan TidyPace = TimeSpan.FromSeconds(2);

    /// <summary>A longer gap between cleanups means that the cluster time jumped or this node was not running.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromHours(1);

    /// <summary>How often the last-used timestamp is written to the data disk.</summary>
    private const long UsedEachMs = 60_000;

    private readonly LeftTakeOver _takeOver = new(parts);
    private readonly ReturnedProjects _returned = new(parts);
    private readonly CopyCatalog _catalog = CopyCatalog.Of(parts.Session);
    private readonly CopyRetention _retention = new(CopyCatalog.Of(parts.Session));
    private readonly ConcurrentDictionary<string, string> _problems = new(StringComparer.Ordinal);
    private WorkRunner? _runner;
    private DateTimeOffset _tidiedAt;
    private Task _tidying = Task.CompletedTask;
    private Task _lettingGo = Task.CompletedTask;

    private ILogger Log => parts.Session.Parts.Logger;

    private ClusterState State => parts.Session.Store.Read().State;

    /// <summary>
    /// Runs until cancelled. Work that has started continues. The loop awaits nothing slow, because an instance may be paused
    /// until the next work starts.
    /// </summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        // The runner survives a failure of this loop, so that running work is not started twice.
        var runner = _runner ??= new WorkRunner(kinds, parts.Work, Reboot.BootMark, FindAsync, Log);
        for (var tidiedAt = 0L; ;)
        {
            var state = State;
            var wanted = JobWork.For(state, parts.Self.Node);
            runner.Look(wanted, cancel);
            if (Stopwatch.GetElapsedTime(tidiedAt) > TidyPace)
            {
                tidiedAt = Stopwatch.GetTimestamp();
                _takeOver.Look(cancel);
                _returned.Look(cancel);
                _tidying = _tidying.IsCompleted ? Task.Run(() => TryAsync("Could not clean up the files that operations left on this node", TidyAsync, cancel), cancel) : _tidying;
                _lettingGo = _lettingGo.IsCompleted ? Task.Run(() => TryAsync("Could not thaw writes that were frozen for a backup (will retry)", stop => LetWritesGoAsync(wanted, stop), cancel), cancel) : _lettingGo;
            }

            await MoreAsync(state.Jobs, cancel);
        }
    }

    /// <summary>Waits for the poll interval. While jobs are running, a change to them ends the wait at once.</summary>
    private async Task MoreAsync(ImmutableSortedDictionary<long, Job> known, CancellationToken cancel)
    {
        var isBusy = known.Values.Any(job => job.IsOpen);
        for (var began = Stopwatch.GetTimestamp(); ReferenceEquals(State.Jobs, known) && Stopwatch.GetElapsedTime(began) < Pace;)
        {
            await Task.Delay(isBusy ? BusyPace : Pace, cancel);
        }
    }

    /// <summary>
    /// A node that is catching up sees outdated work, so nothing starts before the leader has confirmed the read index (O4).
    /// </summary>
    private async Task<Job?> FindAsync(long job, JobWork work) =>
        (parts.Work.Find(work.Id) is not null || await parts.Session.ReadIndexAsync() is not null) && State.Jobs.GetValueOrDefault(job) is { IsOpen: true } found && found.Work == work ? found : null;

    /// <summary>Failed work is retried at the next poll. Each distinct error is logged once.</summary>
    private async Task TryAsync(string otherwise, Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        try
        {
            await work(cancel);
            _problems.TryRemove(otherwise, out _);
        }
        catch (Exception failure) when (!cancel.IsCancellationRequested)
        {
            if (_problems.GetValueOrDefault(otherwise) != failure.Message)
            {
                Log.LogWarning("{What}: {Reason}", otherwise, failure.Message);
            }

            _problems[otherwise] = failure.Message;
        }
    }

    private async Task TidyAsync(CancellationToken cancel)
    {
        var now = parts.Session.Time.Now;
        if (now - _tidiedAt > LongestPause)
        {
            _retention.RunningSince = now;
        }

        _tidiedAt = now;

        // A node that has not heard from a leader since it started has only its own clock, not the cluster time.
        if (parts.Session.LeaderSilence is not null && Directory.Exists(parts.Self.Paths.Homes))
        {
            parts.Session.Parts.UseHomes(now.ToUnixTimeMilliseconds(), UsedEachMs);
        }

        // A machine that was switched off may hold the last copy of data that was lost in the meantime. Only the current state
        // shows that, so catch up before deleting.
        var copies = _catalog.Scan();
        var decisions = _retention.Plan(copies, State, now);
        if (decisions.Any(decision => decision.Action == RetentionAction.Delete))
        {
            var isCurrent = await parts.Session.ReadIndexAsync().WaitAsync(cancel) is not null;
            decisions = isCurrent
                ? _retention.Plan(copies, State, now)
                : [.. decisions.Where(decision => decision.Action != RetentionAction.Delete || decision.Copy.Role == CopyRole.Trash)];
        }

        foreach (var said in _retention.Apply(decisions))
        {
            Log.LogInformation("{Message}", said);
        }

        var remaining = decisions.Count == 0 ? copies : _catalog.Scan();
        parts.LeftData.All = [.. CopyRetention.BlockingMounts(decisions), .. CopyRetention.LeftBehind(remaining)];
        CopyStore.DeleteStaleRecords(parts.Self.Paths);
        UserBackups.Tidy(parts.Self.Paths, State);
        DeleteOutputBefore(parts.Self.Paths.Logs, State.Jobs.Keys.FirstOrDefault());
    }

    /// <summary>Deletes the output of jobs that are no longer retained.</summary>
    /// <param name="logs">The folder with the output of everything that runs on this node.</param>
    /// <param name="job">The oldest retained job.</param>
    internal static void DeleteOutputBefore(string logs, long job)
    {
        foreach (var folder in JobWork.FoldersBefore(job, Directory.EnumerateDirectories(logs)).ToList())
        {
            WholeFolder.Delete(folder);
        }
    }

    private async Task LetWritesGoAsync(IEnumerable<(long Job, JobWork Work)> wanted, CancellationToken cancel)
    {
        foreach (var problem in await backups.LetWritesGoAsync(wanted.Select(item => item.Work), cancel))
        {
            Log.LogWarning("{Problem}", problem);
        }
    }
}
