using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>
/// This node's tasks for backups (S5). Restic runs in a child process of the guard, so a backup continues when the daemon
/// restarts. That process also freezes the component's writes during the backup. If it is killed, this class thaws them.
/// </summary>
/// <param name="parts">The context of the node's agent.</param>
/// <param name="programs">Runs the processes that access the repository.</param>
internal sealed class BackupWork(AgentParts parts, BackupPrograms programs)
{
    /// <summary>Disk space that must remain free for this node's log and state.</summary>
    private const long SpareBytes = 64L << 20;

    private readonly HeldWrites _writes = new(parts.Self.Paths, parts.Hooks, parts.Driver);
    private readonly OwnCopies _copies = new(parts.Self.Paths, parts.Hooks, parts.Driver);

    public IEnumerable<WorkKind> Kinds => [programs.KindOf(JobWork.Save, SaveAsync), programs.KindOf(JobWork.Tidy, TidyAsync)];

    /// <summary>Deletes what this node remembers of the last backups of instances that it no longer has.</summary>
    public PeriodicTask Cleanup => new("the cleanup after backups", TimeSpan.FromHours(1), () =>
    {
        var paths = parts.Self.Paths;
        var needed = parts.Session.Store.Read().State.Running.Assignments.On(parts.Self.Node).Select(held => paths.SavedBefore(held.Instance));
        var folder = Path.GetDirectoryName(paths.SavedBefore(new InstanceId("any", 0)))!;
        foreach (var file in Directory.Exists(folder) ? Directory.GetFiles(folder).Except(needed) : [])
        {
            File.Delete(file);
        }
    }) { DelaysFirstRun = true };

    private string StateFolder => $"{parts.Self.Paths.Data}/backup";

    /// <summary>Thaws writes that were frozen for a job that ended while this node was down.</summary>
    /// <param name="wanted">This node's current tasks.</param>
    /// <param name="cancel">Cancels the operation.</param>
    /// <returns>Messages about problems that an operator must fix.</returns>
    public Task<IReadOnlyList<string>> LetWritesGoAsync(IEnumerable<JobWork> wanted, CancellationToken cancel)
    {
        var state = parts.Session.Store.Read().State;
        return _writes.LetOthersGoAsync(state, parts.Self.Node, wanted.Where(work => work.Action == JobWork.Save).Select(work => programs.FindHeld(work.Command)).OfType<Assignment>().Select(held => held.Instance)
            .Concat(state.Jobs.Values.Where(job => job.IsOpen).SelectMany(job => job.Subjects).Select(JobRules.InstanceOf).OfType<InstanceId>()).ToHashSet(), cancel);
    }

    private async Task<string> SaveAsync(WorkAsk ask, CancellationToken cancel)
    {
        var saving = programs.RunAsync(ask, stop => ask.Work.Command == SavedCopy.ClusterSubject ? SaveStateAsync(stop) : SaveInstanceAsync(ask.Job.Id, programs.Held(ask.Work.Command), stop), cancel);

        // Writes must be thawed whatever the outcome.
        await ((Task)saving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var problem = await EndAsync(ask);
        return problem is null ? await saving : throw new WorkException($"{(saving.IsCompletedSuccessfully ? await saving : saving.Exception?.InnerException?.Message ?? "it was cancelled")}; {problem}");
    }

    /// <summary>Deletes temporary files and thaws writes. Returns an error message, or null.</summary>
    private async Task<string?> EndAsync(WorkAsk ask)
    {
        ask.Over.ThrowIfCancellationRequested();
        if (ask.Work.Command == SavedCopy.ClusterSubject)
        {
            CopyStore.Delete(StateFolder);
        }

        return programs.FindHeld(ask.Work.Command) is { } held ? await _writes.LetGoAsync(held, ask.Over) : null;
    }

    private Task<string> TidyAsync(WorkAsk ask, CancellationToken cancel)
    {
        var state = parts.Session.Store.Read().State;
        var order = new BackupOrder { Action = BackupOrder.Tidy, Subject = Places.NameOf(state.Cluster!), Keep = BackupSettings.Of(state.Vars).Keep };
        order = order with { Subjects = BackupSubjects.Create(BackupJob.Scheduled(state), BackupJob.Unscheduled(state)) };
        return programs.RunAsync(ask, _ => Task.FromResult<SaveOrder>(new("/", order)), cancel);
    }

    private async Task<SaveOrder> SaveInstanceAsync(long job, Assignment held, CancellationToken cancel)
    {
        var home = parts.Self.Paths.Home(held.Instance);
        if (HomeFolders.Problem(held, home) is { } lost)
        {
            throw new WorkException($"{held.Instance} has no data on {parts.Self.Name}: {lost.TrimEnd('.')}");
        }

        var order = programs.Saving(held.Instance.First.ToString(), held.Generation, ".");
        if (await _copies.PrepareAsync(job, held, cancel) is { } copy)
        {
            return new SaveOrder(copy.Folder, order) { Around = copy.Hooks };
        }

        var moment = TimeSpan.FromMilliseconds(parts.Session.Store.Read().State.Settings.HoldMs);
        return await _writes.PrepareAsync(held, moment, cancel) is { } around
            ? new SaveOrder(home, order with { Beside = parts.Self.Paths.Arriving(held.Instance, job), Before = parts.Self.Paths.SavedBefore(held.Instance), IsWritten = around.Before is null }) { Around = around }
            : new SaveOrder(home, order);
    }

    private async Task<SaveOrder> SaveStateAsync(CancellationToken cancel)
    {
        Directory.CreateDirectory(StateFolder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        Directory.CreateDirectory(parts.Self.Paths.Artifacts);
        var file = $"{StateFolder}/{SavedCopy.StateFile}";
        File.Delete(file);
        RequireRoom();
        await Task.Run(() => parts.Session.Store.SaveSnapshot(file, cancel), cancel);
        return new SaveOrder(parts.Self.Paths.Data, programs.Saving(SavedCopy.ClusterSubject, 0, Path.GetRelativePath(parts.Self.Paths.Data, file), Path.GetFileName(parts.Self.Paths.Artifacts)));
    }

    /// <summary>Ensures that the copy of the state does not take disk space that the node needs.</summary>
    private void RequireRoom()
    {
        var needed = new DirectoryInfo(parts.Self.Paths.Data).EnumerateFiles("state-*").Sum(file => file.Length);
        var free = new DriveInfo(StateFolder).AvailableFreeSpace - SpareBytes;
        if (needed > free)
        {
            throw new WorkException($"not enough free space for a copy of the state on {parts.Self.Name}: it needs {Quantities.Show(needed)}, and only {Quantities.Show(Math.Max(0, free))} is usable; free some space there");
        }
    }
}
