using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;
using Pryvd.Model.Users;
using ErasureReport = Pryv.Internal.V1.ErasureReport;

namespace Pryvd.Operations;

/// <summary>
/// Deletes all data of a user: runs the 'delete' hook in every instance that has stored the data, and deletes the user's backups.
/// Backups of a whole instance cannot be edited, so the job only reports when they expire. Any step, or the whole job, can safely
/// be repeated.
/// </summary>
public static class UserEraseJob
{
    /// <summary>
    /// The items that the job has deleted, one per line. Each line has the cluster time in milliseconds and a description.
    /// </summary>
    public static readonly JobField<string> Deleted = JobField.Text("deleted");

    /// <summary>
    /// The items that could not be deleted, one per line. Each line has an expiry time (0 if unknown) and a description.
    /// </summary>
    public static readonly JobField<string> Remains = JobField.Text("remains");

    private const string Name = "user-erase";
    private static readonly JobField<string> UserText = JobField.Text("user");
    private static readonly JobField<IReadOnlyList<InstanceId>> InstanceIds = JobField.InstanceList("in");
    private static readonly JobField<long> InstanceIndex = JobField.Integer("at");
    private static readonly JobField<IReadOnlyList<string>> CleanedNodes = JobField.List("asked");
    private static readonly JobField<string> Error = JobField.Text("problem");

    /// <summary>
    /// Maximum length of each of the job's two lists: deleted items and remaining items. Together the lists must stay below
    /// <see cref="Limits.JobCharacters"/>.
    /// </summary>
    private const int MaxListLength = 48 << 10;

    /// <summary>The most that an item of a report needs besides its description.</summary>
    private const int ItemOverheadBytes = 20;

    private const string Overflow = "further entries that do not fit into this report; 'pryvd data list' shows all copies";

    /// <summary>A node that is unresponsive for longer than this is skipped.</summary>
    private static readonly TimeSpan UnresponsiveTimeout = TimeSpan.FromSeconds(15);

    /// <summary>How long to wait for an unresponsive node that has already been assigned a job step.</summary>
    private static readonly TimeSpan WorkNodeTimeout = TimeSpan.FromMinutes(2);

    public static readonly JobKind Kind = new(
        Name,
        [
            new("delete", Delete, IsFinal: true),
            new("backups", DeleteBackups, IsFinal: true),
            new("look", CleanNodes, IsFinal: true),
        ]
    );

    /// <param name="instances">
    /// All instances that store or once stored the user's data, including the user's current instance.
    /// </param>
    public static Job Create(ClusterState state, string component, UserName user, IReadOnlyList<InstanceId> instances) =>
        new Job
        {
            Kind = Name,

            // Lock the user and each old copy of the user's data. Skip copies that another job has locked, because that job
            // deletes them once the user is removed.
            Subjects =
            [
                UserEvent.SubjectOf(component, user.Key),
                .. instances
                    .Select(instance => UserEvent.CopyOf(instance, user.Key))
                    .Where(copy => OtherJobOn(state, copy, 0) is null),
            ],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }
            .With(UserText, user.Text)
            .With(InstanceIds, instances);

    /// <summary>For a job that erases a user, returns the parameters to pass to hooks. Returns null for other jobs.</summary>
    public static UserMove? Read(Job job) =>
        job.Kind == Name ? new UserMove(job.Get(UserText), default, default, "", IsFinalPass: false) : null;

    /// <summary>
    /// Returns the identifier of the user whose data the job erases. The job's lock and the user's backups both use this name.
    /// </summary>
    public static string SubjectOf(Job job) => job.Subjects[0];

