using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Drivers;
using Pryvd.Mirror.Files;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Mirroring;

/// <param name="Disk">The present space of the folder's disk.</param>
internal sealed record MeteredFolder(InstanceId Instance, string Path, DiskSpace Disk);

/// <summary>
/// Measures data folders in the background. That reads every inode, so a folder is measured again only after the use of its disk
/// has changed. The mirror's program does the work, because the daemon may not look below a mount.
/// </summary>
internal sealed class DataMeter(IDriver driver, TimeProvider clock, ILogger logger)
{
    /// <summary>The change of a disk's use, in reserves, that makes its sizes outdated.</summary>
    private const double MaxDriftReserves = 0.25;

    /// <summary>Each round is followed by a delay of this many times its duration.</summary>
    private const int DelayFactor = 20;

    private static readonly TimeSpan MaxAge = TimeSpan.FromDays(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<InstanceId, Measurement> _measured = new();
    private readonly long _startedAt = clock.GetTimestamp();
    private Task _round = Task.CompletedTask;
    private TimeSpan _nextRoundAt;

    private TimeSpan Now => clock.GetElapsedTime(_startedAt);

    /// <summary>Starts the measurements that are due, and returns the known sizes of the given folders.</summary>
    public Dictionary<InstanceId, DataSize> Update(List<MeteredFolder> folders, CancellationToken cancel)
    {
        foreach (var ended in _measured.Keys.Except(folders.Select(folder => folder.Instance)))
        {
            _measured.TryRemove(ended, out _);
        }

        if (_round.IsCompleted && folders.FindAll(IsDue) is { Count: > 0 } due)
        {
            _round = MeasureAsync(due, cancel);
        }

        return _measured.ToDictionary(item => item.Key, item => item.Value.Size);
    }

    /// <summary>Whether the disk has lost a whole reserve since the folder was measured. No delay applies then.</summary>
    public bool MayHaveGrown(MeteredFolder folder) =>
        _measured.TryGetValue(folder.Instance, out var last)
        && !(DataSize.UsedOn(folder.Disk) - last.DiskUsed).FitsIn(DataSize.ReserveOf(folder.Disk));

    private bool IsDue(MeteredFolder folder)
    {
        if (!_measured.TryGetValue(folder.Instance, out var last) || MayHaveGrown(folder))
        {
            return true;
        }

        var used = DataSize.UsedOn(folder.Disk);
        var drift = DataSize.Max(used - last.DiskUsed, last.DiskUsed - used);
        return Now >= _nextRoundAt
            && (Now >= last.ExpiresAt || !drift.FitsIn(MaxDriftReserves * DataSize.ReserveOf(folder.Disk)));
    }

    private async Task MeasureAsync(List<MeteredFolder> folders, CancellationToken cancel)
    {
        var beganAt = Now;
        foreach (var folder in folders)
        {
            // Data that cannot be measured counts as empty, because it must still get a standby.
            var size = await TryMeasureAsync(folder.Path, cancel);
            _measured[folder.Instance] = new Measurement(
                size ?? _measured.GetValueOrDefault(folder.Instance)?.Size ?? default,
                DataSize.UsedOn(folder.Disk),
                Now + (size is null ? RetryDelay : MaxAge)
            );
        }

        _nextRoundAt = Now + (DelayFactor * (Now - beganAt));
    }

    /// <summary>Returns null if the folder cannot be measured.</summary>
    public async Task<DataSize?> TryMeasureAsync(string folder, CancellationToken cancel)
    {
        var command = MirrorLauncher.CommandFor(TreeSize.Verb, folder) with
        {
            Driver = driver,
            Timeout = Timeout,
            MaxOutput = 1_000,
            IncludesStderr = true,
        };
        string output;
        try
        {
            output = (await command.RunAsync(cancel)).LastLine;
        }
        catch (Exception failure) when (failure is IOException or DriverException)
        {
            output = failure.Message;
        }

        if (
            output.Split(' ') is [var first, var second]
            && long.TryParse(first, out var bytes)
            && long.TryParse(second, out var inodes)
        )
        {
            return new DataSize(bytes, inodes);
        }

        logger.LogDebug("{Folder} could not be measured: {Reason}", folder, output);
        return null;
    }

    private sealed record Measurement(DataSize Size, DataSize DiskUsed, TimeSpan ExpiresAt);
}
