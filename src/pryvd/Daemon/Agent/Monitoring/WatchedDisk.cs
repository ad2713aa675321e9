using System.Diagnostics;
using Pryvd.Agent.Core;
using Pryvd.Health;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Agent.Monitoring;

/// <summary>Tracks the free space of one disk.</summary>
/// <param name="folder">The node's data folder, or a folder within it that is on another disk.</param>
internal sealed class WatchedDisk(AgentPaths paths, string folder)
{
    private static readonly TimeSpan ScanWaitTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan UsageCacheDuration = TimeSpan.FromMinutes(10);

    private readonly DiskUsage _use = new(paths, folder);
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private DiskSpaceTrend _freeSpace = DiskSpaceTrend.Unknown;
    private (string Text, TimeSpan At)? _cachedUsage;
    private Task<string>? _scan;

    public NodeConditionKind Kind => _freeSpace.Kind;

    private TimeSpan Now => Stopwatch.GetElapsedTime(_startedAt);

    /// <summary>Returns a folder for each further disk that holds all homes, those of a component, or that of an instance.</summary>
    public static IEnumerable<string> FoldersOfHomes(AgentPaths paths)
    {
        var homes = MountTable.RealPath(paths.Homes);
        var isSeparate =
            FileStat.FromPath(homes) is { } stat && stat.Device != FileStat.FromPath(MountTable.RealPath(paths.Data))?.Device;
        var mounted = MountTable
            .Read()
            .ForeignPoints.Where(point => point.StartsWith($"{homes}/", StringComparison.Ordinal))
            .Select(point => point[homes.Length..])
            .Where(below => below.Count(character => character == '/') <= 2)
            .Select(below => paths.Homes + below)
            .Where(Directory.Exists)
            .Distinct();
        return isSeparate ? mounted.Prepend(paths.Homes) : mounted;
    }

    public void Measure()
    {
        _freeSpace = _freeSpace.WithSample(FileSystem.SpaceOf(folder), Now);
        if (Kind == NodeConditionKind.None)
        {
            _cachedUsage = null;
        }
    }

    /// <param name="backups">A local backup folder, or empty.</param>
    public NodeCondition? ToCondition(string node, string backups) =>
        _freeSpace.ToCondition(folder == paths.Data ? node : $"{node} at {folder}", DescribeUsage(backups));

    /// <summary>
    /// Describes what uses the disk space. Scanning the files may take minutes, so the scan runs in the background. It must not
    /// delay urgent responses to a full disk, such as transferring leadership or restoring the reserved space.
    /// </summary>
    private string DescribeUsage(string backups)
    {
        if (_cachedUsage is { } cached && Now - cached.At <= UsageCacheDuration)
        {
            return cached.Text;
        }

        var used = _freeSpace.Space.Bytes - _freeSpace.Space.FreeBytes;
        var scan = _scan ??= Task.Factory.StartNew(
            () => _use.Describe(used, backups),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        if (Task.WaitAny([scan], ScanWaitTimeout) < 0)
        {
            return _cachedUsage?.Text ?? "not counted yet";
        }

        _scan = null;
        var text = scan.GetAwaiter().GetResult();
        _cachedUsage = (text, Now);
        return text;
    }
}
