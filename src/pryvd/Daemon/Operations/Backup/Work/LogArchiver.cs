using System.Text;
using Grpc.Core;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Operations.Work;

/// <summary>
/// Sends the log files of this node's primaries to the backup repository. Followers keep their recent files, so that a new
/// primary has those that its predecessor did not send. A gap that remains makes the leader start a backup.
/// </summary>
internal sealed class LogArchiver(AgentContext context, BackupProcessRunner backups)
{
    private const string EnabledFile = ".enabled";
    private const int MaxBatchFiles = 120;
    private const long MaxBatchBytes = 256L << 20;
    private const int MaxSeriesBytes = 64;
    private const int MaxLogEndBytes = 4_096;

    /// <summary>The shortest time between two backups that gaps cause.</summary>
    private const long GapBackupIntervalMs = 300_000;

    private static readonly Dictionary<string, string> NewSeries = new(StringComparer.Ordinal) { ["REPLICA_NEW_SERIES"] = "1" };
    private static readonly Dictionary<string, string> UnlessIdle = new(StringComparer.Ordinal) { ["REPLICA_UNLESS_IDLE"] = "1" };

    private static readonly TimeSpan FollowerRetention = TimeSpan.FromMinutes(20);
    private static readonly TimeSpan SlowUpload = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    /// <summary>Counts from the start of an upload, so that the wait for a lock does not also delay the next one.</summary>
    private static readonly TimeSpan UploadInterval = TimeSpan.FromSeconds(30);

    /// <summary>An idle database uploads this often, because <see cref="IdleLogs"/> are lost with the node.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMinutes(15);

    private readonly Dictionary<InstanceId, (ArchivedLog Log, List<string> Files, long BackupMs)> _batches = [];

    /// <summary>Outlasts a stop of the database, after which it may be restored.</summary>
    private readonly Dictionary<InstanceId, KeyValuePair<string, long>> _idle = [];

    /// <summary>For each primary whose archive has a gap, the cluster time after which it needs a backup.</summary>
    private readonly Dictionary<InstanceId, long> _gaps = [];
    private HashSet<string> _failedBefore = [];
    private long? _startedAt;

    public PeriodicTask Periodic => new("archiving database logs", CheckInterval, RunAsync);

    /// <summary>Returns the tags that link a backup, which is about to start, to the log that follows it.</summary>
    public static IEnumerable<string> BeginBackup(string home, long nowMs)
    {
        Enable($"{home}/{ReplicaFolders.Archive}");
        return [ArchivedLog.SeriesTag + SeriesOf(home), FormattableString.Invariant($"{ArchivedLog.StartTag}{nowMs}")];
    }

    private static string SeriesOf(string home) =>
        Guid.TryParse(
            Encoding.ASCII.GetString(RegularFile.Read($"{home}/{ReplicaFolders.State}/series", MaxSeriesBytes) ?? []),
            out var series
        )
            ? $"{series}"
            : throw new WorkException("the database has not started yet");

    private static void Enable(string folder)
    {
        if (FileStat.FromPath($"{folder}/{EnabledFile}") is null)
        {
            File.Open($"{folder}/{EnabledFile}", FileMode.CreateNew).Dispose();
        }
    }

    private async Task RunAsync(CancellationToken cancel)
    {
        var state = context.Session.Store.Read().State;
        if (!IsDue(state))
        {
            return;
        }

        _startedAt = context.Session.Clock.GetTimestamp();
        var databases = state
            .Running.Assignments.On(context.Self.Node)
            .Where(item => item.Spec.Kind == MemberKind.Database && state.Running.IsServing(item))
            .ToList();
        var primaries = databases.Where(item => item.Role != InstanceRole.Follower && BackupJob.ArchivesLog(state, item));
        foreach (var former in _batches.Keys.Union(_gaps.Keys).Except(primaries.Select(item => item.Instance)).ToList())
        {
            _batches.Remove(former);
            _gaps.Remove(former);
        }

        var failing = new HashSet<string>();
        var warnings = new Dictionary<string, long>();
        foreach (var replica in databases)
        {
            var subject = $"{replica.Instance.First}";
            if (await TryArchiveAsync(state, replica, cancel) is { } error)
            {
                // A single attempt fails whenever the database is stopped during it.
                if (_failedBefore.Contains(subject))
                {
                    Warn(replica, error);
                }

                failing.Add(subject);
                warnings[subject] = 0;
            }
            else if (_gaps.TryGetValue(replica.Instance, out var gapMs))
            {
                context.Session.Problems.Set(
                    $"gap of {replica.Instance} at {gapMs}",
                    new NodeWarning(NodeWarningKind.ArchiveFailed, subject, gapMs)
                );
                warnings[subject] = gapMs;
            }
        }

        foreach (var removed in _idle.Keys.Where(instance => state.Running.Assignments.Find(instance) is null).ToList())
        {
            _idle.Remove(removed);
        }

        context.Session.IdleLogs = [.. _idle.Values.DistinctBy(log => log.Key)];
        _failedBefore = failing;
        context.Session.Problems.RemoveWhere(warning =>
            warning.Kind == NodeWarningKind.ArchiveFailed && warnings.GetValueOrDefault(warning.Subject, -1) != warning.ExpiresMs
        );
    }

