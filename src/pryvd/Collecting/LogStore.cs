using System.Buffers;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Collecting;

/// <summary>What this node has collected. Entries for audit and security have room of their own, which no flood of other lines takes.</summary>
/// <param name="data">The data folder.</param>
/// <param name="vars">Tell how much is kept, and for how long.</param>
/// <param name="clock">For the age.</param>
internal sealed class LogStore(string data, Func<VarTable> vars, TimeProvider clock)
{
    /// <summary>How much is written before it is looked whether something must go.</summary>
    private const int BytesPerLook = 4 << 20;

    private static readonly TimeSpan LookPace = TimeSpan.FromMinutes(10);

    /// <summary>The disk belongs to the cluster's log and state, and to the instances, first.</summary>
    private const long FreeBytes = 1L << 30;

    private const long MsPerHour = 3_600_000;

    private readonly Lock _gate = new();
    private long _written;
    private DateTimeOffset _looked;

    public StoreFolder Important { get; } = ImportantIn(data);

    public StoreFolder Others { get; } = OthersIn(data);

    /// <summary>Whether the data folder has lines that this node collected from others.</summary>
    public static bool HasLines(string dataFolder) => ImportantIn(dataFolder).Files().Count > 0 || OthersIn(dataFolder).Files().Count > 0;

    private static StoreFolder ImportantIn(string dataFolder) => new(Path.Combine(dataFolder, "collected", LogCategory.Audit));

    private static StoreFolder OthersIn(string dataFolder) => new(Path.Combine(dataFolder, "collected", "other"));

    /// <summary>Deletes expired lines, also on a node that is no longer a collector.</summary>
    public PeriodicTask Retention => new("the retention of collected logs", LookPace, DeleteExpired);

    private void DeleteExpired()
    {
        try
        {
            lock (_gate)
            {
                Look(clock.GetUtcNow());
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or RpcException)
        {
            // The next run retries.
        }
    }

    /// <exception cref="IOException">The disk refused. Adding them again does no harm.</exception>
    public void Append(string node, IEnumerable<CollectedLine> lines)
    {
        var now = clock.GetUtcNow();
        lock (_gate)
        {
            // A node whose clock is ahead must not have its lines kept for ever.
            foreach (var group in lines.GroupBy(line => (IsImportant: OwnLog.IsImportant(line.Category), Hour: Math.Min(line.TimeMs, now.ToUnixTimeMilliseconds()) / MsPerHour)))
            {
                var text = new ArrayBufferWriter<byte>();
                foreach (var line in group)
                {
                    StoredLine.Write(text, node, line);
                }

                (group.Key.IsImportant ? Important : Others).Append(StoreFolder.HourOf(DateTimeOffset.FromUnixTimeMilliseconds(group.Key.Hour * MsPerHour)), text.WrittenSpan);
                _written += text.WrittenCount;
            }

            Look(now);
        }
    }

    private void Look(DateTimeOffset now)
    {
        if (_written >= BytesPerLook || now - _looked >= LookPace)
        {
            (_written, _looked) = (0, now);
            MakeRoom(now);
        }
    }

    private void MakeRoom(DateTimeOffset now)
    {
        var most = SettingRule.LogsMaxSizeMb.Read(vars()) << 20;
        var since = now.AddHours(-SettingRule.LogsMaxAgeHours.Read(vars()));
        var free = new DriveInfo(data).AvailableFreeSpace - FreeBytes;
        Important.MakeRoom(most, since);
        Others.MakeRoom(Math.Min(most, Math.Max(0, free + Others.Files().Sum(file => file.Length))), since);
    }
}
