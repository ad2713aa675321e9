using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Starts a job or advances it by one step. The leader chooses the steps; this class only records them. Each command includes the
/// job version that it expects, so a deposed leader cannot change the job.
/// </summary>
internal static class JobCommand
{
    /// <summary>
    /// The number of job ids reserved for the time between two cluster recoveries. This is far more than are ever used.
    /// </summary>
    private const long JobIdsPerEpoch = 1_000_000;

    public static CommandReply Apply(StateTransaction transaction, IRecords records, PutJob command)
    {
        if (JobRecords.Validate(command.Job) is { } error)
        {
            return Reply.Invalid(error);
        }

        if (
            command is { Id: 0, Repeatable: true }
            && transaction.State.Jobs.Values.FirstOrDefault(job => IsSame(job, command.Job)) is { } same
        )
        {
            return Reply.Ok([same.Id]);
        }

        if (command.Id == 0 && transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.YieldingJobs })
        {
            CancelYielding(transaction, command.Job);
        }

        var before = transaction.State.Jobs.GetValueOrDefault(command.Id);
        if (
            (
                (command.Id == 0 ? CheckCanStart(transaction) : CheckCanChange(command, before))
                ?? CheckSubjectsFree(transaction, command)
            ) is
            { } rejection
        )
        {
            return rejection;
        }

        if (command.CloneWrite is { } write && CloneCommands.Apply(transaction, write) is { } refusedClone)
        {
            return refusedClone;
        }

        if (
            command.Deploy is { } deploy
            && ComponentCommands.Apply(transaction, new PutComponent { Writes = { deploy } })
                is { Code: not ReplyCodes.Ok } refusedDeploy
        )
        {
            return refusedDeploy;
        }

        foreach (var nodeChange in command.Nodes)
        {
            if (OperateCommand.Apply(transaction, nodeChange) is { Code: not ReplyCodes.Ok } refused)
            {
                return refused;
            }
        }

        foreach (var decision in command.Decisions)
        {
            if (DecideCommand.ApplyForJob(transaction, decision, command.Id) is { } refused)
            {
                return Reply.Conflict(refused);
            }
        }

        foreach (var change in command.Users)
        {
            if (UserCommands.Move(transaction, records, change) is { } refused)
            {
                return Reply.Conflict(refused);
            }
        }

        foreach (var subject in command.Saved.Take(Limits.JobSubjects).Where(Names.IsKey))
        {
            transaction.PutBackup(subject);
            if (command.SavedDataMs > 0)
            {
                transaction.PutBackup(BackupSettings.DataKeyOf(subject), command.SavedDataMs);
            }
        }