    /// <summary>An upload follows a backup job at once. The log must reach past the new backups, and have survived the cleanup.</summary>
    private bool IsDue(ClusterState state) =>
        _startedAt is not { } last
        || context.Session.Clock.GetElapsedTime(last) >= UploadInterval - (CheckInterval / 2)
        || (_failedBefore.Count == 0 && _batches.Any(batch => batch.Value.BackupMs != BackupJob.LastChangeMs(state, batch.Key)));

    private async Task<string?> TryArchiveAsync(ClusterState state, Assignment replica, CancellationToken cancel)
    {
        try
        {
            var archiving = ArchiveAsync(state, replica, cancel);
            if (await Task.WhenAny(archiving, Task.Delay(SlowUpload, context.Session.Clock, cancel)) != archiving)
            {
                Warn(replica, "the repository is slow, locked or unreachable");
            }

            return await archiving;
        }
        catch (Exception failure) when (failure is ResticException or WorkException or IOException or RpcException)
        {
            return failure.Message;
        }
    }

    private void Warn(Assignment replica, string error) =>
        context.Session.Problems.Set(
            $"archive of {replica.Instance}",
            new NodeWarning(NodeWarningKind.ArchiveFailed, $"{replica.Instance.First}") { Detail = error }
        );

    private async Task<string?> ArchiveAsync(ClusterState state, Assignment replica, CancellationToken cancel)
    {
        var folder = new DirectoryInfo($"{context.Self.Paths.Home(replica.Instance)}/{ReplicaFolders.Archive}");
        if (!BackupJob.ArchivesLog(state, replica))
        {
            Array.ForEach(folder.GetFiles(), file => file.Delete());
            return null;
        }

        Enable(folder.FullName);
        if (replica.Role != InstanceRole.Follower)
        {
            return await UploadAsync(replica, folder, cancel);
        }

        await UploadLeftoversAsync(replica, folder, cancel);
        var isBehind = state
            .Nodes.Active.SelectMany(node => node.Warnings)
            .Any(item => item.Kind == NodeWarningKind.ArchiveFailed && item.Subject == $"{replica.Instance.First}");
        var limit = context.Session.Clock.GetUtcNow() - FollowerRetention;
        foreach (
            var file in folder.GetFiles().Where(file => !isBehind && file.Name != EnabledFile && file.LastWriteTimeUtc < limit)
        )
        {
            file.Delete();
        }

        return null;
    }

    /// <summary>A former primary sends its files once more, because its successor may be too new to have them.</summary>
    private async Task UploadLeftoversAsync(Assignment follower, DirectoryInfo folder, CancellationToken cancel)
    {
        var files = FilesIn(folder);
        var names = files.ConvertAll(file => file.Name);
        if (names.Exists(WalCoverage.IsPiece) && ReadLogEnd(folder, names) is { } end)
        {
            var log = new ArchivedLog("", SeriesOf(folder.Parent!.FullName), $"{Guid.NewGuid():N}", end.Time)
            {
                Wal = end.Wal,
                EndsBatch = true,
            };
            var archive = new LogArchive(await backups.OpenForDaemonAsync(cancel));
            await archive.SaveAsync($"{follower.Instance.First}", log, folder.FullName, names, cancel);
            files.FindAll(file => WalCoverage.IsPiece(file.Name)).ForEach(file => file.Delete());
        }
    }

