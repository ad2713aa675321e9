using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Mirror;
using Pryvd.Mirror.Control;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;
using Pryvd.Sessions;

namespace Pryvd.Agent.Mirroring;

/// <summary>
/// Mounts and unmounts the mirrors over this node's data folders. Both happen only while no process of the instance runs, because
/// such a process would keep writing behind the mount.
/// </summary>
internal sealed class MirrorSenders(
    ClusterSession session,
    AgentPaths paths,
    IDriver driver,
    LeaderCalls leader,
    RestartHistory restarts
)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MountCheckInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<InstanceId, Entry> _entries = new();
    private readonly MirrorLauncher _launcher = new(paths, driver);
    private readonly UserLocks _offers = new();
    private Deadline _nextMountCheck = Deadline.In(MountCheckInterval);

    public SyncMonitor Monitor { get; } = new(session);

    public CrashedHomes Crashes { get; } = new(session, paths);

    public PeriodicTask Periodic => new("supervising mirrors", Interval, SuperviseAsync);

    private ClusterState State => session.Store.Read().State;

    /// <summary>Applies the patch that a restore has begun, through the mirror if the instance has one.</summary>
    /// <exception cref="IOException">The restore is not finished.</exception>
    public async Task ApplyPatchAsync(InstanceId instance, CancellationToken cancel)
    {
        var entry = _entries.GetOrAdd(instance, _ => new Entry());
        await entry.Gate.WaitAsync(cancel);
        try
        {
            await PrepareHomeAsync(instance, entry, cancel);
        }
        finally
        {
            entry.Gate.Release();
        }
    }

    /// <summary>
    /// Prepares the data folder for the start of a process. It stays as it is until the result is disposed. A patch that a crash has
    /// interrupted is finished first, so that no process sees half of a restore.
    /// </summary>
    /// <exception cref="IOException">The process must not start.</exception>
    public async Task<IDisposable?> UseForStartAsync(InstanceId instance, CancellationToken cancel)
    {
        if (
            !IsWanted(instance)
            && Find(instance) is not { History.Sync.IsMirrored: true }
            && !Directory.Exists(paths.MirrorSender(instance))
            && !new PendingPatch(paths.Home(instance)).Exists
        )
        {
            FormerMirror.Of(paths.Home(instance))?.Discard();
            return null;
        }

        var entry = _entries.GetOrAdd(instance, _ => new Entry());
        await entry.Gate.WaitAsync(cancel);
        try
        {
            await PrepareHomeAsync(instance, entry, cancel);
            return entry.BeginStart();
        }
        finally
        {
            entry.Gate.Release();
        }
    }

    /// <summary>Unmounts the mirror of an instance without processes. It is not mounted again until the result is disposed.</summary>
    public async Task<IDisposable> SuspendAsync(InstanceId instance, CancellationToken cancel)
    {
        var entry = _entries.GetOrAdd(instance, _ => new Entry());
        await entry.Gate.WaitAsync(cancel);
        var suspension = new Suspension(entry);
        try
        {
            if (await IsIdleAsync(instance, entry, cancel))
            {
                await Task.Run(() => MirrorMount.Remove(paths.Home(instance)), cancel);
            }

            return suspension;
        }
        catch
        {
            suspension.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Tells the sender where its standby listens. During a handover, only the relay talks to the sender. A handover begins with an
    /// offer, so the lock keeps an earlier call from giving the sender the cluster's record after that.
    /// </summary>
    public async Task SetTargetAsync(InstanceId instance, StandbyTarget target, CancellationToken cancel)
    {
        using var offering = await _offers.EnterAsync(instance, "", cancel);
        using var sender = Connect(instance);
        if (sender is null || Find(instance) is not { } assignment)
        {
            throw Rpc.Errors.Conflict($"The mirror of {instance} is not running on {session.NodeName}.");
        }

        if (new PendingPatch(paths.Home(instance)).Exists)
        {
            throw Rpc.Errors.Conflict($"The data of {instance} is being restored.");
        }

        _entries.GetOrAdd(instance, _ => new Entry()).Handover.Offer(assignment, target);
        if (assignment.History.Sync.Next is null)
        {
            await sender.CallAsync(SyncRelay.RequestFor(assignment) with { Target = target }, cancel);
        }
    }

    private async Task PrepareHomeAsync(InstanceId instance, Entry entry, CancellationToken cancel)
    {
        if (MustLeaveUnmounted(instance))
        {
            throw new IOException($"{Gates.HomeHasCrashed}, and its standby may have newer data");
        }

        await ReconcileAsync(instance, entry, mayMount: true, cancel);
        await FinishPatchAsync(instance, cancel);
    }

    private Assignment? Find(InstanceId instance) =>
        State.Running.Assignments.Find(instance) is { } found && found.Node.Value == session.NodeId ? found : null;

    private ControlConnection? Connect(InstanceId instance) =>
        ControlConnection.TryOpen(MirrorMount.SocketIn(paths.MirrorSender(instance)));

    private bool IsWanted(InstanceId instance) => Find(instance) is { } assignment && Standbys.WantsMirror(assignment.Spec);

    private bool MustLeaveUnmounted(InstanceId instance) => Crashes.Judge(instance) is CrashVerdict.Wait or CrashVerdict.FailOver;

    private async Task SuperviseAsync(CancellationToken cancel)
    {
        Monitor.Observe(State);
        Crashes.Prune(instance => Find(instance) is not null);
        var recorded = State
            .Running.Assignments.On(new NodeId(session.NodeId))
            .Where(assignment => assignment.History.Sync.IsMirrored);
        var folders = Directory.Exists(paths.Mirrors) ? Directory.GetDirectories(paths.Mirrors) : [];
        var instances = folders
            .Select(AgentPaths.InstanceOfSender)
            .OfType<InstanceId>()
            .Union(recorded.Select(assignment => assignment.Instance));
        var mounts = !_entries.IsEmpty && _nextMountCheck.IsExpired ? MountTable.Read() : null;
        _nextMountCheck = mounts is null ? _nextMountCheck : Deadline.In(MountCheckInterval);
        foreach (var instance in instances)
        {
            var entry = _entries.GetOrAdd(instance, _ => new Entry());
            var isDue = entry.Relay.IsCompleted || Find(instance) is null || mounts?.IsMirror(paths.Home(instance)) == false;
            if (entry.Supervision.IsCompleted && isDue)
            {
                var finished = entry.Supervision;
                entry.Supervision = Task.Run(() => SuperviseAsync(instance, entry, cancel), cancel);
                await finished;
            }
        }

        foreach (var unused in _entries.Where(item => Find(item.Key) is null && !Directory.Exists(paths.MirrorSender(item.Key))))
        {
            _entries.TryRemove(unused);
        }

        session.Problems.RemoveWhere(warning =>
            warning.Kind == NodeWarningKind.MirrorFailed
            && InstanceId.TryParse(warning.Subject, out var instance)
            && !IsWanted(instance)
        );
    }

    /// <summary>A stopped instance is mirrored too, because operators and hooks can change its files.</summary>
    private async Task SuperviseAsync(InstanceId instance, Entry entry, CancellationToken cancel)
    {
        await entry.Gate.WaitAsync(cancel);
        try
        {
            var mayMount =
                session.Context.Trust.IsVerified
                && Find(instance) is { History.Sync.IsMirrored: true }
                && JobRules.OpenJobOn(State, instance) is null
                && !MustLeaveUnmounted(instance);
            await ReconcileAsync(instance, entry, mayMount, cancel);
            if (mayMount)
            {
                await FinishPatchAsync(instance, cancel);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException)
        {
            Warn(instance, failure.Message);
        }
        finally
        {
            entry.Gate.Release();
        }
    }

    private async Task ReconcileAsync(InstanceId instance, Entry entry, bool mayMount, CancellationToken cancel)
    {
        var (home, folder) = (paths.Home(instance), paths.MirrorSender(instance));
        if (MirrorLauncher.IsRunning(folder) && !MountTable.Read().IsMirror(home))
        {
            await EndDetachedSenderAsync(instance, entry, cancel);
        }

        if (MirrorLauncher.IsRunning(folder))
        {
            StartRelay(instance, entry, cancel);
            var isRenewed = mayMount && MirrorLauncher.FindOutdated(folder) is not null;
            if ((IsWanted(instance) && !isRenewed) || !await IsIdleAsync(instance, entry, cancel))
            {
                return;
            }

            await Task.Run(() => MirrorMount.Remove(home), cancel);
        }

        await entry.Relay.WaitAsync(Timeout, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await RemoveDeadMountAsync(instance, entry, cancel);
        if (!IsWanted(instance))
        {
            DirectoryTree.Delete(folder);
        }

        // If the data is lost, the record must stay as it is for the failover.
        if (!mayMount || Find(instance) is not { } assignment || HomeFolders.FindDataError(assignment, home) is not null)
        {
            return;
        }

        if (IsWanted(instance) && await TryMountAsync(instance, entry, cancel))
        {
            StartRelay(instance, entry, cancel);
            return;
        }

        await RemoveDeadMountAsync(instance, entry, cancel);
        FormerMirror.Of(home)?.Discard();
        MirrorChangeLog.Delete(home);
        await RecordNoMirrorAsync(instance, cancel);
    }

    /// <summary>Applies the changes of a restore that has begun. The mirror is in place by now, if the instance has one.</summary>
    private async Task FinishPatchAsync(InstanceId instance, CancellationToken cancel)
    {
        var patch = new PendingPatch(paths.Home(instance));
        if (
            !patch.Exists
            || Find(instance) is not { } assignment
            || HomeFolders.FindDataError(assignment, patch.Home) is not null
        )
        {
            return;
        }

        var command = MirrorLauncher.CommandFor(Mirror.Views.PatchProgram.Apply, patch.Home, patch.Path);
        if (
            await (command with { Driver = driver, MaxOutput = 1_000, IncludesStderr = true }).RunAsync(cancel) is
            { ExitCode: not 0 } end
        )
        {
            throw new IOException($"the restore of its data is not finished: {end.LastLine}");
        }

        await Task.Run(() => OwnershipMapper.Remap(patch.Home, assignment), cancel);
        await RecordMissingWritesAsync(instance, cancel);
        await Task.Run(patch.End, cancel);
    }

    private async Task<bool> TryMountAsync(InstanceId instance, Entry entry, CancellationToken cancel)
    {
        var home = paths.Home(instance);
        try
        {
            if (!await IsIdleAsync(instance, entry, cancel))
            {
                Warn(
                    instance,
                    entry.MountError
                        ?? $"its data was in use. Run '{Suggestion.Stop.For(instance.Component)}', and start it again"
                );
                return false;
            }

            if (MountTable.Read().FindIn(home) is not null || FileStat.FromPath(home) is not { IsFolder: true })
            {
                throw new IOException($"{home} is a link, or has a file system mounted in it");
            }

            string[] history = FormerMirror.Of(home) is { } former ? [former.Work] : [];
            string[] arguments =
            [
                .. history,
                MirrorProgram.ChangesPrefix + MirrorChangeLog.PathFor(home),
                $"{MirrorProgram.AfterPrefix}{Find(instance)?.History.Sync.Stream}",
            ];
            (await _launcher.StartAsync(paths.MirrorSender(instance), MirrorProgram.Send, home, cancel, arguments)).Dispose();
            if (FormerMirror.Of(home) is { IsContinued: false, IsInterrupted: false } refused)
            {
                refused.Discard();
            }

            if (!MountTable.Read().IsMirror(home))
            {
                await Task.Run(() => MirrorMount.Remove(home), cancel);
                throw new IOException("the daemon does not see the mounts that the guard makes");
            }

            entry.MountError = null;
            Crashes.OnMounted(instance);
            return true;
        }
        catch (IOException failure)
        {
            Warn(instance, entry.MountError = failure.Message);
            return false;
        }
    }

    private void StartRelay(InstanceId instance, Entry entry, CancellationToken cancel)
    {
        if (entry.Relay.IsCompleted && Connect(instance) is { } sender)
        {
            entry.Relay = Task.Run(() => RelayAsync(instance, sender, entry.Handover, cancel), CancellationToken.None);
            session.Problems.Set($"mirror of {instance}", null);
        }
    }

    private async Task RelayAsync(
        InstanceId instance,
        ControlConnection sender,
        StandbyHandover handover,
        CancellationToken cancel
    )
    {
        var task = $"renewing the mirror of {instance}";
        var isOutdated = MirrorExecutable.IsOutdated(sender.Pid);
        session.Problems.Set(task, isOutdated ? new NodeWarning(NodeWarningKind.GuardOutdated, $"{instance}") : null);
        try
        {
            await RelayOf(instance).RunAsync(sender, Monitor, handover, cancel);
        }
        finally
        {
            session.Problems.Set(task, null);
        }
    }

    /// <summary>The instance's open files are useless without their sender, so its processes are killed. The agent restarts them.</summary>
    private async Task RemoveDeadMountAsync(InstanceId instance, Entry entry, CancellationToken cancel)
    {
        var (home, folder) = (paths.Home(instance), paths.MirrorSender(instance));
        if (!MountTable.Read().IsMirror(home))
        {
            return;
        }

        session.Context.Logger.LogWarning(
            "The mirror of {Instance} has exited, so the instance restarts. See {Log}.",
            instance,
            MirrorLauncher.LogIn(folder)
        );
        await KillProcessesAsync(instance, entry, cancel);
        await _launcher.UnmountAsync(folder, home, cancel);
        CountRestart(instance, $"its mirror exited or was killed; see {MirrorLauncher.LogIn(folder)} on {session.NodeName}");
    }

    /// <summary>The agent takes processes that the daemon has killed for stopped, and would not count them.</summary>
    private void CountRestart(InstanceId instance, string cause)
    {
        if (Find(instance) is { Wanted: true })
        {
            // The ids of real runs are positive.
            restarts.Count(instance, run: -session.Time.NowMs, cause);
        }
    }

    /// <summary>
    /// A sender outlives its mount while another mount namespace has a copy of it. Processes of the instance may use either that
    /// copy or the plain folder, so they restart too.
    /// </summary>
    private async Task EndDetachedSenderAsync(InstanceId instance, Entry entry, CancellationToken cancel)
    {
        session.Context.Logger.LogWarning("The mirror of {Instance} was unmounted, so it restarts with the instance.", instance);
        using (var sender = Connect(instance))
        {
            if (sender is { Pid: > 0 })
            {
                _ = Sys.Kill(sender.Pid, PosixSignals.Kill);
            }
        }

        await KillProcessesAsync(instance, entry, cancel);
        for (var deadline = Deadline.In(Timeout); MirrorLauncher.IsRunning(paths.MirrorSender(instance)); )
        {
            await WaitAsync(deadline, "its mirror was unmounted, and has not exited yet", cancel);
        }

        MirrorChangeLog.Delete(paths.Home(instance));
    }

    private async Task KillProcessesAsync(InstanceId instance, Entry entry, CancellationToken cancel)
    {
        for (var deadline = Deadline.In(Timeout); !await IsIdleAsync(instance, entry, cancel); )
        {
            foreach (var run in await RunsOfAsync(instance, cancel))
            {
                await driver.StopAsync(run.Instance, run.Run, new StopPolicy("SIGKILL", GraceMs: 0), cancel);
            }

            await WaitAsync(deadline, "its mirror has exited, and its processes have not ended yet", cancel);
        }
    }

    /// <summary>Nothing may write to the plain folder while the cluster could take the standby to be in sync.</summary>
    private async Task RecordNoMirrorAsync(InstanceId instance, CancellationToken cancel)
    {
        var relay = RelayOf(instance);
        for (var deadline = Deadline.In(Timeout); Find(instance)?.History.Sync is { IsMirrored: true } sync; )
        {
            if (!await relay.TryRecordAsync(new SyncRecord(sync.Epoch, Stream: 0, InSync: false), cause: "", cancel))
            {
                await WaitAsync(deadline, "no leader has recorded that its writes are not mirrored any more", cancel);
            }
        }
    }

    /// <summary>Until now, a failover would have found the data from before the restore, with every write of the service.</summary>
    private async Task RecordMissingWritesAsync(InstanceId instance, CancellationToken cancel)
    {
        var relay = RelayOf(instance);
        for (var deadline = Deadline.In(Timeout); Find(instance)?.History.Sync is { HasAllWrites: true } sync; )
        {
            if (
                !await relay.TryRecordAsync(
                    new SyncRecord(sync.Epoch, sync.Stream, InSync: false),
                    "its data was restored",
                    cancel
                )
            )
            {
                await WaitAsync(deadline, "no leader has recorded that the standby lacks the restored data", cancel);
            }
        }
    }

    private SyncRelay RelayOf(InstanceId instance) => new(session, leader, instance, new PendingPatch(paths.Home(instance)));

    private static Task WaitAsync(Deadline deadline, string failure, CancellationToken cancel) =>
        deadline.IsExpired ? throw new IOException(failure) : Task.Delay(PollInterval, TimeProvider.System, cancel);

    private async Task<bool> IsIdleAsync(InstanceId instance, Entry entry, CancellationToken cancel) =>
        !entry.IsStarting && (await RunsOfAsync(instance, cancel)).Count == 0;

    private async Task<List<DriverInstance>> RunsOfAsync(InstanceId instance, CancellationToken cancel) =>
        [.. (await driver.ListAsync(cancel)).Where(run => run.Instance.Parent == instance && run.End is null)];

    private void Warn(InstanceId instance, string reason) =>
        session.Problems.Set(
            $"mirror of {instance}",
            new NodeWarning(NodeWarningKind.MirrorFailed, $"{instance}") { Detail = reason }
        );

    private sealed class Suspension(Entry entry) : IDisposable
    {
        public void Dispose() => entry.Gate.Release();
    }

    /// <summary>Disposing an entry ends one start.</summary>
    private sealed class Entry : IDisposable
    {
        private int _starts;

        public SemaphoreSlim Gate { get; } = new(1);

        public StandbyHandover Handover { get; } = new();

        public Task Relay { get; set; } = Task.CompletedTask;

        public Task Supervision { get; set; } = Task.CompletedTask;

        /// <summary>Why the last mount failed, or null.</summary>
        public string? MountError { get; set; }

        public bool IsStarting => Volatile.Read(ref _starts) > 0;

        public Entry BeginStart()
        {
            Interlocked.Increment(ref _starts);
            return this;
        }

        public void Dispose() => Interlocked.Decrement(ref _starts);
    }
}
