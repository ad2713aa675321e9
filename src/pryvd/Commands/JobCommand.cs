using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Starts a job or advances it by one step (R9). The steps of each job kind are decided by the leader, not here. The command
/// names the version of the job that it is based on, so a deposed leader cannot change anything.
/// </summary>
internal static class JobCommand
{
    /// <summary>Far more than the number of jobs in any epoch.</summary>
    private const long JobsOfEpoch = 1_000_000;

    public static CommandReply Apply(Draft draft, IRecords records, PutJob command)
    {
        if (JobRecords.Problem(command.Job) is { } problem)
        {
            return Reply.Invalid(problem);
        }

        if (command is { Id: 0, Repeatable: true } && draft.State.Jobs.Values.FirstOrDefault(job => IsSame(job, command.Job)) is { } same)
        {
            return Reply.Ok([same.Id]);
        }

        var before = draft.State.Jobs.GetValueOrDefault(command.Id);
        if (((command.Id == 0 ? StartRefusal(draft) : ChangeRefusal(command, before)) ?? SubjectRefusal(draft, command)) is { } refusal)
        {
            return refusal;
        }

        foreach (var wish in command.Nodes)
        {
            if (OperateCommand.Apply(draft, wish) is { Code: not ReplyCodes.Ok } refused)
            {
                return refused;
            }
        }

        foreach (var decision in command.Decisions)
        {
            if (DecideCommand.ApplyForJob(draft, decision, command.Id) is { } refused)
            {
                return Reply.Conflict(refused);
            }
        }

        foreach (var change in command.Users)
        {
            if (UserCommands.Move(draft, records, change) is { } refused)
            {
                return Reply.Conflict(refused);
            }
        }

        foreach (var subject in command.Saved.Take(Limits.JobSubjects).Where(Names.IsKey))
        {
            draft.PutBackup(subject);
        }

        return Reply.Ok([Put(draft, before, command.Job)]);
    }

    private static bool IsSame(Job job, JobRecord record) =>
        job.State is JobState.Running or JobState.Waiting or JobState.Halted && job.Kind == record.Kind && job.Subjects.SequenceEqual(record.Subjects, StringComparer.Ordinal);

    /// <summary>Only one job at a time may work on a subject (O3).</summary>
    private static CommandReply? SubjectRefusal(Draft draft, PutJob command)
    {
        if (draft.State.Jobs.Values.FirstOrDefault(job => job.IsOpen && job.Id != command.Id && job.Subjects.Any(command.Job.Subjects.Contains)) is not { } first)
        {
            return null;
        }

        var subject = first.Subjects.First(command.Job.Subjects.Contains);
        return Reply.Conflict(
            $"job {first.Id} ({first.Kind}, started by {first.Actor}) is under way for {subject}, so nothing was started. 'pryvd job watch {first.Id}' follows it, 'pryvd job cancel {first.Id}' ends it");
    }

    private static CommandReply? StartRefusal(Draft draft) => draft.State.Jobs.Values.Count(job => job.IsOpen) >= Limits.Jobs
        ? Reply.Conflict($"{Limits.Jobs} jobs are under way, which is the most that may be; 'pryvd job list' shows them")
        : null;

    private static CommandReply? ChangeRefusal(PutJob command, Job? before)
    {
        if (before is null)
        {
            return Reply.NotFound($"there is no job {command.Id}; 'pryvd job list' shows those that there are");
        }

        if (!before.IsOpen)
        {
            return Reply.Conflict($"job {before.Id} has ended: it is {before.State.Word()}");
        }

        if (before.Changed.Value != command.Changed)
        {
            return Reply.Conflict($"job {before.Id} has moved on meanwhile, to its step {before.Step}; nothing was changed. Try again");
        }

        return null;
    }

    private static long Put(Draft draft, Job? before, JobRecord record)
    {
        var known = before ?? new Job
        {
            Id = NextId(draft.State),
            Kind = record.Kind,
            Subjects = [],
            Values = ImmutableSortedDictionary<string, string>.Empty,
            Step = record.Step,
            Actor = draft.Actor,
            Cause = draft.Cause,
            StartedMs = draft.TimeMs,
        };
        var job = JobRecords.Read(known, record, $"{draft.State.Cluster?.Epoch}-{draft.Index}") with { ChangedMs = draft.TimeMs, Changed = draft.Index };
        draft.Put(Tables.Jobs, job);
        var eventKind = (before, job.IsOpen) switch
        {
            (null, _) => "job.started",
            (_, true) => "job.changed",
            _ => "job.ended",
        };
        draft.Emit(eventKind, $"job/{job.Id}", before is null ? "" : JobRow.Show(before), JobRow.Show(job));
        Prune(draft, job);
        return job.Id;
    }

    /// <summary>
    /// Job ids must only increase, because homes on disk record the id of the job that moved them there. A recovered or restored
    /// state may not know the latest ids, so each epoch has its own range.
    /// </summary>
    private static long NextId(ClusterState state) => Math.Max(
        state.Jobs.IsEmpty ? 1 : state.Jobs.Keys.Last() + 1,
        state.Cluster is { ClusterVersion: >= CommandVersions.Fourth } cluster ? ((cluster.Epoch.Value - Epoch.First.Value) * JobsOfEpoch) + 1 : 1);

    /// <summary>Keeps only the most recent finished jobs. The newest job is always kept, so that its id is not reused.</summary>
    private static void Prune(Draft draft, Job newest)
    {
        var ended = draft.State.Jobs.Values.Where(job => !job.IsOpen && job != newest).ToList();
        foreach (var job in ended.Take(ended.Count - Limits.Jobs))
        {
            draft.Remove(Tables.Jobs, job);
        }
    }
}
