using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Sessions;

namespace Pryvd.Agent.Storage;

/// <summary>
/// Gives <see cref="SnapshotStorage"/> to the components with a continuous standby, and mounts, resizes and removes it. If a
/// component cannot get the storage, its data stays on the plain disk, and the node raises an alert.
/// </summary>
internal sealed class StorageManager(ClusterSession session, AgentPaths paths, IDriver driver)
{
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ShrinkInterval = TimeSpan.FromSeconds(10);

    /// <summary>A copy is kept this long after an update was rolled back, so that the next attempt can continue with it.</summary>
    private static readonly TimeSpan UnusedCopyTimeout = TimeSpan.FromHours(1);

    private static readonly TimeSpan UserTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan UserPollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan CopyTimeout = TimeSpan.FromDays(1);
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    private ClusterState State => session.Store.Read().State;

    private NodeId Self => new(session.NodeId);

    /// <summary>Mounts all storage. Until then, the node would report that it does not have the data.</summary>
    public Task MountAllAsync(CancellationToken cancel) =>
        Task.WhenAll(
            SnapshotStorage
                .All(paths.Homes)
                .Select(async storage => (await UseAsync(storage.Component, mayConvert: false, cancel)).Dispose())
        );

    /// <summary>Copies the data of a running instance to new storage, so that its restart only has to copy the last changes.</summary>
    public async Task CopyAheadAsync(string component, CancellationToken cancel)
    {
        if (IsMissing(component) && await IsRunningAsync(component, onlyStarting: false, cancel))
        {
            await CopyAsync(EntryOf(component), cancel);
        }
    }

    /// <summary>Prepares the component's folder for the start of a process. A failover does not wait for a conversion.</summary>
    public Task<IDisposable> UseForStartAsync(InstanceId instance, CancellationToken cancel)
    {
        var mayConvert =
            IsMissing(instance.Component)
            && !(State.Running.Assignments.Find(instance.Parent) is { } assignment && FailoverJob.IsUnderWay(State, assignment));
        return UseAsync(instance.Component, mayConvert, cancel);
    }

    /// <summary>Prepares the component's folder for data that is about to arrive from a sync, a move or a backup.</summary>
    public async Task<IDisposable> UseForCopyAsync(string component, CancellationToken cancel)
    {
        if (!IsMissing(component))
        {
            return await UseAsync(component, mayConvert: false, cancel);
        }

        var entry = EntryOf(component);
        var hasData = StorageProcess.HasData(entry.Storage);
        var mayConvert = !hasData || !State.Running.Assignments.ForComponent(component).Any(item => item.Node == Self);
        if (mayConvert && hasData)
        {
            await CopyAsync(entry, cancel);
        }

        return await UseAsync(component, mayConvert, cancel);
    }

    /// <summary>Mounts the component's storage, if it has one. The folder is not replaced until the result is disposed.</summary>
    public Task<IDisposable> UseAsync(string component, CancellationToken cancel) =>
        UseAsync(component, mayConvert: false, cancel);

    /// <exception cref="IOException">The component's folder does not show its data.</exception>
    public void RequireMounted(string component)
    {
        if (new SnapshotStorage(paths.HomesOf(component)) is { NeedsMount: true } storage)
        {
            throw new IOException($"{storage.Image} is not mounted: {EntryOf(component).Error}");
        }
    }

