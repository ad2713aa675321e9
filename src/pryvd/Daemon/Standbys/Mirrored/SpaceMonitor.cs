using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Sessions;

namespace Pryvd.Agent.Mirroring;

/// <summary>Reports this node's free space and the sizes of its mirrored data, and finds the instances that use the space up.</summary>
internal sealed class SpaceMonitor(ClusterSession session, AgentPaths paths, IDriver driver)
{
    /// <summary>Below this many reserves, the receiver deletes any history.</summary>
    private const double HistoryReserves = 2;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly DataMeter _meter = new(driver, session.Clock, session.Context.Logger);
    private readonly DataMeter _historyMeter = new(driver, session.Clock, session.Context.Logger);
    private readonly DataGrowth _growth = new();
    private readonly long _startedAt = session.Clock.GetTimestamp();
    private IReadOnlySet<InstanceId> _grown = new HashSet<InstanceId>();

    public PeriodicTask Periodic => new("measuring the space for mirrors", Interval, CheckAsync);

    /// <summary>Null until the disks have been read.</summary>
    public SpaceReport? Report { get; private set; }

    /// <summary>
    /// The only instances whose history gives way to a shortage, or null for all. It is empty while the cause is being measured.
    /// </summary>
    public IReadOnlyCollection<InstanceId>? GivingUpHistory { get; private set; }

    public bool HasGrown(InstanceId instance) => _grown.Contains(instance);

    private static DiskReport ToReport(DiskSpace disk) =>
        new()
        {
            Bytes = disk.Bytes,
            FreeBytes = disk.FreeBytes,
            Inodes = disk.Files,
            FreeInodes = disk.FreeFiles,
        };

    private Task CheckAsync(CancellationToken cancel)
    {
        try
        {
            Check(cancel);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // A failed disk has its own alert, and the last result stays.
        }

        return Task.CompletedTask;
    }

    private void Check(CancellationToken cancel)
    {
        var state = session.Store.Read().State;
        var mirrored = state.Running.Assignments.All.Where(assignment => Standbys.WantsMirror(assignment.Spec)).ToList();
        var disk = FileSystem.SpaceOf(Directory.Exists(paths.Homes) ? paths.Homes : paths.Data);
        var ownDisks = FindOwnDisks(mirrored);
        var stored = (
            from assignment in mirrored
            let folder = FindData(state, assignment)
            where folder is not null
            select new MeteredFolder(assignment.Instance, folder, ownDisks.GetValueOrDefault(assignment.Instance.Component, disk))
        ).ToList();
        var sizes = _meter.Update(stored, cancel);
        var histories =
            from item in stored
            where item.Path == new StandbyFolder(paths.Standby(item.Instance)).Mirrored
            select item with
            {
                Path = item.Path + Mirror.Receiver.StandbyStore.WorkSuffix,
            };
        var historySizes = _historyMeter.Update([.. histories], cancel);

        var sharing = sizes.Where(item => !ownDisks.ContainsKey(item.Key.Component)).ToDictionary();
        _grown = _growth.Observe(sharing, disk, session.Clock.GetElapsedTime(_startedAt));
        var hasCause = _grown.Count > 0 || (stored.Count > 1 && stored.Exists(_meter.MayHaveGrown));
        GivingUpHistory = hasCause && (HistoryReserves * DataSize.ReserveOf(disk)).FitsIn(DataSize.FreeOn(disk)) ? _grown : null;
        Report = new SpaceReport
        {
            Disk = ToReport(disk),
            ComponentDisks = { ownDisks.ToDictionary(item => item.Key, item => ToReport(item.Value)) },
            Data = { stored.Select(item => ToReport(item.Instance, sizes, historySizes.GetValueOrDefault(item.Instance))) },
        };
    }

    private StoredDataReport ToReport(InstanceId instance, Dictionary<InstanceId, DataSize> sizes, DataSize history)
    {
        var report = new StoredDataReport
        {
            Component = instance.Component,
            Ordinal = instance.Number,
            Grown = HasGrown(instance),
            HistoryBytes = history.Bytes,
        };
        if (sizes.TryGetValue(instance, out var size))
        {
            (report.Bytes, report.Inodes) = (size.Bytes, size.Inodes);
        }

        return report;
    }

    private Dictionary<string, DiskSpace> FindOwnDisks(List<Assignment> mirrored)
    {
        var (device, disks) = (FileStat.FromPath($"{paths.Homes}/.")?.Device, new Dictionary<string, DiskSpace>());
        foreach (var component in mirrored.Select(assignment => assignment.Instance.Component).Distinct())
        {
            var folder = paths.HomesOf(component);
            if (FileStat.FromPath($"{folder}/.") is { } stat && stat.Device != device)
            {
                disks[component] = FileSystem.SpaceOf(folder);
            }
        }

        return disks;
    }

    /// <summary>Returns the instance's data folder on this node, or the copy from which a mirrored standby would start.</summary>
    private string? FindData(ClusterState state, Assignment assignment)
    {
        var (instance, self) = (assignment.Instance, new NodeId(session.NodeId));
        if (assignment.Node == self)
        {
            // The mount over the folder may hang, so it is not looked up.
            return assignment.HomeMade ? paths.Home(instance) : null;
        }

        List<string> folders = [new StandbyFolder(paths.Standby(instance)).Mirrored];
        if (CopyPolicy.FindFormerHome(state, assignment)?.Id == self)
        {
            folders.AddRange([paths.MovedAway(instance, assignment.HomeJob), paths.Home(instance)]);
        }

        return folders.Find(folder =>
            Directory.Exists(Path.GetDirectoryName(folder))
            && Directory.EnumerateFileSystemEntries(Path.GetDirectoryName(folder)!, Path.GetFileName(folder)).Any()
        );
    }
}
