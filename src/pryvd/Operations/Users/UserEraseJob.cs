using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>
/// Deletes all data of a user (S9): in every instance that has or had it, using the component's hook, and in the user's backups.
/// A single user cannot be removed from a full copy of an instance, so such copies are listed with their expiry time. Each step,
/// and the job as a whole, can be repeated.
/// </summary>
public static class UserEraseJob
{
    /// <summary>Job value: the deleted items, one per line, each as a cluster time in milliseconds and a description.</summary>
    public const string Deleted = "deleted";

    /// <summary>Job value: the remaining items in the same format, with their expiry time, or 0 if it is unknown.</summary>
    public const string Remains = "remains";

    /// <summary>In a node's result, marks the lines for deleted items, as opposed to remaining ones.</summary>
    public const char Gone = '+';

    private const string Name = "user-erase";
    private const string UserText = "user";
    private const string In = "in";
    private const string At = "at";
    private const string Asked = "asked";
    private const string Problem = "problem";

    /// <summary>Both lists together must stay below <see cref="Limits.JobCharacters"/>.</summary>
    private const int MaxListLength = 48 << 10;

    private const string Overflow = "0 further entries that do not fit into this report; 'pryvd data list' shows all copies";

    /// <summary>A node that is unresponsive for longer than this is skipped.</summary>
    private static readonly TimeSpan ShortPatience = TimeSpan.FromSeconds(15);

