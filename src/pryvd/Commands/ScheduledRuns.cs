using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>
/// Maintains the run records of scheduled instances. Between two runs, such an instance has Wanted set to false.
/// </summary>
internal static class ScheduledRuns
{
    /// <summary>Per instance.</summary>
    private const int MostKept = 10;

    private const int MostCharacters = 200;

    /// <summary>
    /// A new instance waits for its next scheduled time. A run that the previous node did not finish is repeated.
    /// </summary>
    public static Assignment Placed(Draft draft, Assignment placed, Assignment? old) => placed.Spec.Schedule is null ? placed : placed with
    {
        Wanted = old is { Wanted: true, Spec.Schedule: not null } && !IsOver(draft, old),
        SeenMs = old is { SeenMs: > 0 } ? old.SeenMs : draft.TimeMs,
        Runs = old?.Runs ?? [],
    };

    public static Assignment Started(Draft draft, Assignment item) =>
        item.Spec.Schedule is null ? item with { Wanted = true } : item with { Wanted = true, Restart = draft.Index.Value, SeenMs = draft.TimeMs };

    public static Assignment Stopped(Draft draft, Assignment item)
    {
        if (item.Spec.Schedule is null)
        {
            return item with { Wanted = false };
        }

        var status = draft.State.Running.StatusOf(item);
        var failure = "";
        if (!RunOnce.IsDone(item, status))
        {
            failure = RunOnce.HasGivenUp(item, status) ? status!.Detail : "it was stopped before it had ended";
        }

        var run = new PastRun(item.SeenMs, IsOver(draft, item) ? status!.SinceMs : draft.TimeMs, Clip.To(failure, MostCharacters));
        return item with { Wanted = false, SeenMs = draft.TimeMs, Runs = [.. item.Runs.TakeLast(MostKept - 1), run] };
    }

    /// <summary>
    /// Runs that were due before the schedule was set or changed are skipped. An instance that ran continuously until then is
    /// stopped.
    /// </summary>
    public static Assignment Updated(Draft draft, Assignment old, Assignment next) => next.Spec.Schedule == old.Spec.Schedule ? next : next with
    {
        Wanted = next.Wanted && old.Spec.Schedule is not null,
        SeenMs = next.Spec.Schedule is null ? 0 : draft.TimeMs,
        Runs = next.Spec.Schedule is null ? [] : next.Runs,
    };

    /// <summary>Runs that were due while the component was stopped are skipped.</summary>
    public static void Resume(Draft draft, Component component)
    {
        foreach (var item in component.Spec.Schedule is null ? [] : draft.State.Running.Assignments.Of(component.Name).Where(item => !item.Wanted && item.SeenMs > 0).ToList())
        {
            draft.Put(item with { SeenMs = draft.TimeMs, Changed = draft.Index });
        }
    }

    private static bool IsOver(Draft draft, Assignment item) => draft.State.Running.StatusOf(item) is var status && (RunOnce.IsDone(item, status) || RunOnce.HasGivenUp(item, status));
}
