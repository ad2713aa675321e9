using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Lets scheduled runs, one-off containers and backups end before a maintenance window or a rebalance stops their instances.</summary>
internal static class RunningWork
{
    public const long MaxWaitMs = 30 * 60_000;

    /// <summary>An instance stops some time after the decision, so a run that is about to start counts as running.</summary>
    private const long LookaheadMs = 20_000;

    private static readonly JobField<long?> WaitUntilMs = JobField.OptionalInteger("runs_until_ms");

    /// <summary>Returns null if the instances may stop. The limit covers all calls until <see cref="Reset"/>.</summary>
    /// <param name="owner">The project or the node, for the message.</param>
    public static StepResult? Await(Job job, StepInput input, IEnumerable<Assignment> instances, string owner)
    {
        var untilMs = job.Get(WaitUntilMs);
        if (!instances.Any(instance => IsBusy(input, instance)) || input.NowMs >= untilMs)
        {
            return null;
        }

        return StepResult.Wait($"waiting until the scheduled runs, one-off containers and backups of {owner} have ended") with
        {
            Job = untilMs is null ? job.With(WaitUntilMs, input.NowMs + MaxWaitMs) : null,
        };
    }

    public static bool IsBusy(StepInput input, Assignment instance) => Find(input, instance).Any() || IsRunDue(input, instance);

    public static Job Reset(Job job) => job.With(WaitUntilMs, null);

    /// <summary>Returns the names of the services that have a scheduled run, and of the instances with a backup or a one-off container.</summary>
    public static IReadOnlyList<string> Find(StepInput input, IEnumerable<Assignment> instances) =>
        [.. instances.SelectMany(instance => Find(input, instance))];

    public static string DescribeCutOff(IReadOnlyList<string> names) =>
        $"The scheduled run, one-off container or backup of {JobMessages.Names(names)} had not ended after {MaxWaitMs / 60_000} minutes, and was not waited for any longer";

    private static IEnumerable<string> Find(StepInput input, Assignment instance)
    {
        if (
            instance is { Wanted: true, Spec.Schedule: not null }
            || input.HasOneOff(instance)
            || JobRules.OpenJobOn(input.State, instance.Instance)?.Kind == BackupJob.Kind.Name
        )
        {
            yield return $"{instance.Instance}";
        }

        foreach (var (part, _) in PartSchedule.AllOf(instance).Where(item => instance.Wanted && item.Schedule.Run > 0))
        {
            yield return $"{instance.Instance.Component}/{part.Name}";
        }
    }

    private static bool IsRunDue(StepInput input, Assignment instance) =>
        PartSchedule
            .AllOf(instance)
            .Any(item => item.Schedule.NextMs(input.State, instance, item.Part) <= input.NowMs + LookaheadMs);
}
