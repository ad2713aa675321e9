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

/// <summary>What jobs want of this node (R9), read from its own copy of the state and handed on until it is done.</summary>
internal sealed class WorkLoop(AgentParts parts, IReadOnlyList<WorkKind> kinds, BackupWork backups)
{
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan BusyPace = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan TidyPace = TimeSpan.FromSeconds(2);

    /// <summary>After a longer one the cluster's time has leapt, or this node did not run.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromHours(1);

    /// <summary>How exactly a disk says how old it is.</summary>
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

    /// <summary>Runs until cancelled. What was begun goes on. Nothing is awaited here that takes long: an instance may stand still for what comes next.</summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        // After a failure of this loop, what runs is known still, and not begun a second time.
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
                _tidying = _tidying.IsCompleted ? Task.Run(() => TryAsync("What operations left on this node could not be tidied up", TidyAsync, cancel), cancel) : _tidying;
                _lettingGo = _lettingGo.IsCompleted ? Task.Run(() => TryAsync("Writes that were held for a backup wait for the next look", stop => LetWritesGoAsync(wanted, stop), cancel), cancel) : _lettingGo;
            }

            await MoreAsync(state.Jobs, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>While jobs run, what changes with them is seen at once.</summary>
    private async Task MoreAsync(ImmutableSortedDictionary<long, Job> known, CancellationToken cancel)
    {
        var isBusy = known.Values.Any(job => job.IsOpen);
        for (var began = Stopwatch.GetTimestamp(); ReferenceEquals(State.Jobs, known) && Stopwatch.GetElapsedTime(began) < Pace;)
        {
            await Task.Delay(isBusy ? BusyPace : Pace, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>A node that catches up reads what was wanted long ago: nothing begins before the leader has said how far the state goes (O4).</summary>
    private async Task<Job?> FindAsync(long job, JobWork work) =>
        (parts.Work.Find(work.Id) is not null || await parts.Session.ReadIndexAsync().ConfigureAwait(false) is not null) && State.Jobs.GetValueOrDefault(job) is { IsOpen: true } found && found.Work == work ? found : null;

    /// <summary>What fails is tried again at the next look; each problem is logged once.</summary>
    private async Task TryAsync(string otherwise, Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        try
        {
            await work(cancel).ConfigureAwait(false);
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

        // A node that has heard of no leader since its start knows no time but that of its own clock.
        if (parts.Session.LeaderSilence is not null && Directory.Exists(parts.Self.Paths.Homes))
        {
            parts.Session.Parts.UseHomes(now.ToUnixTimeMilliseconds(), UsedEachMs);
        }

        // On a machine that was off there may be the last copy of what was lost meanwhile, and only the state of now knows that.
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

    /// <summary>Output is kept as long as its job is.</summary>
    /// <param name="logs">The folder with the output of all that runs here.</param>
    /// <param name="job">The oldest that is kept.</param>
    internal static void DeleteOutputBefore(string logs, long job)
    {
        foreach (var folder in JobWork.FoldersBefore(job, Directory.EnumerateDirectories(logs)).ToList())
        {
            WholeFolder.Delete(folder);
        }
    }

    private async Task LetWritesGoAsync(IEnumerable<(long Job, JobWork Work)> wanted, CancellationToken cancel)
    {
        foreach (var problem in await backups.LetWritesGoAsync(wanted.Select(item => item.Work), cancel).ConfigureAwait(false))
        {
            Log.LogWarning("{Problem}", problem);
        }
    }
}
