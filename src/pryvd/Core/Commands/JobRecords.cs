using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Commands;

/// <summary>Converts jobs to and from the protobuf records that commands contain.</summary>
public static class JobRecords
{
    /// <summary>Builds the command that changes a job, or starts one if its id is 0.</summary>
    public static PutJob ToProto(JobChange change)
    {
        var job = change.Job;
        var record = new JobRecord
        {
            Kind = job.Kind,
            Subjects = { job.Subjects },
            Values = { job.Values },
            State = job.State.Word(),
            Step = job.Step,
            Message = Clip.AtWord(job.Message, Job.MaxMessage),
        };
        if (job.Work is { } work)
        {
            record.Work = new Pryv.Internal.V1.JobWork
            {
                Id = work.Id,
                NodeId = work.Node.Value,
                Action = work.Action,
                Command = work.Command,
                Stop = work.Stop,
                Restore = work.Restore is { } task ? ToProto(task) : null,
                Arguments = work.StoredArguments is { } arguments ? ToProto(arguments) : null,
            };
        }

        return new PutJob
        {
            Id = job.Id,
            Changed = job.Changed.Value,
            Job = record,
            Saved = { change.Saved },
            SavedDataMs = change.SavedDataMs,
            CloneWrite = change.CloneChange is { } clone ? ToProto(clone) : null,
            Deploy = change.Deploy is { } deploy ? ToProto(deploy) : null,
            Nodes = { change.Nodes.Select(requested => new OperateNode { Node = requested.Node, Action = requested.Action }) },
            Decisions = { change.Instances.Select(ToProto) },
            Users =
            {
                change.Users.Select(requested => new UserChange
                {
                    Component = requested.To.Component,
                    Key = requested.Key,
                    From = requested.From.Ordinal,
                    FromGeneration = requested.FromGeneration,
                    To = requested.To.Ordinal,
                    ToGeneration = requested.ToGeneration,
                    Name = requested.NewName,
                    Ends = requested.RemovesUser,
                }),
            },
        };
    }

    private static CloneWrite ToProto(CloneChange change) =>
        new()
        {
            Name = change.Name,
            SpecJson = change.Spec is null ? "" : Model.Components.SpecJson.Write(change.Spec),
            IsNew = change.IsNew,
        };

    private static ComponentWrite ToProto(JobDeploy deploy) =>
        new()
        {
            Name = deploy.Spec.Name,
            SpecJson = SpecJson.Write(deploy.Spec),
            IfVersion = deploy.IfVersion,
            RollsBackData = deploy.RollsBackData,
        };

    private static Decision ToProto(JobDecision requested)
    {
        var decision = new Decision
        {
            Component = requested.Instance.Component,
            Ordinal = requested.Instance.Number,
            Action = requested.Action,
            NodeId = requested.Node.Value ?? "",
            Reason = requested.Reason,
            ComponentVersion = requested.ComponentVersion,
            AssignmentChanged = requested.AssignmentChanged.Value,
            NodeChanged = requested.NodeChanged.Value,
            CopyMomentMs = requested.CopySnapshotTimeMs,
            PrimaryChanged = requested.PrimaryChanged.Value,
            IsChosen = requested.IsChosen,
            EndsChoice = requested.EndsChoice,
        };
        foreach (var (name, number) in requested.Ports)
        {
            decision.Ports.Add(name, number);
        }

        return decision;
    }

    /// <summary>Returns an error message, or null if the record is valid.</summary>
    internal static string? Validate(JobRecord? record)
    {
        if (
            record is null
            || !Names.IsName(record.Kind)
            || !Names.IsName(record.Step)
            || !EnumNames.TryParseJobState(record.State, out _)
        )
        {
            return "the job is invalid: it needs a kind, a step and a state";
        }

        if (record.Subjects.Count > Limits.JobSubjects || !record.Subjects.All(IsSubject))
        {
            return $"a job has at most {Limits.JobSubjects} subjects such as node/n2, not {record.Subjects.Count}";
        }

        var length =
            record.Message.Length
            + (record.Work?.Command.Length ?? 0)
            + (record.Work?.Restore?.CalculateSize() ?? 0)
            + (record.Work?.Arguments?.CalculateSize() ?? 0)
            + record.Values.Sum(item => (long)item.Key.Length + item.Value.Length);
        return length > Limits.JobCharacters || !record.Values.Keys.All(Names.IsName)
            ? $"the state of the job has {length} characters, at most {Limits.JobCharacters} are allowed, and its keys "
                + "may contain only letters, digits and ._-"
            : null;
    }

    /// <summary>
    /// Whether the text is a valid name for the object that a job works on. A reference to a user is checked separately, because
    /// user names allow more characters than other names.
    /// </summary>
    private static bool IsSubject(string text) =>
        Names.IsKey(text)
        || (
            text.StartsWith(UserEvent.Subject, StringComparison.Ordinal)
            && UserName.IsStorable(text[(text.LastIndexOf('/') + 1)..])
        );

    /// <summary>Returns a copy of the job, updated from a validated record.</summary>
    internal static Job Read(Job job, JobRecord record, string newWork) =>
        job with
        {
            Subjects = [.. record.Subjects],
            Values = record.Values.ToImmutableSortedDictionary(StringComparer.Ordinal),
            State = EnumNames.TryParseJobState(record.State, out var state) ? state : JobState.Failed,
            Step = record.Step,
            Message = Clip.To(record.Message, Job.MaxMessage),
            Work = record.Work is not { } work
                ? null
                : new JobWork
                {
                    Id = work.Id.Length == 0 ? newWork : work.Id,
                    Node = new NodeId(work.NodeId),
                    Action = work.Action,
                    Command = work.Command,
                    Restore = Read(work.Restore),
                    StoredArguments = work.Arguments is null ? null : Read(work.Arguments),
                    Stop = work.Stop,
                },
        };

    private static WorkArgumentsRecord ToProto(WorkArguments arguments) =>
        new()
        {
            Hook = arguments.Hook,
            Instances = { arguments.Instances.Select(instance => $"{instance}") },
            BackupSubject = arguments.BackupSubject,
            Urls = { arguments.Urls },
            Image = arguments.Image,
            Mode = ComponentEnumNames.WordOf(arguments.Mode),
        };

    private static WorkArguments Read(WorkArgumentsRecord record) =>
        new()
        {
            Hook = record.Hook,
            Instances = InstanceId.ParseValid(record.Instances),
            BackupSubject = record.BackupSubject,
            Urls = [.. record.Urls],
            Image = record.Image,
            Mode = ComponentEnumNames.TryParse<WorkMode>(record.Mode, out var mode) ? mode : WorkMode.None,
        };

    private static RestoreTaskRecord ToProto(RestoreTask task) =>
        new()
        {
            Instance = $"{task.Instance}",
            Action = ComponentEnumNames.WordOf(task.Action),
            Copy = task.Copy,
            NodeId = task.Node?.Value ?? "",
            SnapshotTimeMs = task.SnapshotTimeMs,
        };

    private static RestoreTask? Read(RestoreTaskRecord? record) =>
        record is not null
        && InstanceId.TryParse(record.Instance, out var instance)
        && ComponentEnumNames.TryParse<RestoreAction>(record.Action, out var action)
            ? new RestoreTask(instance, action)
            {
                Copy = record.Copy,
                Node = record.NodeId.Length > 0 ? new NodeId(record.NodeId) : null,
                SnapshotTimeMs = record.SnapshotTimeMs,
            }
            : null;
}
