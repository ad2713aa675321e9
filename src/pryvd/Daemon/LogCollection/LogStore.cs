using System.Buffers;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.LogCollection;

/// <summary>
/// Stores the log lines that this node has collected. Audit and security entries have their own quota, so a flood of other lines
/// cannot evict them.
/// </summary>
/// <param name="data">The data folder.</param>
/// <param name="vars">Provides the size and age limits.</param>
internal sealed class LogStore(string data, Func<VarTable> vars, TimeProvider clock)
{
    /// <summary>Bytes written between two retention checks.</summary>
    private const int BytesPerRetentionCheck = 4 << 20;

    private static readonly TimeSpan RetentionCheckInterval = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Disk space left free for the Raft log, the state and the instances, which take priority over collected logs.
    /// </summary>
    private const long ReservedFreeBytes = 1L << 30;

    private const long MsPerHour = 3_600_000;

    private readonly Lock _gate = new();
    private readonly Lock _flushing = new();
    private readonly HashSet<string> _unflushed = new(StringComparer.Ordinal);
    private long _written;
    private DateTimeOffset _lastCheck;

    public StoreFolder Important { get; } = ImportantIn(data);

    public StoreFolder Others { get; } = OthersIn(data);

    /// <summary>Whether the data folder has lines that this node collected from others.</summary>
    public static bool HasLines(string dataFolder) =>
        ImportantIn(dataFolder).Files().Count > 0 || OthersIn(dataFolder).Files().Count > 0;

    private static StoreFolder ImportantIn(string dataFolder) => new(Path.Combine(dataFolder, "collected", LogCategory.Audit));

    private static StoreFolder OthersIn(string dataFolder) => new(Path.Combine(dataFolder, "collected", "other"));

    /// <summary>Deletes expired lines, also on a node that is no longer a collector.</summary>
    public PeriodicTask Retention => new("deleting expired logs", RetentionCheckInterval, DeleteExpired);

    private void DeleteExpired()
    {
        try
        {
            lock (_gate)
            {
                PruneIfDue(clock.GetUtcNow());
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or RpcException)
        {
            // Ignore the failure. The next periodic check tries again to delete the expired log lines.
        }
    }

    /// <exception cref="IOException">The write failed. It is safe to append the same lines again.</exception>
    public void Append(string node, IEnumerable<CollectedLine> lines)
    {
        var now = clock.GetUtcNow();
        lock (_gate)
        {
            // Clamp the time to now, so that lines from a node whose clock is ahead still expire.
            foreach (
                var group in lines.GroupBy(line =>
                    (
                        IsImportant: DaemonLogSink.IsImportant(line.Category),
                        Hour: Math.Min(line.TimeMs, now.ToUnixTimeMilliseconds()) / MsPerHour
                    )
                )
            )
            {
                var text = new ArrayBufferWriter<byte>();
                foreach (var line in group)
                {
                    StoredLine.Write(text, node, line);
                }

                var file = (group.Key.IsImportant ? Important : Others).Append(
                    StoreFolder.HourOf(DateTimeOffset.FromUnixTimeMilliseconds(group.Key.Hour * MsPerHour)),
                    text.WrittenSpan
                );
                _unflushed.Add(file);
                _written += text.WrittenCount;
            }

            PruneIfDue(now);
        }
    }

    /// <summary>Makes all appended lines survive a power failure. Other senders can append in the meantime.</summary>
    /// <exception cref="IOException">The disk has failed.</exception>
    public void Flush()
    {
        lock (_flushing)
        {
            List<string> files;
            lock (_gate)
            {
                files = [.. _unflushed];
                _unflushed.Clear();
            }

            var folders = files.Select(file => Path.GetDirectoryName(file)!).Distinct().ToList();
            var parents = folders.Select(folder => Path.GetDirectoryName(folder)!).Distinct();
            foreach (var path in files.Concat(folders).Concat(parents).Where(Path.Exists))
            {
                DurableFile.Flush(path);
            }
        }
    }

    private void PruneIfDue(DateTimeOffset now)
    {
        if (_written >= BytesPerRetentionCheck || now - _lastCheck >= RetentionCheckInterval)
        {
            (_written, _lastCheck) = (0, now);
            Prune(now);
        }
    }

    private void Prune(DateTimeOffset now)
    {
        var maxBytes = SettingRule.LogsMaxSizeMb.Read(vars()) << 20;
        var since = now.AddHours(-SettingRule.LogsMaxAgeHours.Read(vars()));
        var free = new DriveInfo(data).AvailableFreeSpace - ReservedFreeBytes;
        Important.Prune(maxBytes, since);
        Others.Prune(Math.Min(maxBytes, Math.Max(0, free + Others.Files().Sum(file => file.Length))), since);
    }
}