    /// <returns>The reason why the uploaded log does not reach the present, or null.</returns>
    private async Task<string?> UploadAsync(Assignment primary, DirectoryInfo folder, CancellationToken cancel)
    {
        var archive = new LogArchive(await backups.OpenForDaemonAsync(cancel));
        var hasBatch = _batches.Remove(primary.Instance, out var batch);
        var isOutdated = !hasBatch && primary.Role == InstanceRole.Alone && await IsBehindArchiveAsync(archive, folder, cancel);

        // The database stamps its commits with this machine's clock, so the cluster time would not do.
        var time = context.Session.Clock.GetUtcNow();
        var state = context.Session.Store.Read().State;
        var backupMs = BackupJob.LastChangeMs(state, primary.Instance);
        var version = DeployedVersion.Find(state.Running, primary.Instance.Component);
        var maySkip =
            hasBatch
            && (backupMs, version) == (batch.BackupMs, batch.Log.Version)
            && (time - batch.Log.Time).Duration() < IdleInterval
            && !_gaps.ContainsKey(primary.Instance)
            && FilesIn(folder).Count == batch.Files.Count;
        var variables = (isOutdated, maySkip) switch
        {
            (true, _) => NewSeries,
            (_, true) => UnlessIdle,
            _ => HookRunner.NoVariables,
        };
        var error = (await context.Hooks.RunAsync(primary, HookNames.Archive, variables, readsOutput: false, cancel)).Error;
        var files = FilesIn(folder);
        var names = files.ConvertAll(file => file.Name);
        var series = SeriesOf(folder.Parent!.FullName);
        var (endTime, wal) = ReadLogEnd(folder, names)
            ?? throw new WorkException(error ?? "the database has not recorded its position");
        if (maySkip && error is null && (series, wal.Position) == (batch.Log.Series, batch.Log.Wal!.Position))
        {
            _batches[primary.Instance] = batch;
            _idle[primary.Instance] = new(IdleLogs.KeyOf(series, batch.Log.Time), time.ToUnixTimeMilliseconds());
            RecordProtection(state, primary, time);
            return null;
        }

        time = error is null ? endTime : time;
        error ??= wal.HasEnd ? null : "log files are dropped to keep the disk from filling";
        wal = wal with { HasEnd = error is null };
        var maxBytes = Math.Min(MaxBatchBytes, new DriveInfo(folder.FullName).AvailableFreeSpace / 16);
        var endsBatch = files.Count >= MaxBatchFiles || files.Sum(file => file.Length) >= maxBytes;
        if (error is not null && !endsBatch)
        {
            return error;
        }

        // A snapshot replaces the previous one of its batch, so it must have all of that one's files, and no new gap.
        var continues =
            hasBatch
            && batch.Log.Series == series
            && batch.Files.TrueForAll(names.Contains)
            && wal.IsReachedFrom(batch.Log.Wal!.Position, wal.Stored);
        var log = continues ? batch.Log with { Time = time } : new ArchivedLog("", series, $"{Guid.NewGuid():N}", time);
        log = log with { Version = version, Wal = wal, EndsBatch = endsBatch };
        var id = await archive.SaveAsync($"{primary.Instance.First}", log, folder.FullName, names, cancel);
        if (endsBatch)
        {
            files.ForEach(file => file.Delete());
        }

        if (error is null && (!continues || backupMs != batch.BackupMs || _gaps.ContainsKey(primary.Instance)))
        {
            await CheckContinuityAsync(archive, primary, series, cancel);
        }

        if (error is null)
        {
            RecordProtection(state, primary, time);
        }

        if (!endsBatch)
        {
            _batches[primary.Instance] = (log with { Id = id }, names, backupMs);
        }

        return error;
    }

    /// <summary>The log protects the commits up to that time only if it continues a backup.</summary>
    private void RecordProtection(ClusterState state, Assignment primary, DateTimeOffset time)
    {
        var backupMs = state.Backups.GetValueOrDefault($"{primary.Instance.First}");
        if (backupMs > BackupJob.LogStartMsOf(state, primary) && !_gaps.ContainsKey(primary.Instance))
        {
            context.Backups.Record(primary.Instance, time.ToUnixTimeMilliseconds());
        }
    }

    /// <summary>
    /// Whether the data has gone back in time, as after a failover to a standby or a reset to a disk image. It then writes other
    /// WAL under names that the archive already has. Replicas continue on a new timeline instead.
    /// </summary>
    private static async Task<bool> IsBehindArchiveAsync(LogArchive archive, DirectoryInfo folder, CancellationToken cancel) =>
        await archive.EndOfAsync(SeriesOf(folder.Parent!.FullName), cancel)
        > Math.Max(ReadLogEnd(folder, [])?.Wal.Position ?? 0, LogArchive.ReadBackupEnd(folder.Parent!.FullName) ?? 0);

    private async Task CheckContinuityAsync(LogArchive archive, Assignment primary, string series, CancellationToken cancel)
    {
        // Without a backup since the start of the log, the leader is already making one.
        var state = context.Session.Store.Read().State;
        var backupMs = state.Backups.GetValueOrDefault($"{primary.Instance.First}");
        if (backupMs <= BackupJob.LogStartMsOf(state, primary) || await archive.IsRestorableAsync(series, cancel))
        {
            _gaps.Remove(primary.Instance);
        }
        else if (!_gaps.TryGetValue(primary.Instance, out var gapMs))
        {
            _gaps[primary.Instance] = context.Session.Time.NowMs;
        }
        else if (backupMs > gapMs)
        {
            _gaps[primary.Instance] = backupMs + GapBackupIntervalMs;
        }
    }

    private static List<FileInfo> FilesIn(DirectoryInfo folder) =>
        [.. folder.GetFiles().Where(file => !file.Name.StartsWith('.'))];

    private static (DateTimeOffset Time, WalCoverage Wal)? ReadLogEnd(DirectoryInfo folder, List<string> files) =>
        WalCoverage.Read(
            Encoding.ASCII.GetString(
                RegularFile.Read($"{folder.Parent!.FullName}/{ReplicaFolders.LogEnd}", MaxLogEndBytes) ?? []
            ),
            files
        );
}
