using System.Text;
using Grpc.Core;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Sends the log files of this node's primaries to the backup repository. Followers keep their recent files, so that a new
/// primary has those that its predecessor did not send.
/// </summary>
internal sealed class LogArchiver(AgentContext context, BackupProcessRunner backups)
{
    private const string EnabledFile = ".enabled";
    private const string GapFile = ".gap";
    private const int MaxBatchFiles = 120;
    private const long MaxBatchBytes = 256L << 20;
    private const int MaxSeriesBytes = 64;

    private static readonly TimeSpan FollowerRetention = TimeSpan.FromMinutes(20);
    private static readonly TimeSpan SlowUpload = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan ForgetTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Removing expired snapshots reads the records of all databases, so a node does it once for all of them.</summary>
    private static readonly TimeSpan ForgetInterval = TimeSpan.FromHours(1);

    private readonly Dictionary<InstanceId, (ArchivedLog Log, List<string> Files)> _batches = [];
    private HashSet<string> _failedBefore = [];
    private long? _forgotAt;

    public PeriodicTask Periodic => new("archiving database logs", TimeSpan.FromSeconds(30), RunAsync);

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
        var failing = new HashSet<string>();
        foreach (
            var replica in state
                .Running.Assignments.On(context.Self.Node)
                .Where(item => item.Spec.IsSynchronous && state.Running.IsServing(item))
        )
        {
            if (await TryArchiveAsync(state, replica, cancel) is { } error)
            {
                // A single attempt fails whenever the database is stopped during it.
                if (_failedBefore.Contains($"{replica.Instance.First}"))
                {
                    Warn(replica, error);
                }

                failing.Add($"{replica.Instance.First}");
            }
        }

        _failedBefore = failing;
        context.Session.Problems.RemoveWhere(warning =>
            warning.Kind == NodeWarningKind.ArchiveFailed && !failing.Contains(warning.Subject)
        );
    }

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
        var subject = $"{replica.Instance.First}";
        var folder = new DirectoryInfo($"{context.Self.Paths.Home(replica.Instance)}/{ReplicaFolders.Archive}");
        if (!BackupJob.ArchivesLog(state, replica))
        {
            Array.ForEach(folder.GetFiles(), file => file.Delete());
            return null;
        }

        Enable(folder.FullName);
        if (replica.Role == InstanceRole.Follower)
        {
            var isBehind = state
                .Nodes.Active.SelectMany(node => node.Warnings)
                .Any(item => item.Kind == NodeWarningKind.ArchiveFailed && item.Subject == subject);
            var limit = context.Session.Clock.GetUtcNow() - FollowerRetention;
            foreach (
                var file in folder
                    .GetFiles()
                    .Where(file => !isBehind && file.Name != EnabledFile && file.LastWriteTimeUtc < limit)
            )
            {
                file.Delete();
            }

            return null;
        }

        await UploadAsync(replica, folder, cancel);
        var lastBackup = DateTimeOffset.FromUnixTimeMilliseconds(state.Backups.GetValueOrDefault(subject));
        return File.GetLastWriteTimeUtc($"{folder.FullName}/{GapFile}") > lastBackup
            ? $"log files were dropped to keep the disk from filling; 'pryvd backup create {subject}' closes the gap"
            : null;
    }

    private async Task UploadAsync(Assignment primary, DirectoryInfo folder, CancellationToken cancel)
    {
        // The database stamps its commits with this machine's clock, so the cluster time would not do.
        var time = context.Session.Clock.GetUtcNow();
        var error = (
            await context.Hooks.RunAsync(primary, HookNames.Archive, HookRunner.NoVariables, readsOutput: false, cancel)
        ).Error;
        var files = folder.GetFiles().Where(file => !file.Name.StartsWith('.')).ToList();
        var names = files.ConvertAll(file => file.Name);
        var series = SeriesOf(folder.Parent!.FullName);

        // A snapshot replaces the previous one of its batch, so it must have all of that one's files.
        var continues =
            _batches.Remove(primary.Instance, out var batch)
            && batch.Log.Series == series
            && batch.Files.TrueForAll(names.Contains);
        var log = continues ? batch.Log with { Time = time } : new ArchivedLog("", series, $"{Guid.NewGuid():N}", time);
        if (error is not null && !File.Exists($"{folder.FullName}/{GapFile}"))
        {
            throw new WorkException(error);
        }

        var archive = new LogArchive(await backups.OpenForDaemonAsync(cancel));
        log = log with { Version = DeployedVersion.Find(context.Session.Store.Read().State.Running, primary.Instance.Component) };
        var maxBytes = Math.Min(MaxBatchBytes, new DriveInfo(folder.FullName).AvailableFreeSpace / 16);
        var endsBatch = files.Count >= MaxBatchFiles || files.Sum(file => file.Length) >= maxBytes;
        var id = await archive.SaveAsync($"{primary.Instance.First}", log, folder.FullName, names, endsBatch, cancel);
        if (!endsBatch)
        {
            _batches[primary.Instance] = (log with { Id = id }, names);
            return;
        }

        files.ForEach(file => file.Delete());
        await TryForgetAsync(archive, cancel);
    }

    private async Task TryForgetAsync(LogArchive archive, CancellationToken cancel)
    {
        if (_forgotAt is { } last && context.Session.Clock.GetElapsedTime(last) < ForgetInterval)
        {
            return;
        }

        _forgotAt = context.Session.Clock.GetTimestamp();
        using var timeout = new CancellationTokenSource(ForgetTimeout, context.Session.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancel, timeout.Token);
        try
        {
            await archive.ForgetExpiredAsync(_ => { }, either.Token);
        }
        catch (Exception failure)
            when (failure is ResticException or OperationCanceledException && !cancel.IsCancellationRequested)
        {
            // A backup may hold the repository's lock for hours. Its own cleanup removes the snapshots, and reports failures.
        }
    }
}