    /// <summary>Returns as much of a node's report as the job can record. The leader ignores an output that is much larger.</summary>
    public static ErasureReport Shorten(ErasureReport report)
    {
        var (bytes, shortened) = (0, new ErasureReport { DeletedBackups = report.DeletedBackups });
        shortened.Remaining.Add(report.Remaining.TakeWhile(item => Fits(item.Description)));
        shortened.Deleted.Add(report.Deleted.TakeWhile(Fits));
        if (shortened.Remaining.Count < report.Remaining.Count)
        {
            shortened.Remaining.Add(RemainingCopies.Item(0, Overflow));
        }

        return shortened;

        bool Fits(string description) =>
            (bytes += System.Text.Encoding.UTF8.GetByteCount(description) + ItemOverheadBytes) <= MaxListLength;
    }

    private static StepResult Delete(Job job, StepInput input)
    {
        var instances = job.Get(InstanceIds);
        var index = (int)job.Get(InstanceIndex);
        if (index >= instances.Count)
        {
            return StepResult.Done();
        }

        if (
            job.Work is { } work
            && (input.IsRemoved(work.Node) || (input.Waited > WorkNodeTimeout && !input.IsResponsive(work.Node)))
        )
        {
            return StepResult.Wait(job.Message) with { Job = job with { Work = null } };
        }

        // Record the user's removal for each instance, so that a stopped instance deletes the data at its next start. The user's
        // current instance comes last, because that step also deletes the user's record and read replicas.
        UserHomeChange[] removal =
        [
            new UserHomeChange(KeyOf(job), instances[index], 0, instances[index], 0)
            {
                NewName = job.Get(UserText),
                RemovesUser = true,
            },
        ];
        var deleting = UserStorage.DeletesIn(input.State, instances[index]);
        var (assignment, nextIndex) = (input.State.Running.Assignments.ServingOf(deleting), index + 1);
        if (assignment is null || OtherJobOn(input.State, UserEvent.CopyOf(instances[index], KeyOf(job)), job.Id) is not null)
        {
            return StepResult.Wait(job.Message) with { Job = job.With(InstanceIndex, nextIndex), Users = removal };
        }

        if (job.Work is null && !IsServing(input, assignment))
        {
            return StepResult.Wait(job.Message) with
            {
                Job = AddRemaining(
                    job.With(InstanceIndex, nextIndex),
                    0,
                    $"the data in {assignment.Instance}, which is not running. The data is deleted at the next start, "
                        + "before any request is served. Until then, new copies of the instance contain it too"
                ),
                Users = removal,
            };
        }

        if (
            !assignment.Spec.Hooks.ContainsKey(HookNames.Delete)
            && input.State.Running.Components[deleting.Component].Spec.Hooks.ContainsKey(HookNames.Delete)
        )
        {
            return StepResult.Wait($"waiting until {assignment.Instance} is updated to the version with the hook");
        }

        var result = UserSteps.RunRequired(job, input, HookNames.Delete, deleting);
        return result.Outcome switch
        {
            StepOutcome.Done => StepResult.Wait($"deleted the data of {job.Get(UserText)} in {assignment.Instance}") with
            {
                Job = Add(
                    result.Job!.With(InstanceIndex, nextIndex),
                    Deleted,
                    input.NowMs,
                    $"the data in {assignment.Instance} on {NameOf(input, assignment.Node)}"
                ),
                Users = removal,
            },
            StepOutcome.Halt => new StepResult(
                StepOutcome.Fail,
                $"{result.Message}. {job.Get(UserText)} still exists; you can run 'pryvd user erase' again"
            ),
            _ => result,
        };
    }

    /// <summary>
    /// Deletes the user's backups. This step runs on the leader's node. If that node is lost, the next leader restarts the step.
    /// </summary>
    private static StepResult DeleteBackups(Job job, StepInput input)
    {
        if (BackupSettings.From(input.State.Vars).To.Length == 0)
        {
            return StepResult.Done(job.Message);
        }

        if (job.Work is { } work && work.Node != input.Leader && input.Waited > WorkNodeTimeout && !input.IsResponsive(work.Node))
        {
            return StepResult.Wait(job.Message) with { Job = job with { Work = null } };
        }

        var result = WorkStep.Do(
            job,
            input,
            new JobWork
            {
                Node = input.Leader,
                Action = JobWork.UserForget,
                Arguments = InstancesWithData(job, input),
            },
            $"the backups of {job.Get(UserText)}",
            TimeSpan.MaxValue
        );
        return result.Outcome switch
        {
            StepOutcome.Done => TakeBackups(result.Job!, input.OutputOf(job.Work!).Erasure, input.NowMs),
            StepOutcome.Halt => StepResult.Done(job.Message) with
            {
                Job = AddRemaining(
                        (job with { Work = null }).With(ErasureText.Cursor, ""),
                        0,
                        $"backups of {job.Get(UserText)}, if there are any"
                    )
                    .With(Error, result.Message),
            },
            _ => result,
        };
    }

