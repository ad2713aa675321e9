using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>
/// Makes the replicas in one instance the homes of their users, whose own instance is down. One log entry assigns all users of
/// the job, and nothing changes before it.
/// </summary>
internal static class UserTakeoverJob
{
    public const string CheckStep = "check";

    /// <summary>This many of the longest names fit into the record of a job.</summary>
    private const int MaxUsers = 200;

    private const string Name = "user-takeover";
    private static readonly JobField<IReadOnlyList<string>> Users = JobField.List("users");
    private static readonly JobField<InstanceId?> From = JobField.Instance("from");
    private static readonly JobField<InstanceId?> To = JobField.Instance("to");
    private static readonly JobField<long> Generation = JobField.Integer("generation");
    private static readonly JobField<long> DataMs = JobField.Integer("data_ms");
    private static readonly JobField<bool> MachineOff = JobField.Flag("machine_off");

    /// <summary>The generation of the source that the job has restarted, or 0.</summary>
    private static readonly JobField<long> Restarted = JobField.Integer("restarted");

    public static readonly JobKind Kind = new(Name, [new(CheckStep, Check), new("thaw", Thaw, IsFinal: true)]);

    /// <param name="promotions">Those of the users of one instance.</param>
    /// <param name="isMachineOff">Whether an operator has confirmed that the machine of that instance is switched off.</param>
    public static IEnumerable<Job> Create(ClusterState state, IEnumerable<UserPromotion> promotions, bool isMachineOff) =>
        from target in promotions.GroupBy(promotion => promotion.To)
        from batch in target.Chunk(MaxUsers)
        select new Job
        {
            Kind = Name,
            Subjects = [.. batch.Select(promotion => UserEvent.SubjectOf(promotion.User.Component, promotion.User.Key))],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = CheckStep,
        }
            .With(Users, [.. batch.Select(promotion => promotion.User.Name)])
            .With(From, batch[0].User.Instance)
            .With(To, target.Key)
            .With(MachineOff, isMachineOff)
            .With(Generation, state.Running.Assignments.ServingOf(target.Key)!.Generation)
            .With(DataMs, batch.Min(promotion => promotion.DataMs));

    /// <summary>Returns the users of a takeover, or null for other jobs.</summary>
    public static IReadOnlyList<UserMove>? Read(Job job) =>
        job.Kind == Name && job.Get(From) is { } source && job.Get(To) is { } target
            ? job.Get(Users).Select(user => new UserMove(user, source, target, "", IsFinalPass: false)).ToList()
            : null;

    private static StepResult Check(Job job, StepInput input)
    {
        var (source, target) = (job.Get(From)!.Value, job.Get(To)!.Value);
        var keys = job.Subjects.Select(UserEvent.KeyOf).ToList();
        if (UserReplicaRules.IsServing(input.State, source))
        {
            return StepResult.RollBack($"{source} is running again, so its users stay there and lose nothing");
        }

        if (
            input.State.Running.Assignments.ServingOf(target) is not { Wanted: true } assignment
            || assignment.Generation != job.Get(Generation)
            || !UserReplicaRules.IsServing(input.State, target)
            || keys.Exists(key =>
                input.HomeOf(source.Component, key) != source
                || input.State.UserReplicas.Find(source.Component, key, target.Ordinal) is not { Part: "" }
            )
        )
        {
            return StepResult.RollBack($"{target} or its replicas changed in the meantime; run the command again");
        }

        var previous = input.State.Running.Assignments.ServingOf(source);
        if (previous is not null && TakeoverFence.WaitBeforeAssigning(input, previous, job.Get(MachineOff)) is { } wait)
        {
            return wait;
        }

        var work = new JobWork { Node = assignment.Node, Action = JobWork.UserReplicaCheck };
        var result = WorkStep.Do(job, input, work, $"the check of the replicas in {target}", TimeSpan.MaxValue);
        return result.Outcome switch
        {
            StepOutcome.Halt => StepResult.RollBack(result.Message),
            StepOutcome.Done => WithRestart(result, input, previous) with
            {
                Users =
                [
                    .. keys.Select(key => new UserHomeChange(key, source, FromGeneration: 0, target, assignment.Generation)),
                ],
            },
            _ => result,
        };
    }

    /// <summary>The restart is in the log entry that assigns the users, so the next process knows that they have left.</summary>
    private static StepResult WithRestart(StepResult done, StepInput input, Assignment? source) =>
        source is not null && TakeoverFence.NeedsRestart(input.State, source)
            ? done with
            {
                Job = done.Job!.With(Restarted, source.Generation),
                Instances = [input.Decide(source, JobDecision.Restart, $"job {done.Job.Id} gives its users to their replicas")],
            }
            : done;

    private static StepResult Thaw(Job job, StepInput input)
    {
        if (
            input.State.Running.Assignments.ServingOf(job.Get(From)!.Value) is { } source
            && source.Generation == job.Get(Restarted)
            && TakeoverFence.WaitForRestart(input, source) is { } wait
        )
        {
            return wait;
        }

        var target = job.Get(To)!.Value;
        var result = UserSteps.RunRequired(job, input, HookNames.Thaw, target);
        return result.Outcome == StepOutcome.Done
            ? result with
            {
                Message = $"{target} has taken over, with the writes up to {ClusterTimeText.Format(job.Get(DataMs))}",
            }
            : result;
    }
}
