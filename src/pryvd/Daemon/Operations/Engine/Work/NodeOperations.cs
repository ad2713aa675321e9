using Pryvd.Agent.Images;
using Pryvd.Agent.Replicas;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Operations.Work;

/// <summary>Runs this node's background tasks for jobs, such as moves and backups.</summary>
internal static class NodeOperations
{
    /// <summary>Runs until cancelled.</summary>
    /// <param name="local">This node's local, unreplicated store.</param>
    /// <param name="apiKinds">The tasks that need the code of the API, which is in a higher layer.</param>
    /// <param name="cancel">Cancelled when the node's ClusterSession ends.</param>
    public static Task RunAsync(AgentContext context, LocalStore local, IEnumerable<WorkKind> apiKinds, CancellationToken cancel)
    {
        var processes = new JobProcess(context.Driver, context.Work, context.Self.Paths, context.Self.Name);
        var backupRunner = new BackupProcessRunner(context);
        var backups = new BackupWork(context, backupRunner);
        var packages = new PackageWork(context, local, processes);
        IReadOnlyList<WorkKind> kinds =
        [
            new RollCommandWork(processes).Kind,
            new Reboot(context.Driver, context.IsService) { Confirm = packages.ConfirmBootAsync }.Kind,
            new HomeMove(context).Kind,
            new StandbyPromoter(context.StandbyManager).Kind,
            new InstanceHook(context).Kind,
            new SiteVisit(context).Kind,
            .. packages.Kinds,
            .. apiKinds,
            .. backups.Kinds,
            .. new RestoreWork(context, backupRunner).Kinds,
            .. new CloneWork(context).Kinds,
            .. new UserWork(context).Kinds,
            .. new UserBackups(context, backupRunner).Kinds,
            .. new UserEraseWork(context, backupRunner).Kinds,
        ];
        var work = new WorkLoop(context, [.. kinds.Select(kind => WithStorage(context, kind))], backups);
        var standbys = new StandbyScheduler(context.StandbyManager);

        // Failures of these tasks are logged and retried, because the daemon must keep supervising its instances.
        var (faults, ended) = (context.Session.Faults, context.Session.Ended);
        return Task.WhenAll(
            faults.RunWithRestartAsync(
                "running job steps",
                () => work.RunAsync(cancel),
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(
                "standby rounds",
                () => standbys.RunAsync(cancel),
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(new UserReplicator(context, local).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(new UserReplicaWatchdog(context).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(context.Senders.Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(context.Gates.Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(context.MirrorReadiness.Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(
                context.StandbyManager.Context.Space.Periodic,
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(
                context.StandbyManager.Context.Witnesses.Periodic,
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(
                MirroredHistory.ThinFormer(context.Self.Paths, context.StandbyManager.Context.Receiver),
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(
                context.StandbyManager.Context.Receiver.Watchdog,
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(SourceStates.Cleanup(context), ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(
                new StandbyScrubber(context.StandbyManager).Periodic,
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(
                new CloneDiskGuard(context, TimeProvider.System).Periodic,
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(new RetiredCopyScrubber(context).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(new DatabaseWarnings(context).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(new CollationRepairs(context).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(new RestoredPasswords(context).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(packages.Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(backups.Cleanup, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(
                new LogArchiver(context, backupRunner).Periodic,
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(
                new FrequentBackups(context, backupRunner).Periodic,
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(
                new LostNodeLocks(context, backupRunner).Periodic,
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(
                new RepositoryUpkeep(context, backupRunner).Periodic,
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(
                new RepositoryWatch(context, backupRunner).Periodic,
                ended,
                cancel,
                FailurePolicy.LogAndRetryAll
            ),
            faults.RunWithRestartAsync(OwnedImages.Cleanup(context), ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(new RemovedUserCleanup(context).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.RunWithRestartAsync(new UserRegistrar(context).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll)
        );
    }

    /// <summary>Refuses a task if the folder of one of its job's instances does not show the data.</summary>
    private static WorkKind WithStorage(AgentContext context, WorkKind kind)
    {
        return kind with { Do = DoAsync };

        Task<string> DoAsync(WorkRequest request, CancellationToken cancel)
        {
            foreach (var instance in request.Job.Subjects.Select(JobRules.InstanceOf).OfType<InstanceId>())
            {
                new SnapshotStorage(context.Self.Paths.HomesOf(instance.Component)).RequireMounted();
            }

            return kind.Do(request, cancel);
        }
    }
}