    /// <summary>
    /// Asks each node that runs instances to delete the user's data from standby copies and from data folders that are no longer
    /// in use. Each node also reports where the user's data remains.
    /// </summary>
    private static StepResult CleanNodes(Job job, StepInput input)
    {
        var cleanedNodes = job.Get(CleanedNodes);
        if (
            input.State.Nodes.Active.FirstOrDefault(node => node.Has(Duty.Worker) && !cleanedNodes.Contains(node.Id.Value))
            is not { } node
        )
        {
            return End(job, input);
        }

        if (job.Work is { } work && work.Node != node.Id)
        {
            // The set of nodes has changed, so the pending task is no longer for the node that is next. Discard the task and
            // start this node's cleanup again.
            return StepResult.Wait(job.Message) with { Job = (job with { Work = null }).With(ErasureText.Cursor, "") };
        }

        var next = (job with { Work = null }).With(CleanedNodes, [.. cleanedNodes, node.Id.Value]).With(ErasureText.Cursor, "");
        if (!input.IsResponsive(node.Id))
        {
            return input.Waited < UnresponsiveTimeout
                ? StepResult.Wait($"waiting until {node.Name} answers")
                : StepResult.Wait(job.Message) with
                {
                    Job = AddRemaining(next, 0, $"any copies on {node.Name}, which does not answer"),
                };
        }

        var result = WorkStep.Do(
            job,
            input,
            new JobWork
            {
                Node = node.Id,
                Action = JobWork.UserRemains,
                Arguments = InstancesWithData(job, input),
            },
            "the cleanup of data copies",
            TimeSpan.MaxValue
        );
        if (result.Outcome == StepOutcome.Done)
        {
            var report = input.OutputOf(job.Work!).Erasure;
            var recorded = Record(report.ContinuesAfter.Length == 0 ? next : result.Job!, report, input.NowMs);
            return StepResult.Wait(job.Message) with { Job = recorded };
        }

        return result.Outcome == StepOutcome.Halt
            ? StepResult.Wait(job.Message) with
            {
                Job = AddRemaining(next, 0, $"any copies on {node.Name}: {result.Message}"),
            }
            : result;
    }

    private static StepResult End(Job job, StepInput input)
    {
        foreach (var instance in job.Get(InstanceIds))
        {
            if (OtherJobOn(input.State, UserEvent.CopyOf(instance, KeyOf(job)), job.Id) is not { } other)
            {
                continue;
            }

            if (input.Waited < WorkNodeTimeout)
            {
                return StepResult.Wait($"waiting until job {other.Id} has deleted the user's old data from an earlier move");
            }

            job = AddRemaining(job, 0, $"the data in {instance}, until job {other.Id} has deleted it");
        }

        if (
            input.State.Nodes.Removed.Where(node => node.Has(Duty.Worker)).Select(node => node.Name).Distinct().ToList() is
            { Count: > 0 } removed
        )
        {
            job = AddRemaining(
                job,
                0,
                $"any copies on the disks of removed machines, which the cluster cannot reach: {string.Join(", ", removed)}"
            );
        }

        var remainingText =
            job.Get(Remains).Length == 0
                ? "only the user's name remains"
                : "data that remains in full copies of instances is listed with its expiry time";
        var ended = WithName(job with { Work = null }, input);
        return job.Get(Error).Length > 0
            ? new StepResult(StepOutcome.Fail, $"{job.Get(Error)}. You can run 'pryvd user erase' again") { Job = ended }
            : new StepResult(StepOutcome.End, $"the data of {job.Get(UserText)} is deleted; {remainingText}") { Job = ended };
    }

