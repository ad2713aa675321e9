using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>
/// Makes a job's backup from the present state of a mirrored standby, after the instance's node has flushed the mirror. If that
/// fails, the job backs up the live data.
/// </summary>
internal sealed class StandbyBackup(AgentContext context, BackupProcessRunner runner)
{
    private static readonly TimeSpan LockPollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Returns the assignment of an instance whose standby is on this node, or null.</summary>
    public Assignment? Find(string name) =>
        InstanceId.TryParse(name, out var instance)
        && context.Session.Store.Read().State.Running.Assignments.Find(instance) is { } assignment
        && assignment.Standby == context.Self.Node
            ? assignment
            : null;

    public async Task<string> SaveAsync(Job job, Assignment assignment, CancellationToken cancel)
    {
        // The record is newer than the flush. A standby that had missed it is in sync again only when it has caught up.
        var instance = assignment.Instance;
        if (!assignment.History.Sync.InSync || !CopyPolicy.IsCurrent(assignment, context.Standbys.Find(instance)))
        {
            throw new WorkException("it is not in sync");
        }

        using var placeLock = await AwaitFrequentBackupAsync(instance, cancel);
        using var standby = await context.StandbyManager.OpenStandbyAsync(instance, cancel, needsDisk: false);
        if (standby is not { IsUpToDate: true, DelaysRounds: false, Version: { } version })
        {
            throw new WorkException("it cannot be read now");
        }

        _ = HomeMarker.Read(standby.Folder) ?? throw new WorkException("the data folder has lost its marker file");
        var request = runner.CreateSaveRequest(assignment);
        request = request with
        {
            DataTimeMs = Math.Max(BackupJob.BeganMsOf(job), version.TimeMs),
            ParentFile = context.Self.Paths.LastBackupId(request.Subject, standby.Name),
        };
        string? summary = null;
        try
        {
            await standby.ReadAsync(
                async unchanged =>
                    summary = await runner.RunAttachedAsync(new PreparedBackup(standby.Folder, request), unchanged),
                cancel
            );
            return summary!;
        }
        finally
        {
            if (summary is null)
            {
                await new Restic(await runner.OpenForDaemonAsync(CancellationToken.None)).TryUnlockAsync();
            }
        }
    }

    /// <summary>Two backups at once would both upload the new data.</summary>
    private async Task<LockFile> AwaitFrequentBackupAsync(InstanceId instance, CancellationToken cancel)
    {
        var place = SourceStates.CreateForBackup(context.Self.Paths, instance);
        while (true)
        {
            if (place.TryLock() is { } acquired)
            {
                return acquired;
            }

            await Task.Delay(LockPollInterval, context.Session.Clock, cancel);
        }
    }
}
