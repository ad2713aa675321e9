using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// Lets the leader remove what frequent backups and WAL uploads leave in the repository. The small files of a whole day would slow
/// down every upload, and keep the repository locked for minutes at night.
/// </summary>
internal sealed class RepositoryUpkeep(AgentContext context, BackupProcessRunner backups)
{
    /// <summary>About an hour of uploads from one busy project.</summary>
    private const int MaxNewIndexFiles = 120;

    private static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(20);

    private int _settledIndexFiles;

    public PeriodicTask Periodic =>
        new("the upkeep of the backup repository", TimeSpan.FromMinutes(20), RunAsync) { DelaysFirstRun = true };

    private async Task RunAsync(CancellationToken cancel)
    {
        var state = context.Session.Store.Read().State;
        if (!context.Session.Leads || !BackupJob.AllowsUpkeep(state))
        {
            return;
        }

        try
        {
            var repository = await backups.OpenForDaemonAsync(cancel) with { LockTimeout = LockTimeout };
            var catalog = new BackupCatalog(repository);
            var count = await catalog.CountIndexFilesAsync(cancel);
            _settledIndexFiles = Math.Min(_settledIndexFiles, count);
            if (count - _settledIndexFiles < MaxNewIndexFiles)
            {
                return;
            }

            // A server that refuses deletions must not get a new index at every check.
            _settledIndexFiles = count;
            var now = DateTimeOffset.FromUnixTimeMilliseconds(context.Session.Time.NowMs);
            var pruner = new BackupPruner(repository) { Subjects = BackupSubjects.Unknown.WithPurges(state.Running) };
            await pruner.RunAsync(BackupLocations.NameOf(state.Cluster!), keep: "", now, cancel);
            _settledIndexFiles = await catalog.CountIndexFilesAsync(cancel);
        }
        catch (ResticException failure) when (failure.IsDamaged)
        {
            await DamageCheck.StartAsync(context.Session, context.Leader, cancel);
        }
        catch (Exception failure) when (failure is ResticException or WorkException or RpcException)
        {
            // The cleanup after a backup job does the same work, and reports its failures.
            context.Session.Context.Logger.LogWarning("The backup repository was not compacted: {Reason}", failure.Message);
        }
    }
}