    /// <summary>Adds entries to the job's report for the places where the user's name remains, such as events and logs.</summary>
    private static Job WithName(Job job, StepInput input)
    {
        var backups = BackupSettings.From(input.State.Vars);
        var eventsEndMs = input.NowMs + (long)TimeSpan.FromHours(input.State.Settings.EventsMaxAgeHours).TotalMilliseconds;
        var rememberedUntilMs = RetentionSpan.MaxRetention(backups) is { } span ? input.NowMs + (long)span.TotalMilliseconds : 0;
        job = AddRemaining(job, eventsEndMs, "the user's name in events");
        job = AddRemaining(
            job,
            0,
            $"the user's name in job records, including this job, until more than {Limits.Jobs} newer jobs have finished"
        );
        job = AddRemaining(
            job,
            rememberedUntilMs,
            "the user's name in the list of removed users, which is needed to delete the user's data from restored copies"
        );
        job = AddRemaining(job, 0, "the user's name in the logs of the nodes until rotation, and in the audit log until expiry");
        return backups.To.Length == 0
            ? job
            : AddRemaining(
                job,
                0,
                "the user's name in backups of the cluster's state that contain it, until those backups expire"
            );
    }

    private static StepResult TakeBackups(Job job, ErasureReport report, long nowMs) =>
        (report.ContinuesAfter.Length == 0 ? StepResult.Done() : StepResult.Wait(job.Message)) with
        {
            Job = Record(job, report, nowMs),
        };

    private static Job Record(Job job, ErasureReport report, long nowMs)
    {
        if (report.DeletedBackups is > 0 and var count)
        {
            job = Add(job, Deleted, nowMs, $"{count} {(count == 1 ? "backup" : "backups")} of {job.Get(UserText)}");
        }

        job = report.Deleted.Aggregate(job, (known, description) => Add(known, Deleted, nowMs, description));
        job = report.Remaining.Aggregate(job, (known, item) => AddRemaining(known, item.UntilMs, item.Description));
        return job.With(ErasureText.Cursor, report.ContinuesAfter);
    }

    private static Job AddRemaining(Job job, long untilMs, string what) => Add(job, Remains, untilMs, what);

    private static Job Add(Job job, JobField<string> list, long ms, string what)
    {
        var lines = job.Get(list);
        if (lines.EndsWith(Overflow, StringComparison.Ordinal))
        {
            return job;
        }

        (ms, what) = lines.Length > MaxListLength ? (0, Overflow) : (ms, what.ReplaceLineEndings(" "));
        return job.With(list, string.Create(CultureInfo.InvariantCulture, $"{lines}\n{ms} {what}").Trim('\n'));
    }

    private static Job? OtherJobOn(ClusterState state, string subject, long except) =>
        state.Jobs.Values.FirstOrDefault(job => job.IsOpen && job.Id != except && job.Subjects.Contains(subject));

    /// <summary>
    /// Whether the instance is serving. The node's state is checked too, because the status of an instance on an unresponsive
    /// node is outdated.
    /// </summary>
    private static bool IsServing(StepInput input, Assignment assignment) =>
        input.State.Nodes.Find(assignment.Node) is { } node && RouteTable.IsServing(input.State, assignment, node);

    private static WorkArguments InstancesWithData(Job job, StepInput input) =>
        new() { Instances = [.. job.Get(InstanceIds).SelectMany(home => UserStorage.InstancesOf(input.State, home)).Distinct()] };

    private static string KeyOf(Job job) => UserEvent.KeyOf(job.Subjects[0]);

    private static string NameOf(StepInput input, NodeId node) => input.State.Nodes.Find(node)?.Name ?? node.Value;
}
