using System.Globalization;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>This node's part of erasing a user, other than running the component's hooks.</summary>
internal sealed class UserEraseWork(AgentContext context, BackupProcessRunner backupRunner)
{
    /// <summary>Marks the result lines for deleted items.</summary>
    private const char DeletedPrefix = UserEraseJob.DeletedPrefix;

    /// <summary>How long to wait for the rounds of a standby. They continue after the timeout.</summary>
    private static readonly TimeSpan StandbyTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The whole of the latest answer, so that its further pages need no new work.</summary>
    private Answer? _latest;

    public IEnumerable<WorkKind> Kinds =>
        [backupRunner.KindOf(JobWork.UserForget, ForgetAsync), new(JobWork.UserRemains, CleanAsync)];

    private ClusterState State => context.Session.Store.Read().State;

    /// <returns>How many backups were deleted, and then a page of those that remain.</returns>
    private async Task<string> ForgetAsync(WorkRequest request, CancellationToken cancel)
    {
        if (NextPage(request) is { } page)
        {
            return $"0\n{page}";
        }

        var state = State;
        var settings = BackupSettings.From(state.Vars);

        // An instance that does not run still has the user, and so will its next backups. They have no date.
        var pending = InstancesOf(request)
            .Where(instance => state.Running.Assignments.Find(instance) is not null && !IsServing(instance))
            .ToList();
        var backupRequest = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Forget,
            Subject = UserEraseJob.SubjectOf(request.Job),
            Tags = StoredBackup.TagsOf(BackupLocations.NameOf(state.Cluster!), "", 0),
            Paths = [.. request.Work.Command.Split(' '), StoredBackup.ClusterSubject],
            Keep = settings.Keep,
            Schedule = settings.Schedule,
            Subjects = BackupSubjects.Create(
                BackupJob.Scheduled(state).Except(pending),
                BackupJob.Unscheduled(state).Concat(pending)
            ),
        };
        var answer = await backupRunner.RunAsync(request, _ => Task.FromResult<PreparedBackup>(new("/", backupRequest)), cancel);
        var lines = answer.Split(UserBackupEraser.Separator);
        return $"{lines[0]}\n{Remember(request, lines[1..])}";
    }

    /// <summary>Cleans this node's other copies of the instances' homes, and deletes files that belong only to the user.</summary>
    /// <returns>One item per line: deleted items after a plus sign, and remaining items after their expiry time.</returns>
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
            // Temporary files of a backup or restore. No such job is working on the user now.
            CopyStore.Delete(folder);
        }

        // Standbys come before the scan, because their rounds may put a copy aside.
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
        var remaining = RemainingCopies.Find(CopyCatalog.Of(context.Session).Scan(), instances, renewed, State, nowMs);
        return Remember(
            request,
            [
                .. renewed.Select(instance => $"{DeletedPrefix}the data in the standby of {instance} on {context.Self.Name}"),
                .. remaining.Select(copy => RemainingCopies.Line(copy, context.Self.Paths.Homes, context.Self.Name, nowMs)),
                .. DescribeLogs(request),
            ]
        );
    }

    /// <summary>A single user cannot be removed from log output, so logs are only listed.</summary>
    private IEnumerable<string> DescribeLogs(WorkRequest request)
    {
        var instances = request.Work.Command.Split(' ');
        var withLogs = instances.Where(name => Directory.Exists($"{context.Self.Paths.Logs}/{name}")).ToList();
        if (withLogs.Count > 0)
        {
            yield return $"0 the output of {string.Join(", ", withLogs)} on {context.Self.Name}, if it names the user, until newer lines replace it";
        }

        if (Directory.Exists($"{context.Self.Paths.Data}/collected"))
        {
            var endMs =
                context.Session.Time.NowMs
                + (long)
                    TimeSpan
                        .FromHours(SettingRule.LogsMaxAgeHours.Read(context.Session.Store.Read().State.Vars))
                        .TotalMilliseconds;
            yield return string.Create(
                CultureInfo.InvariantCulture,
                $"{endMs} the output of instances that {context.Self.Name} has collected, if it names the user"
            );
        }
    }

    /// <summary>Two rounds replace both trees of a standby. That helps only if the instance has deleted the user.</summary>
    /// <returns>Whether this node keeps a standby of the instance that no longer has the user.</returns>
    private async Task<bool> RenewStandbyAsync(InstanceId instance, CancellationToken cancel)
    {
        if (State.Running.Assignments.Find(instance)?.Standby != context.Self.Node || !IsServing(instance))
        {
            return false;
        }

        context.Standbys.RequestRounds(instance, rounds: 2);
        for (var deadline = Deadline.In(StandbyTimeout); context.Standbys.IsRoundRequested(instance) && !deadline.IsExpired; )
        {
            await Task.Delay(PollInterval, cancel);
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

    private static List<InstanceId> InstancesOf(WorkRequest request) =>
        [
            .. request
                .Work.Command.Split(' ')
                .Select(name =>
                    InstanceId.TryParse(name, out var instance) ? instance : throw new WorkException($"{name} is not an instance")
                ),
        ];

    private string? NextPage(WorkRequest request) =>
        request.Job.Get(ErasePages.Cursor) is { Length: > 0 } cursor
        && _latest is { } answer
        && answer.Job == request.Job.Id
        && answer.Action == request.Work.Action
            ? ErasePages.Write(answer.Lines, cursor)
            : null;

    private string Remember(WorkRequest request, string[] lines)
    {
        _latest = new Answer(request.Job.Id, request.Work.Action, lines);
        return ErasePages.Write(lines, request.Job.Get(ErasePages.Cursor));
    }

    private sealed record Answer(long Job, string Action, string[] Lines);
}
