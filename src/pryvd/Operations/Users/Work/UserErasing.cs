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
internal sealed class UserErasing(AgentParts parts, BackupPrograms programs)
{
    /// <summary>Marks the result lines for deleted items.</summary>
    private const char Gone = UserEraseJob.Gone;

    /// <summary>How long to wait for the rounds of a standby. They continue after the timeout.</summary>
    private static readonly TimeSpan StandbyPatience = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>The whole of the latest answer, so that its further pages need no new work.</summary>
    private Answer? _latest;

    public IEnumerable<WorkKind> Kinds => [programs.KindOf(JobWork.UserForget, ForgetAsync), new(JobWork.UserRemains, CleanAsync)];

    private ClusterState State => parts.Session.Store.Read().State;

    /// <returns>How many backups were deleted, and then a page of those that remain.</returns>
    private async Task<string> ForgetAsync(WorkAsk ask, CancellationToken cancel)
    {
        if (NextPage(ask) is { } page)
        {
            return $"0\n{page}";
        }

        var state = State;
        var settings = BackupSettings.Of(state.Vars);

        // An instance that does not run still has the user, and so will its next backups. They have no date.
        var pending = InstancesOf(ask).Where(instance => state.Running.Assignments.Find(instance) is not null && !IsServing(instance)).ToList();
        var order = new BackupOrder
        {
            Action = BackupOrder.Forget,
            Subject = UserEraseJob.SubjectOf(ask.Job),
            Tags = SavedCopy.TagsOf(Places.NameOf(state.Cluster!), "", 0),
            Paths = [.. ask.Work.Command.Split(' '), SavedCopy.ClusterSubject],
            Keep = settings.Keep,
            Schedule = settings.Schedule,
            Subjects = BackupSubjects.Create(BackupJob.Scheduled(state).Except(pending), BackupJob.Unscheduled(state).Concat(pending)),
        };
        var answer = await programs.RunAsync(ask, _ => Task.FromResult<SaveOrder>(new("/", order)), cancel);
        var lines = answer.Split(Forgetting.Separator);
        return $"{lines[0]}\n{Remember(ask, lines[1..])}";
    }

    /// <summary>Cleans this node's other copies of the instances' homes, and its files of the user alone.</summary>
    /// <returns>One item per line: deleted items after a plus sign, and remaining items after their expiry time.</returns>
    private async Task<string> CleanAsync(WorkAsk ask, CancellationToken cancel)
    {
        if (NextPage(ask) is { } page)
        {
            return page;
        }

        foreach (var folder in Directory.Exists(parts.Self.Paths.UserBackups) ? Directory.GetDirectories(parts.Self.Paths.UserBackups).SelectMany(Directory.GetDirectories).Select(folder => $"{folder}/{UserEraseJob.SubjectOf(ask.Job)}").Where(Directory.Exists) : [])
        {
            // Temporary files of a backup or restore. No such job is working on the user now.
            CopyStore.Delete(folder);
        }

        // Standbys come before the scan, because their rounds may put a copy aside.
        var instances = InstancesOf(ask);
        var renewed = new List<InstanceId>();
        foreach (var instance in instances)
        {
            if (await RenewStandbyAsync(instance, cancel))
            {
                renewed.Add(instance);
            }
        }

        var nowMs = parts.Session.Time.NowMs;
        var remaining = RemainingCopies.Find(CopyCatalog.Of(parts.Session).Scan(), instances, renewed, State, nowMs);
        return Remember(ask,
        [
            .. renewed.Select(instance => $"{Gone}the data in the standby of {instance} on {parts.Self.Name}"),
            .. remaining.Select(copy => RemainingCopies.Line(copy, parts.Self.Paths.Homes, parts.Self.Name, nowMs)),
            .. Output(ask),
        ]);
    }

    /// <summary>A single user cannot be removed from log output, so logs are only listed.</summary>
    private IEnumerable<string> Output(WorkAsk ask)
    {
        var instances = ask.Work.Command.Split(' ');
        var printed = instances.Where(name => Directory.Exists($"{parts.Self.Paths.Logs}/{name}")).ToList();
        if (printed.Count > 0)
        {
            yield return $"0 the output of {string.Join(", ", printed)} on {parts.Self.Name}, if it names the user, until newer lines replace it";
        }

        if (Directory.Exists($"{parts.Self.Paths.Data}/collected"))
        {
            var endMs = parts.Session.Time.NowMs + (long)TimeSpan.FromHours(SettingRule.LogsMaxAgeHours.Read(parts.Session.Store.Read().State.Vars)).TotalMilliseconds;
            yield return string.Create(CultureInfo.InvariantCulture, $"{endMs} the output of instances that {parts.Self.Name} has collected, if it names the user");
        }
    }

    /// <summary>Two rounds replace both trees of a standby. That helps only if the instance has deleted the user.</summary>
    /// <returns>Whether this node keeps a standby of the instance that no longer has the user.</returns>
    private async Task<bool> RenewStandbyAsync(InstanceId instance, CancellationToken cancel)
    {
        if (State.Running.Assignments.Find(instance)?.Standby != parts.Self.Node || !IsServing(instance))
        {
            return false;
        }

        parts.Standbys.Ask(instance, rounds: 2);
        for (var giveUp = Deadline.In(StandbyPatience); parts.Standbys.IsAsked(instance) && !giveUp.IsOver;)
        {
            await Task.Delay(Pause, cancel);
        }

        return !parts.Standbys.IsAsked(instance);
    }

    private bool IsServing(InstanceId instance)
    {
        var state = State;
        return state.Running.Assignments.ServingOf(instance) is { } assignment && state.Nodes.Find(assignment.Node) is { } node
            && RouteTable.IsServing(state, assignment, node);
    }

    private static List<InstanceId> InstancesOf(WorkAsk ask) =>
    [
        .. ask.Work.Command.Split(' ')
            .Select(name => InstanceId.TryParse(name, out var instance) ? instance : throw new WorkException($"{name} is not an instance")),
    ];

    private string? NextPage(WorkAsk ask) =>
        ask.Job[ErasePages.Cursor] is { Length: > 0 } cursor && _latest is { } answer && answer.Job == ask.Job.Id && answer.Action == ask.Work.Action
            ? ErasePages.Write(answer.Lines, cursor)
            : null;

    private string Remember(WorkAsk ask, string[] lines)
    {
        _latest = new Answer(ask.Job.Id, ask.Work.Action, lines);
        return ErasePages.Write(lines, ask.Job[ErasePages.Cursor]);
    }

    private sealed record Answer(long Job, string Action, string[] Lines);
}
