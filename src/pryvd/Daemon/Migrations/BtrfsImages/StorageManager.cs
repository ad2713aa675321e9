using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Mirroring;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Mirror.Control;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Sessions;

namespace Pryvd.Agent.Storage;

/// <summary>
/// Keeps the <see cref="SnapshotStorage"/> of release 0.7 mounted and large enough. Once all nodes can mirror, it copies the data
/// to the plain disk, and switches over when nothing uses it.
/// </summary>
internal sealed class StorageManager(
    ClusterSession session,
    AgentPaths paths,
    IDriver driver,
    MirrorSenders senders,
    MirrorReceiver receiver
)
{
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ShrinkInterval = TimeSpan.FromSeconds(10);

    /// <summary>Bounds the changes that a restart must copy, and how long deleted data stays in the copy.</summary>
    private static readonly TimeSpan CopyInterval = TimeSpan.FromHours(1);

    private static readonly TimeSpan UserTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan UserPollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan CopyTimeout = TimeSpan.FromDays(1);
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    private ClusterState State => session.Store.Read().State;

    private NodeId Self => new(session.NodeId);

    /// <summary>Mounts all storage. Until then, the node would report that it does not have the data.</summary>
    public Task MountAllAsync(CancellationToken cancel) =>
        Task.WhenAll(SnapshotStorage.All(paths.Homes).Select(storage => MountAsync(storage.Component, cancel)));

    /// <summary>Prepares the component's folder for the start of a process. A failover does not wait for a switch.</summary>
    public Task<IDisposable> UseForStartAsync(InstanceId instance, CancellationToken cancel) =>
        UseAsync(instance.Component, maySwitch: _entries.GetValueOrDefault(instance.Component)?.IsCopied == true, cancel);

    /// <summary>Prepares the component's folder for a standby, which leaves its image before a mirror fills it.</summary>
    public async Task<IDisposable> UseForStandbyAsync(string component, CancellationToken cancel)
    {
        if (_entries.GetValueOrDefault(component) is { } entry && !HasLocalInstance(component))
        {
            await MoveOutAsync(entry, cancel);
        }

        return await UseAsync(component, cancel);
    }

    /// <summary>Mounts the component's storage, if it has one. The folder is not replaced until the result is disposed.</summary>
    public Task<IDisposable> UseAsync(string component, CancellationToken cancel) =>
        UseAsync(component, maySwitch: false, cancel);

    /// <exception cref="IOException">The component's folder does not show its data.</exception>
    public void RequireMounted(string component)
    {
        if (new SnapshotStorage(paths.HomesOf(component)) is { NeedsMount: true } storage)
        {
            throw new IOException($"{storage.Image} is not mounted: {EntryOf(component).Error}");
        }
    }

    /// <summary>Resizes, empties and removes the storage, and reports problems, until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        while (true)
        {
            var interval = IdleInterval;
            var components = SnapshotStorage.All(paths.Homes).Select(storage => storage.Component).ToList();
            foreach (var entry in components.Select(EntryOf))
            {
                var next = await MaintainAsync(entry, cancel);
                interval = next < interval ? next : interval;
            }

            session.Problems.RemoveWhere(warning =>
                warning.Kind == NodeWarningKind.SnapshotStorageFailed && !components.Contains(warning.Subject)
            );
            await AlignedDelay.WaitAsync(interval, TimeProvider.System, cancel);
        }
    }

    private Entry EntryOf(string component) =>
        _entries.GetOrAdd(component, name => new Entry(new SnapshotStorage(paths.HomesOf(name))));

    private bool HasLocalInstance(string component) =>
        State.Running.Assignments.ForComponent(component).Any(assignment => assignment.Node == Self);

    /// <summary>A standby keeps its image for as long as it receives snapshots.</summary>
    private bool MayMoveOut(SnapshotStorage storage)
    {
        var state = State;
        var assignments = state.Running.Assignments.ForComponent(storage.Component);
        var receivesSnapshots = assignments.Any(item =>
            item.Standby == Self && Standbys.IsContinuous(item.Spec) && !item.History.Sync.IsMirrored
        );
        return storage.Exists
            && session.Context.Trust.IsVerified
            && (!receivesSnapshots || HasLocalInstance(storage.Component))
            && assignments.All(assignment => JobRules.OpenJobOn(state, assignment.Instance) is null);
    }

    private async Task<IDisposable> UseAsync(string component, bool maySwitch, CancellationToken cancel)
    {
        if (!Directory.Exists(new SnapshotStorage(paths.HomesOf(component)).Files))
        {
            return new Usage(null);
        }

        var entry = EntryOf(component);
        await entry.Gate.WaitAsync(cancel);
        try
        {
            if (entry.Storage.NeedsMount)
            {
                await RunAsync(entry, StorageAction.Mount, cancel);
            }
            else if (maySwitch && MayMoveOut(entry.Storage) && await IsQuietAsync(entry, cancel))
            {
                await SwitchAsync(entry, cancel);
            }

            return new Usage(entry);
        }
        finally
        {
            entry.Gate.Release();
        }
    }

    /// <summary>Updates the copy on the plain disk if that is due, and switches to it if no process runs.</summary>
    private async Task MoveOutAsync(Entry entry, CancellationToken cancel)
    {
        await entry.Moving.WaitAsync(cancel);
        try
        {
            if (!entry.NextAttempt.IsExpired || !MayMoveOut(entry.Storage))
            {
                return;
            }

            if (entry.NextCopy.IsExpired)
            {
                entry.IsCopied = false;
                entry.IsCopied = await RunAsync(entry, StorageAction.Copy, cancel);
                entry.NextCopy = Deadline.In(entry.IsCopied ? CopyInterval : RetryDelay);
            }

            (await UseAsync(entry.Storage.Component, maySwitch: entry.IsCopied, cancel)).Dispose();
            entry.NextAttempt = Deadline.In(RetryDelay);
        }
        finally
        {
            entry.Moving.Release();
        }
    }

    private async Task SwitchAsync(Entry entry, CancellationToken cancel)
    {
        var (component, suspended) = (entry.Storage.Component, new List<IDisposable>());
        try
        {
            foreach (var instance in State.Running.Assignments.ForComponent(component).Select(assignment => assignment.Instance))
            {
                suspended.Add(await senders.SuspendAsync(instance, cancel));
                if (new StandbyFolder(paths.Standby(instance)).Mirrored is var tree && Directory.Exists(tree))
                {
                    await receiver.CallAsync(new ReceiverRequest(ReceiverAction.Promote, tree), cancel);
                }
            }

            if (await RunAsync(entry, StorageAction.Switch, cancel))
            {
                session.Context.Logger.LogInformation(
                    "The data of {Component} has moved from its image to the plain disk.",
                    component
                );
            }
            else if (entry.Storage.NeedsMount)
            {
                await RunAsync(entry, StorageAction.Mount, cancel);
            }
        }
        catch (Exception failure) when (failure is IOException or DriverException)
        {
            entry.Error = failure.Message;
        }
        finally
        {
            suspended.ForEach(suspension => suspension.Dispose());
        }
    }

    /// <summary>Whether nothing runs in the folder or is about to. Without an answer from the guard, any process may be running.</summary>
    private async Task<bool> IsQuietAsync(Entry entry, CancellationToken cancel)
    {
        for (var deadline = Deadline.In(UserTimeout); entry.Users > 0 && !deadline.IsExpired; )
        {
            await Task.Delay(UserPollInterval, TimeProvider.System, cancel);
        }

        try
        {
            return entry.Users == 0
                && !(await driver.ListAsync(cancel)).Any(run =>
                    run.Instance.Component == entry.Storage.Component && run.End is null
                );
        }
        catch (DriverException)
        {
            return false;
        }
    }

    /// <returns>The time until the storage must be checked again.</returns>
    private async Task<TimeSpan> MaintainAsync(Entry entry, CancellationToken cancel)
    {
        var storage = entry.Storage;
        var warning = new NodeWarning(NodeWarningKind.SnapshotStorageFailed, storage.Component) { Detail = entry.Error };
        session.Problems.Set($"storage of {storage.Component}", entry.Error.Length > 0 ? warning : null);
        if (entry.Gate.CurrentCount == 0 || !entry.Work.IsCompleted)
        {
            return entry.Space.CheckInterval;
        }

        var finished = entry.Work;
        entry.Work = Task.CompletedTask;
        await finished;
        if (storage.NeedsMount)
        {
            entry.Work = entry.MayRetry ? MountAsync(storage.Component, cancel) : entry.Work;
            return IdleInterval;
        }

        if (!storage.Exists)
        {
            var isDue =
                !Subvolumes.IsSubvolume(storage.Source)
                || Directory.GetDirectories(storage.Source) is []
                || StorageProcess.Expired(storage).Any();
            entry.Work = isDue && entry.MayRetry ? RunAsync(entry, StorageAction.Remove, cancel) : entry.Work;
            return IdleInterval;
        }

        entry.Measure();
        entry.Work = ResizeAsync(entry, cancel);
        if (entry.Move.IsCompleted)
        {
            (finished, entry.Move) = (entry.Move, MoveOutAsync(entry, cancel));
            await finished;
        }

        return entry.Space.CheckInterval;
    }

    private async Task MountAsync(string component, CancellationToken cancel) => (await UseAsync(component, cancel)).Dispose();

    private async Task ResizeAsync(Entry entry, CancellationToken cancel)
    {
        var (bytes, next) = (entry.Space.Bytes, entry.Space.NextSize());
        var sinceAction = Stopwatch.GetElapsedTime(entry.ActedAt);
        if (next > bytes && (entry.Error.Length == 0 || sinceAction > IdleInterval))
        {
            await RunAsync(entry, StorageAction.Resize, cancel, next);
        }
        else if (next < bytes && sinceAction > ShrinkInterval)
        {
            // Btrfs may have no room to move the data, which does no harm.
            await RunAsync(entry, StorageAction.Resize, cancel, next);
            entry.Error = "";
        }
        else if (next == bytes && entry.MayRetry)
        {
            // fstrim releases the reserved blocks of a file system that it trims.
            entry.Error = "";
            using var files = Snapshots.DiskFolder.Open(entry.Storage.Files);
            if (files.Stat(Path.GetFileName(entry.Storage.Image))?.Bytes < bytes && sinceAction > RetryDelay)
            {
                await RunAsync(entry, StorageAction.Resize, cancel, bytes);
            }
        }
    }

    /// <returns>Whether the action succeeded. A failure is recorded in the entry.</returns>
    private async Task<bool> RunAsync(Entry entry, StorageAction action, CancellationToken cancel, long bytes = 0)
    {
        var component = entry.Storage.Component;
        var environment = new Dictionary<string, string>(OwnProgram.Variables, StringComparer.Ordinal)
        {
            ["PATH"] = HostCommand.SearchPath,
            ["LC_ALL"] = "C",
        };
        string[] arguments =
        [
            StorageProcess.Verb,
            $"{action}",
            paths.Data,
            component,
            bytes.ToString(CultureInfo.InvariantCulture),
        ];
        var command = new BoundedCommand([.. OwnProgram.Command, .. arguments], environment, "/")
        {
            Driver = driver,
            Timeout = action is StorageAction.Copy or StorageAction.Switch ? CopyTimeout : CommandTimeout,
            MaxOutput = 2_000,
            IncludesStderr = true,
        };
        CommandOutcome end;
        try
        {
            end =
                Libc.EffectiveUser() == 0
                    ? await command.RunAsync(cancel)
                    : new CommandOutcome(1, "the daemon does not run as root");
        }
        catch (DriverException failure)
        {
            end = new CommandOutcome(null, failure.Message);
        }

        var error = end.ExitCode switch
        {
            0 or StorageProcess.InUse => "",
            _ => end.LastLine.Length > 0 ? end.LastLine.TrimEnd('.') : "its process was killed",
        };
        if (error.Length > 0 && error != entry.Error)
        {
            session.Context.Logger.LogWarning(
                "Snapshot storage of {Component}: {Action} failed: {Reason}",
                component,
                action,
                error
            );
        }

        (entry.Error, entry.ActedAt) = (error, Stopwatch.GetTimestamp());
        return end.ExitCode == 0;
    }

    private sealed class Entry(SnapshotStorage storage)
    {
        private int _users;
        private long _measuredAt;

        public SnapshotStorage Storage => storage;

        /// <summary>Held while the folder is mounted, replaced or removed.</summary>
        public SemaphoreSlim Gate { get; } = new(1);

        public SemaphoreSlim Moving { get; } = new(1);

        /// <summary>Whether the plain disk has a copy that no process is updating, so that a switch is short.</summary>
        public bool IsCopied { get; set; } = File.Exists($"{storage.Files}/source.manifest");

        public Deadline NextCopy { get; set; } = Deadline.In(TimeSpan.Zero);

        public Deadline NextAttempt { get; set; } = Deadline.In(TimeSpan.Zero);

        public int Users => Volatile.Read(ref _users);

        /// <summary>Why the last action failed, or empty.</summary>
        public string Error { get; set; } = "";

        public long ActedAt { get; set; } = Stopwatch.GetTimestamp();

        public bool MayRetry => Error.Length == 0 || Stopwatch.GetElapsedTime(ActedAt) > RetryDelay;

        public Model.Copies.StorageSpace Space { get; private set; }

        public Task Work { get; set; } = Task.CompletedTask;

        public Task Move { get; set; } = Task.CompletedTask;

        public void AddUsers(int count) => Interlocked.Add(ref _users, count);

        public void Measure()
        {
            var (next, seconds) = (storage.Measure(), Stopwatch.GetElapsedTime(_measuredAt).TotalSeconds);
            var written = next.Bytes - next.FreeBytes - (Space.Bytes - Space.FreeBytes);
            Space = next with { BytesPerSecond = _measuredAt == 0 ? 0 : (long)(Math.Max(0, written) / Math.Max(seconds, 1)) };
            _measuredAt = Stopwatch.GetTimestamp();
        }
    }

    private sealed class Usage : IDisposable
    {
        private readonly Entry? _entry;

        public Usage(Entry? entry)
        {
            _entry = entry;
            entry?.AddUsers(1);
        }

        public void Dispose() => _entry?.AddUsers(-1);
    }
}