        return Reply.Ok([Put(transaction, before, command.Job)]);
    }

    public static CommandReply Apply(StateTransaction transaction, IRecords records, StartJobs command)
    {
        var ids = new List<long>();
        foreach (var job in command.Jobs)
        {
            var reply = Apply(transaction, records, new PutJob { Job = job });
            if (reply.Code != ReplyCodes.Ok)
            {
                return reply;
            }

            ids.Add(reply.Versions[0]);
        }

        return Reply.Ok(ids);
    }

    private static bool IsSame(Job job, JobRecord record) =>
        job.State is JobState.Running or JobState.Waiting or JobState.Halted
        && job.Kind == record.Kind
        && job.Subjects.SequenceEqual(record.Subjects, StringComparer.Ordinal);

    private static void CancelYielding(StateTransaction transaction, JobRecord next)
    {
        var yielding = transaction.State.Jobs.Values.Where(job =>
            job.IsOpen && job.Get(Job.Yields) && job.Subjects.Any(next.Subjects.Contains)
        );
        foreach (var job in yielding)
        {
            var cancelled = job.With(Job.YieldedTo, NextId(transaction.State)) with
            {
                State = JobState.Cancelling,
                Subjects = [],
                Message = "",
                Work = job.Work is { } work ? work with { Stop = true } : null,
                ChangedMs = transaction.TimeMs,
                Changed = transaction.Index,
            };
            transaction.Put(Tables.Jobs, cancelled);
            transaction.Emit("job.changed", $"job/{job.Id}", JobRow.Show(job), JobRow.Show(cancelled));
        }
    }

    /// <summary>Rejects the job if another unfinished job affects the same instance, user or node.</summary>
    private static CommandReply? CheckSubjectsFree(StateTransaction transaction, PutJob command)
    {
        if (
            transaction.State.Jobs.Values.FirstOrDefault(job =>
                job.IsOpen && job.Id != command.Id && job.Subjects.Any(command.Job.Subjects.Contains)
            )
            is not { } first
        )
        {
            return null;
        }

        var subject = first.Subjects.First(command.Job.Subjects.Contains);
        return Reply.Conflict(
            $"job {first.Id} ({first.Kind}, started by {first.Actor}) is already running for {subject}, so nothing was "
                + $"started. 'pryvd job watch {first.Id}' follows it, 'pryvd job cancel {first.Id}' ends it"
        );
    }

    private static CommandReply? CheckCanStart(StateTransaction transaction) =>
        transaction.State.Jobs.Values.Count(job => job.IsOpen) >= Limits.Jobs
            ? Reply.Conflict($"{Limits.Jobs} jobs are running, which is the limit allowed; 'pryvd job list' shows them")
            : null;

    private static CommandReply? CheckCanChange(PutJob command, Job? before)
    {
        if (before is null)
        {
            return Reply.NotFound($"there is no job {command.Id}; 'pryvd job list' lists the existing ones");
        }

        if (!before.IsOpen)
        {
            return Reply.Conflict($"job {before.Id} has ended: it is {before.State.Word()}");
        }

        if (before.Changed.Value != command.Changed)
        {
            return Reply.Conflict(
                $"job {before.Id} has advanced in the meantime to step {before.Step}; nothing was changed. Try again"
            );
        }

        return null;
    }

    private static long Put(StateTransaction transaction, Job? before, JobRecord record)
    {
        var known = before
            ?? new Job
            {
                Id = NextId(transaction.State),
                Kind = record.Kind,
                Subjects = [],
                Values = ImmutableSortedDictionary<string, string>.Empty,
                Step = record.Step,
                Actor = transaction.Actor,
                Cause = transaction.Cause,
                StartedMs = transaction.TimeMs,
            };
        var job = JobRecords.Read(known, record, $"{transaction.State.Cluster?.Epoch}-{transaction.Index}") with
        {
            ChangedMs = transaction.TimeMs,
            Changed = transaction.Index,
        };
        transaction.Put(Tables.Jobs, job);
        var eventKind = (before, job.IsOpen) switch
        {
            (null, _) => "job.started",
            (_, true) => "job.changed",
            _ => "job.ended",
        };
        transaction.Emit(eventKind, $"job/{job.Id}", before is null ? "" : JobRow.Show(before), JobRow.Show(job));
        Prune(transaction, job);
        return job.Id;
    }

    /// <summary>
    /// Returns the next job id. Ids must always increase, because the id of a move job is stored in the data folder that it
    /// moved. A cluster recovery or restore may lose the latest ids, so ids then continue in a higher range.
    /// </summary>
    private static long NextId(ClusterState state) =>
        Math.Max(
            Math.Max(state.Jobs.Keys.LastOrDefault(), state.Cluster?.LastPurgedJob ?? 0) + 1,
            state.Cluster is { ClusterVersion: >= FeatureVersions.EpochsInIds } cluster
                ? ((cluster.Epoch.Value - Epoch.First.Value) * JobIdsPerEpoch) + 1
                : 1
        );

    /// <summary>
    /// Keeps only the most recent finished jobs, the last drill of each project and the last maintenance. The newest job is
    /// always kept, so that its id is not reused.
    /// </summary>
    private static void Prune(StateTransaction transaction, Job newest)
    {
        var results = Drills
            .LastResults(transaction.State)
            .Concat(MaintenanceRuns.Needed(transaction.State))
            .Select(job => job.Id)
            .ToHashSet();
        var ended = transaction
            .State.Jobs.Values.Where(job => !job.IsOpen && job != newest && !results.Contains(job.Id))
            .ToList();
        foreach (var job in ended.Take(ended.Count - Limits.Jobs))
        {
            transaction.Remove(Tables.Jobs, job);
        }
    }
}