    /// <summary>How long to wait for a node that has already been given work to come back.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    public static readonly JobKind Kind = new(Name,
    [
        new("delete", Delete, IsFinal: true),
        new("backups", Backups, IsFinal: true),
        new("look", Look, IsFinal: true),
    ]);

    /// <param name="instances">All instances that have or had the user's data, including the home.</param>
    public static Job Of(ClusterState state, string component, UserName user, IReadOnlyList<InstanceId> instances) => new Job
    {
        Kind = Name,

        // Copies that another job has claimed are left out. That job deletes them as soon as the user is removed.
        Subjects = [UserEvent.SubjectOf(component, user.Key), .. instances.Select(instance => UserEvent.CopyOf(instance, user.Key)).Where(copy => OtherOn(state, copy, 0) is null)],
        Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
        Step = Kind.Steps[0].Name,
    }.With(UserText, user.Text).With(In, string.Join(' ', instances));

    /// <summary>Returns the hook parameters of an erase job, or null for other jobs.</summary>
    public static UserMove? Read(Job job) => job.Kind == Name ? new UserMove(job[UserText], default, default, "", IsLast: false) : null;

    /// <summary>Returns the subject under which the user's backups are stored.</summary>
    public static string SubjectOf(Job job) => job.Subjects[0];

    private static StepResult Delete(Job job, StepInput input)
    {
        var instances = InstancesOf(job);
        var at = int.TryParse(job[At], NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;
        if (at >= instances.Count)
        {
            return StepResult.Done();
        }

        if (job.Work is { } given && (input.IsGone(given.Node) || (input.Waited > Patience && !input.Hears(given.Node))))
        {
            return StepResult.Wait(job.Message) with { Job = job with { Work = null } };
        }

        // The removal is recorded for each instance, so that a stopped one deletes the data at its next start. The home comes
        // last, because that removes the user and the read replicas.
        UserWish[] gone = [new UserWish(KeyOf(job), instances[at], 0, instances[at], 0) { NewName = job[UserText], Ends = true }];
        var (held, following) = (input.State.Running.Assignments.ServingOf(instances[at]), (at + 1).ToString(CultureInfo.InvariantCulture));
        if (held is null || OtherOn(input.State, UserEvent.CopyOf(instances[at], KeyOf(job)), job.Id) is not null)
        {
            return StepResult.Wait(job.Message) with { Job = job.With(At, following), Users = gone };
        }

        if (job.Work is null && !IsServing(input, held))
        {
            return StepResult.Wait(job.Message) with { Job = Left(job.With(At, following), 0, $"the data in {held.Instance}, which does not run; it deletes that at its next start, before it serves, and until then new copies of the instance have it too"), Users = gone };
        }

        var result = UserSteps.Must(job, input, HookNames.Delete, instances[at]);
        return result.Turn switch
        {
            StepTurn.Done => StepResult.Wait($"deleted the data of {job[UserText]} in {held.Instance}") with { Job = Add(result.Job!.With(At, following), Deleted, input.NowMs, $"the data in {held.Instance} on {NameOf(input, held.Node)}"), Users = gone },
            StepTurn.Halt => new StepResult(StepTurn.Fail, $"{result.Message}. {job[UserText]} still exists; you can run 'pryvd user erase' again"),
            _ => result,
        };
    }

    /// <summary>Runs on the leader's node. If that node is lost, the next leader starts again.</summary>
    private static StepResult Backups(Job job, StepInput input)
    {
        if (BackupSettings.Of(input.State.Vars).To.Length == 0)
        {
            return StepResult.Done(job.Message);
        }

        if (job.Work is { } given && given.Node != input.Leader && input.Waited > Patience && !input.Hears(given.Node))
        {
            return StepResult.Wait(job.Message) with { Job = job with { Work = null } };
        }

        var result = WorkStep.Do(job, input, new JobWork { Node = input.Leader, Action = JobWork.UserForget, Command = job[In] }, $"the backups of {job[UserText]}", TimeSpan.MaxValue);
        return result.Turn switch
        {
            StepTurn.Done => TakeBackups(result.Job!, input.ResultOf(job.Work!)!.Detail, NameOf(input, job.Work!.Node), input.NowMs),
            StepTurn.Halt => StepResult.Done(job.Message) with { Job = Left((job with { Work = null }).With(ErasePages.Cursor, ""), 0, $"backups of {job[UserText]}, if there are any").With(Problem, result.Message) },
            _ => result,
        };
    }

    /// <summary>Each node cleans its other copies, such as standbys and retired homes, and reports what remains.</summary>
    private static StepResult Look(Job job, StepInput input)
    {
        var asked = job[Asked].Split(' ');
        if (input.State.Nodes.Living.FirstOrDefault(node => node.Has(Duty.Worker) && !asked.Contains(node.Id.Value)) is not { } node)
        {
            return End(job, input);
        }

        if (job.Work is { } given && given.Node != node.Id)
        {
            // That node was removed meanwhile, or another one has joined.
            return StepResult.Wait(job.Message) with { Job = (job with { Work = null }).With(ErasePages.Cursor, "") };
        }

        var next = (job with { Work = null }).With(Asked, $"{job[Asked]} {node.Id}".Trim()).With(ErasePages.Cursor, "");
        if (!input.Hears(node.Id))
        {
            return input.Waited < ShortPatience ? StepResult.Wait($"waiting until {node.Name} answers") : StepResult.Wait(job.Message) with { Job = Left(next, 0, $"any copies on {node.Name}, which does not answer") };
        }

        var result = WorkStep.Do(job, input, new JobWork { Node = node.Id, Action = JobWork.UserRemains, Command = job[In] }, "the cleanup of copies", TimeSpan.MaxValue);
        if (result.Turn == StepTurn.Done)
        {
            var (lines, cursor) = ErasePages.Read(input.ResultOf(job.Work!)!.Detail, node.Name);
            var following = cursor.Length == 0 ? next : result.Job!.With(ErasePages.Cursor, cursor);
            return StepResult.Wait(job.Message) with { Job = Cleaned(following, lines, input.NowMs) };
        }

        return result.Turn == StepTurn.Halt ? StepResult.Wait(job.Message) with { Job = Left(next, 0, $"any copies on {node.Name}: {result.Message}") } : result;
    }

    private static StepResult End(Job job, StepInput input)
    {
        foreach (var instance in InstancesOf(job))
        {
            if (OtherOn(input.State, UserEvent.CopyOf(instance, KeyOf(job)), job.Id) is not { } other)
            {
                continue;
            }

            if (input.Waited < Patience)
            {
                return StepResult.Wait($"waiting until job {other.Id} has deleted the copy that a move left behind");
            }

            job = Left(job, 0, $"the data in {instance}, until job {other.Id} has deleted it");
        }

        if (input.State.Nodes.Gone.Where(node => node.Has(Duty.Worker)).Select(node => node.Name).Distinct().ToList() is { Count: > 0 } removed)
        {
            job = Left(job, 0, $"any copies on the disks of removed machines, which the cluster cannot reach: {string.Join(", ", removed)}");
        }

        var left = job[Remains].Length == 0 ? "only the name is left" : "data that remains in full copies of instances is listed with its expiry time";
        var ended = WithName(job with { Work = null }, input);
        return job[Problem].Length > 0 ? new StepResult(StepTurn.Fail, $"{job[Problem]}. You can run 'pryvd user erase' again") { Job = ended }
            : new StepResult(StepTurn.End, $"the data of {job[UserText]} is deleted; {left}") { Job = ended };
    }

    /// <summary>Lists where the cluster itself keeps the name of the user.</summary>
    private static Job WithName(Job job, StepInput input)
    {
        var backups = BackupSettings.Of(input.State.Vars);
        var eventsEndMs = input.NowMs + (long)TimeSpan.FromHours(input.State.Settings.EventsMaxAgeHours).TotalMilliseconds;
        var rememberedUntilMs = RetentionSpan.Longest(backups) is { } span ? input.NowMs + (long)span.TotalMilliseconds : 0;
        job = Left(job, eventsEndMs, "the name in events");
        job = Left(job, 0, $"the name in jobs, this one included, until more than {Limits.Jobs} later jobs have ended");
        job = Left(job, rememberedUntilMs, "the name in the list of removed users, by which older copies are cleaned when they come back");
        job = Left(job, 0, "the name in the logs of the nodes and in the audit log, until they are rotated");
        return backups.To.Length == 0 ? job
            : Left(job, 0, "the name in each backup of the cluster's state that is made while these have it, until the policy deletes that backup");
    }

    /// <param name="answer">How many backups were deleted, and then a page of those that remain.</param>
    private static StepResult TakeBackups(Job job, string answer, string node, long nowMs)
    {
        var (lines, cursor) = ErasePages.Read(answer, node);
        if (lines is [not "0" and var count, ..])
        {
            job = Add(job, Deleted, nowMs, $"{count} {(count == "1" ? "backup" : "backups")} of {job[UserText]}");
        }

        job = Cleaned(job, lines.Skip(1), nowMs).With(ErasePages.Cursor, cursor);
        return (cursor.Length == 0 ? StepResult.Done() : StepResult.Wait(job.Message)) with { Job = job };
    }

    private static Job Cleaned(Job job, IEnumerable<string> lines, long nowMs)
    {
        foreach (var line in lines)
        {
            job = line[0] == Gone ? Add(job, Deleted, nowMs, line[1..]) : Append(job, Remains, line);
        }

        return job;
    }

    private static Job Left(Job job, long untilMs, string what) => Add(job, Remains, untilMs, what);

    private static Job Add(Job job, string list, long ms, string what) =>
        Append(job, list, string.Create(CultureInfo.InvariantCulture, $"{ms} {what.ReplaceLineEndings(" ")}"));

    private static Job Append(Job job, string list, string line)
    {
        if (job[list].EndsWith(Overflow, StringComparison.Ordinal))
        {
            return job;
        }

        return job.With(list, $"{job[list]}\n{(job[list].Length > MaxListLength ? Overflow : line)}".Trim('\n'));
    }

    private static Job? OtherOn(ClusterState state, string subject, long except) => state.Jobs.Values.FirstOrDefault(job => job.IsOpen && job.Id != except && job.Subjects.Contains(subject));

    private static List<InstanceId> InstancesOf(Job job) => [.. job[In].Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(name => InstanceId.TryParse(name, out var instance) ? instance : throw new FormatException($"job {job.Id} names no instance"))];

    /// <summary>Also checks the node, because the recorded status of an instance on an unresponsive node is outdated.</summary>
    private static bool IsServing(StepInput input, Assignment held) => input.State.Nodes.Find(held.Node) is { } node && RouteTable.IsServing(input.State, held, node);

    private static string KeyOf(Job job) => UserEvent.KeyOf(job.Subjects[0]);

    private static string NameOf(StepInput input, NodeId node) => input.State.Nodes.Find(node)?.Name ?? node.Value;
}
