using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using ErasureReport = Pryv.Internal.V1.ErasureReport;
using RemainingData = Pryv.Internal.V1.RemainingData;

namespace Pryvd.Operations.Work;

/// <summary>
/// Performs the node-local steps of erasing a user: deletes the user's backups and removes the user's data from standbys and
/// temporary files. The component's hooks are run separately.
/// </summary>
internal sealed class UserEraseWork(AgentContext context, BackupProcessRunner backupRunner)
{
    /// <summary>How long to wait for a standby to be refreshed. The refresh continues after the timeout.</summary>
    private static readonly TimeSpan StandbyTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The last answer that was sent as text, cached so that further pages need not repeat the deletion and the scan.</summary>
    private Answer? _latest;

    public IEnumerable<WorkKind> Kinds =>
        [backupRunner.KindOf(JobWork.UserForget, ForgetAsync), new(JobWork.UserRemains, CleanAsync)];

    private ClusterState State => context.Session.Store.Read().State;

    /// <summary>Deletes the user's backups, and lists the other backups that have the user's data.</summary>
    private async Task<string> ForgetAsync(WorkRequest request, CancellationToken cancel)
    {
        if (NextPage(request) is { } page)
        {
            return page;
        }

        var state = State;
        var settings = BackupSettings.From(state.Vars);

        // An instance that is not serving has not deleted the user's data yet, so its future backups will contain that data too.
        // It is therefore unknown when the last such backup will expire. The same holds for a copy in another namespace.
        var copied = InstancesOf(request).SelectMany(instance => CopiedData.InstancesFrom(state, instance)).ToList();
        var pending = InstancesOf(request)
            .Where(instance => !IsServing(instance))
            .Concat(copied)
            .Where(instance => state.Running.Assignments.Find(instance) is not null)
            .ToList();
        var backupRequest = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Forget,
            Subject = UserEraseJob.SubjectOf(request.Job),
            Tags = StoredBackup.TagsOf(BackupLocations.NameOf(state.Cluster!), "", 0),
            Paths = [.. InstancesOf(request).Concat(copied).Select(instance => $"{instance}"), StoredBackup.ClusterSubject],
            Keep = settings.Keep,
            IsAppendOnly = settings.IsAppendOnly,
            Schedule = settings.Schedule,
            Subjects = BackupSubjects
                .Create(BackupJob.Scheduled(state).Except(pending), BackupJob.Unscheduled(state).Concat(pending))
                .WithPurges(state.Running),
        };
        var answer = await backupRunner.RunAsync(request, _ => Task.FromResult<PreparedBackup>(new("/", backupRequest)), cancel);
        return Report(request, ErasureText.ReadPage(JobWork.UserForget, answer.Replace(UserBackupEraser.Separator, '\n')));
    }

    /// <summary>
    /// Deletes the user's temporary files, syncs the standby copies on this node, and lists the data that remains.
    /// </summary>
    private async Task<string> CleanAsync(WorkRequest request, CancellationToken cancel)
    {
        if (NextPage(request) is { } page)
        {
            return page;
        }

        foreach (
            var folder in Directory.Exists(context.Self.Paths.UserBackups)
                ? Directory
                    .GetDirectories(context.Self.Paths.UserBackups)
                    .SelectMany(Directory.GetDirectories)
                    .Select(folder => $"{folder}/{UserEraseJob.SubjectOf(request.Job)}")
                    .Where(Directory.Exists)
                : []
        )
        {
            // Delete temporary files left by a backup or restore. No backup or restore job is working on this user now.
            CopyStore.Delete(folder);
        }

        // Update the standby copies first. An update may move old data to another folder, and the scan below must find that
        // folder.
        var instances = InstancesOf(request);
        var renewed = new List<InstanceId>();
        foreach (var instance in instances)
        {
            if (await RenewStandbyAsync(instance, cancel))
            {
                renewed.Add(instance);
            }
        }

        var nowMs = context.Session.Time.NowMs;
        var remaining = RemainingCopies.Find(CopyCatalog.Create(context.Session).Scan(), instances, renewed, State, nowMs);
        var report = new ErasureReport
        {
            Deleted = { renewed.Select(instance => $"the data in the standby of {instance} on {context.Self.Name}") },
            Remaining =
            {
                remaining.Select(copy => RemainingCopies.Describe(copy, context.Self.Paths.Homes, context.Self.Name, nowMs)),
                DeleteBackupCaches(instances),
                DescribeLogs(request),
            },
        };
        return Report(request, report);
    }

    /// <summary>Deletes the copies that frequent backups keep, and lists those that are in use.</summary>
    private List<RemainingData> DeleteBackupCaches(List<InstanceId> instances)
    {
        var remaining = new List<RemainingData>();
        foreach (
            var assignment in FrequentBackupSchedule.On(State, context.Self.Node).Where(item => instances.Contains(item.Instance))
        )
        {
            var cache = SourceStates.CreateBackupCache(context.Self.Paths, assignment.Instance);
            using var cacheLock = cache.TryLock();
            if (cacheLock is null)
            {
                var copy = $"the copy of {assignment.Instance} that {context.Self.Name} is backing up, until its next backup";
                remaining.Add(RemainingCopies.Item(0, copy));
                continue;
            }

            cache.DeleteReferences();
        }

        return remaining;
    }

    /// <summary>
    /// Lists the logs that may mention the user. The logs are not changed, because one user's entries cannot be removed from
    /// them.
    /// </summary>
    private IEnumerable<RemainingData> DescribeLogs(WorkRequest request)
    {
        var withLogs = InstancesOf(request).Where(name => Directory.Exists($"{context.Self.Paths.Logs}/{name}")).ToList();
        if (withLogs.Count > 0)
        {
            yield return RemainingCopies.Item(
                0,
                $"the output of {string.Join(", ", withLogs)} on {context.Self.Name}, if it mentions the user, until newer lines replace it"
            );
        }

        if (Directory.Exists($"{context.Self.Paths.Data}/collected"))
        {
            var endMs =
                context.Session.Time.NowMs
                + (long)
                    TimeSpan
                        .FromHours(SettingRule.LogsMaxAgeHours.Read(context.Session.Store.Read().State.Vars))
                        .TotalMilliseconds;
            yield return RemainingCopies.Item(
                endMs,
                $"the output of instances that {context.Self.Name} has collected, if it mentions the user"
            );
        }
    }

    /// <summary>
    /// Syncs an instance's standby copy so that it no longer contains the user's data. Syncs alternate between two folders, so
    /// two are needed. Does nothing unless the instance serves requests.
    /// </summary>
    /// <returns>Whether the instance has a standby copy on this node and that copy was fully updated.</returns>
    private async Task<bool> RenewStandbyAsync(InstanceId instance, CancellationToken cancel)
    {
        if (State.Running.Assignments.Find(instance)?.Standby != context.Self.Node || !IsServing(instance))
        {
            return false;
        }

        context.Standbys.RequestRounds(instance, rounds: 2);
        for (var deadline = Deadline.In(StandbyTimeout); context.Standbys.IsRoundRequested(instance) && !deadline.IsExpired; )
        {
            await Task.Delay(PollInterval, context.Session.Clock, cancel);
        }

        return !context.Standbys.IsRoundRequested(instance);
    }

    private bool IsServing(InstanceId instance)
    {
        var state = State;
        return state.Running.Assignments.ServingOf(instance) is { } assignment
            && state.Nodes.Find(assignment.Node) is { } node
            && RouteTable.IsServing(state, assignment, node);
    }

    private static List<InstanceId> InstancesOf(WorkRequest request) => [.. request.Work.Arguments.Instances];

    private string? NextPage(WorkRequest request) =>
        request.Job.Get(ErasureText.Cursor) is { Length: > 0 } cursor
        && _latest is { } answer
        && answer.Job == request.Job.Id
        && answer.Action == request.Work.Action
            ? ErasureText.WritePage(answer.Action, answer.Report, cursor)
            : null;

    /// <summary>An answer that has begun as text continues as text, also if the cluster version has risen meanwhile.</summary>
    private string Report(WorkRequest request, ErasureReport report)
    {
        var cursor = request.Job.Get(ErasureText.Cursor);
        if (request.Work.StoredArguments is not null && cursor.Length == 0)
        {
            request.Output = new() { Erasure = UserEraseJob.Shorten(report) };
            return "";
        }

        _latest = new Answer(request.Job.Id, request.Work.Action, report);
        return ErasureText.WritePage(request.Work.Action, report, cursor);
    }

    private sealed record Answer(long Job, string Action, ErasureReport Report);
}