    /// <summary>Resizes and removes the storage, and reports problems, until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        while (true)
        {
            var (state, interval) = (State, IdleInterval);
            var local = LocalComponents(state);
            var components = SnapshotStorage
                .All(paths.Homes)
                .Select(storage => storage.Component)
                .Union(local.Where(IsMissing))
                .ToList();
            foreach (var entry in components.Select(EntryOf))
            {
                var next = await MaintainAsync(entry, local.Contains(entry.Storage.Component), cancel);
                interval = next < interval ? next : interval;
            }

            foreach (var unused in _entries.Where(item => !components.Contains(item.Key) && item.Value.IsForgotten))
            {
                _entries.TryRemove(unused);
            }

            session.Problems.RemoveWhere(warning =>
                warning.Kind == NodeWarningKind.SnapshotStorageFailed && !components.Contains(warning.Subject)
            );
            await AlignedDelay.WaitAsync(interval, TimeProvider.System, cancel);
        }
    }

    private static bool NeedsSnapshots(ClusterState state, string component) =>
        Standbys.IsContinuous(state, component)
        && !Standbys.AreMirrored(state)
        && !state.Running.Assignments.ForComponent(component).Any(assignment => assignment.History.Sync.IsMirrored);

    private HashSet<string> LocalComponents(ClusterState state) =>
        [
            .. state
                .Running.Components.Values.Where(component => Standbys.IsContinuous(component.Spec))
                .Select(component => component.Name)
                .Where(name =>
                    state.Running.Assignments.ForComponent(name).Any(item => item.Node == Self || item.Standby == Self)
                ),
        ];

    private Entry EntryOf(string component) =>
        _entries.GetOrAdd(component, name => new Entry(new SnapshotStorage(paths.HomesOf(name))));

    /// <summary>Whether the component needs storage and has none. Homes that are on Btrfs already need none.</summary>
    private bool IsMissing(string component)
    {
        if (!NeedsSnapshots(State, component))
        {
            return false;
        }

        var folder = paths.HomesOf(component);
        var nearest = new[] { folder, paths.Homes, paths.Data }.First(Directory.Exists);
        return !new SnapshotStorage(folder).Exists && FileSystem.KindOf(nearest) != FileSystemKind.Btrfs;
    }

    private async Task<IDisposable> UseAsync(string component, bool mayConvert, CancellationToken cancel)
    {
        if (!Standbys.IsContinuous(State, component) && !Directory.Exists(new SnapshotStorage(paths.HomesOf(component)).Files))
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
            else if (mayConvert && !entry.Storage.Exists && entry.MayRetry && await IsQuietAsync(entry, cancel))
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

    private async Task CopyAsync(Entry entry, CancellationToken cancel)
    {
        await entry.Copying.WaitAsync(cancel);
        try
        {
            if (!entry.Storage.Exists && entry.MayRetry)
            {
                session.Context.Logger.LogInformation(
                    "Copying the data of {Component} to snapshot storage.",
                    entry.Storage.Component
                );
                await RunAsync(entry, StorageAction.Copy, cancel);
            }
        }
        finally
        {
            entry.Copying.Release();
        }
    }

    private async Task SwitchAsync(Entry entry, CancellationToken cancel)
    {
        if (!await entry.Copying.WaitAsync(TimeSpan.Zero, cancel))
        {
            return;
        }

        try
        {
            if (await RunAsync(entry, StorageAction.Switch, cancel))
            {
                session.Context.Logger.LogInformation(
                    "The data of {Component} is on snapshot storage now.",
                    entry.Storage.Component
                );
            }
            else if (entry.Storage.NeedsMount)
            {
                await RunAsync(entry, StorageAction.Mount, cancel);
            }
        }
        finally
        {
            entry.Copying.Release();
        }
    }

    /// <summary>
    /// Whether nothing is about to open the folder. The process that converts it finds the programs that have opened it already.
    /// </summary>
    private async Task<bool> IsQuietAsync(Entry entry, CancellationToken cancel)
    {
        for (var deadline = Deadline.In(UserTimeout); entry.Users > 0 && !deadline.IsExpired; )
        {
            await Task.Delay(UserPollInterval, TimeProvider.System, cancel);
        }

        return entry.Users == 0 && !await IsRunningAsync(entry.Storage.Component, onlyStarting: true, cancel);
    }

    /// <summary>Without an answer from the guard, any process may be running.</summary>
    private async Task<bool> IsRunningAsync(string component, bool onlyStarting, CancellationToken cancel)
    {
        try
        {
            var runs = await driver.ListAsync(cancel);
            return runs.Any(run => run.Instance.Component == component && run.End is null && (run.IsStarting || !onlyStarting));
        }
        catch (DriverException)
        {
            return true;
        }
    }

    /// <param name="isNeeded">Whether the component has a continuous standby, and its home or standby is on this node.</param>
    /// <returns>The time until the storage must be checked again.</returns>
    private async Task<TimeSpan> MaintainAsync(Entry entry, bool isNeeded, CancellationToken cancel)
    {
        var storage = entry.Storage;
        var problem = entry.Error;
        if (problem.Length == 0 && isNeeded && !storage.Exists && entry.Copying.CurrentCount > 0)
        {
            problem = $"its data was in use. Run 'pryvd component stop {storage.Component}', and start it again";
        }

        var warning = new NodeWarning(NodeWarningKind.SnapshotStorageFailed, storage.Component) { Detail = problem };
        session.Problems.Set(
            $"storage of {storage.Component}",
            problem.Length > 0 && (isNeeded || storage.Exists) ? warning : null
        );
        if (entry.Work.IsCompleted)
        {
            var finished = entry.Work;
            entry.Work = Task.CompletedTask;
            await finished;
        }

        if (entry.Gate.CurrentCount == 0 || !entry.Work.IsCompleted)
        {
            return entry.Space.CheckInterval;
        }

        if (storage.NeedsMount)
        {
            entry.Work = entry.MayRetry ? MountAsync(storage.Component, cancel) : entry.Work;
            return IdleInterval;
        }

        if (!isNeeded && entry.MayRetry && IsUnused(entry))
        {
            entry.Work = RemoveAsync(entry, cancel);
            return IdleInterval;
        }

        if (!storage.Exists)
        {
            return IdleInterval;
        }

        entry.Measure();
        entry.Work = ResizeAsync(entry, cancel);
        if (entry.Deletion.IsCompleted && Directory.Exists(storage.Previous))
        {
            var finished = entry.Deletion;
            entry.Deletion = Task.Run(() => CopyStore.Delete(storage.Previous), cancel);
            await finished;
        }

        return entry.Space.CheckInterval;
    }

    private async Task MountAsync(string component, CancellationToken cancel) => (await UseAsync(component, cancel)).Dispose();

    private bool IsUnused(Entry entry)
    {
        if (entry.Users > 0 || entry.Copying.CurrentCount == 0)
        {
            return false;
        }

        if (!entry.Storage.Exists)
        {
            return Stopwatch.GetElapsedTime(entry.ActedAt) > UnusedCopyTimeout || !StorageProcess.HasData(entry.Storage);
        }

        return !StorageProcess.HasData(entry.Storage) && Stopwatch.GetElapsedTime(entry.ActedAt) > RetryDelay;
    }

    private async Task RemoveAsync(Entry entry, CancellationToken cancel)
    {
        await entry.Gate.WaitAsync(cancel);
        try
        {
            if (IsUnused(entry))
            {
                await RunAsync(entry, StorageAction.Remove, cancel);
            }
        }
        finally
        {
            entry.Gate.Release();
        }
    }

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

        /// <summary>Held while data is copied to the new storage.</summary>
        public SemaphoreSlim Copying { get; } = new(1);

        public int Users => Volatile.Read(ref _users);

        /// <summary>Why the last action failed, or empty.</summary>
        public string Error { get; set; } = "";

        public long ActedAt { get; set; } = Stopwatch.GetTimestamp();

        public bool MayRetry => Error.Length == 0 || Stopwatch.GetElapsedTime(ActedAt) > RetryDelay;

        public bool IsForgotten => Users == 0 && Gate.CurrentCount > 0 && Stopwatch.GetElapsedTime(ActedAt) > UnusedCopyTimeout;

        public Model.Copies.StorageSpace Space { get; private set; }

        public Task Work { get; set; } = Task.CompletedTask;

        /// <summary>The deletion of the folder that the storage has replaced.</summary>
        public Task Deletion { get; set; } = Task.CompletedTask;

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
