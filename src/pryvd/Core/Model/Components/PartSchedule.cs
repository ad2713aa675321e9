namespace Pryvd.Model.Components;

/// <summary>The runs of a part that has a schedule of its own, while the other parts of its instance keep running.</summary>
/// <param name="Run">The log index of the command that started the current run, or 0 between runs.</param>
/// <param name="CheckedMs">The start of the current run, or the end of the last one. The next run is due after this time.</param>
/// <param name="Runs">The most recent runs, newest last.</param>
public sealed record PartSchedule(long Run, long CheckedMs, IReadOnlyList<PastRun> Runs)
{
    public static readonly PartSchedule None = new(0, 0, []);

    /// <summary>Returns the parts of an instance that have a schedule, with their runs.</summary>
    public static IEnumerable<(PartSpec Part, PartSchedule Schedule)> AllOf(Assignment instance) =>
        from part in instance.Spec.Parts
        where part.Schedule is not null
        select (part, instance.PartSchedules.GetValueOrDefault(part.Name, None));

    /// <summary>
    /// Returns when a part runs next, or null if it does not run by itself. A clone must not repeat the work of its original.
    /// Commands must not call this, because time zone data differs between machines.
    /// </summary>
    public long? NextMs(ClusterState state, Assignment instance, PartSpec part)
    {
        if (!instance.Wanted || instance.IsStopped(part.Name) || instance.Spec.Cloned is not null)
        {
            return null;
        }

        var appliedMs = state.Running.Versions.Find(instance.Instance.Component, instance.SpecVersion)?.TimeMs ?? state.TimeMs;
        return CronSchedule.Next(part.Schedule!, state.PastMs(CheckedMs > 0 ? CheckedMs : appliedMs));
    }
}
