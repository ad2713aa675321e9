namespace Pryvd.Model.Components;

/// <summary>Validation of the settings for running on every node, for standby copies of the data, and for schedules.</summary>
public static partial class SpecRules
{
    private const int ScheduleCharacters = 128;

    private static IEnumerable<SpecError> EachNode(ComponentSpec spec)
    {
        if (!spec.OnEachNode)
        {
            yield break;
        }

        if (spec.Count != 0)
        {
            yield return new SpecError(
                "count",
                "the component has an instance on each node, so its count cannot be set. To change that, set 'count' "
                    + "to a number in the component file and apply it"
            );
        }

        if (spec.IsReplicated)
        {
            yield return new SpecError(
                "replicas",
                "'count: each_node' cannot be combined with 'replicas', because two replicas would share a node; "
                    + "remove 'replicas', or set 'count' to a number"
            );
        }

        if (spec.Home is HomePolicy.Move or HomePolicy.Standby)
        {
            yield return new SpecError("home", "with an instance on each node, instances cannot move; remove 'home'");
        }
    }

    private static IEnumerable<SpecError> Standby(ComponentSpec spec)
    {
        if (
            spec.StandbyMs is not (null or 0 or Standbys.Continuous)
            && IsOutOfRange(spec.StandbyMs.Value, Standbys.MinIntervalMs, Standbys.MaxIntervalMs)
        )
        {
            yield return new SpecError(
                "standby",
                $"standby must be none, continuous, or from {FormatDuration(Standbys.MinIntervalMs)} to {FormatDuration(Standbys.MaxIntervalMs)}"
            );
        }

        if (spec.StandbyMs is not (null or 0) && !Standbys.AreSupported(spec))
        {
            var message = spec switch
            {
                { OnEachNode: true } =>
                    "with an instance on each node, instances cannot move, so they cannot have a standby; remove 'standby'",
                { IsReplicated: true } =>
                    "a replicated component needs no standby, because replicas have newer data; remove either 'standby' or 'replicas'",
                _ => $"a component with 'home: {spec.Home.Word()}' keeps no data to copy to a standby; remove either "
                    + "'standby' or 'home'",
            };
            yield return new SpecError("standby", message);
        }

        if (spec is { StandbyMs: Standbys.Continuous, Home: HomePolicy.Wait } && Standbys.AreSupported(spec))
        {
            yield return new SpecError(
                "home",
                "'standby: continuous' fails over automatically; remove 'home', or give 'standby' an interval such as 10s"
            );
        }

        if (spec.StandbyAfterMs is < 0 or > Standbys.MaxIntervalMs)
        {
            yield return new SpecError(
                "standby_after",
                $"standby_after must be at most {FormatDuration(Standbys.MaxIntervalMs)}"
            );
        }

        if (spec is { StandbyAfterMs: not null, Home: not HomePolicy.Standby })
        {
            yield return new SpecError(
                "standby_after",
                "only a component with 'home: standby' fails over automatically; add that, or remove 'standby_after'"
            );
        }

        if (spec.StandbyMaxLossMs is < 0 or > Standbys.MaxIntervalMs)
        {
            yield return new SpecError(
                "standby_max_loss",
                $"standby_max_loss must be at most {FormatDuration(Standbys.MaxIntervalMs)}"
            );
        }

        if (spec is { StandbyMaxLossMs: not null, Home: not HomePolicy.Standby })
        {
            yield return new SpecError(
                "standby_max_loss",
                "only a component with 'home: standby' fails over automatically; add that, or remove 'standby_max_loss'"
            );
        }

        if (spec is { Home: HomePolicy.Standby, StandbyMs: 0 })
        {
            yield return new SpecError(
                "standby",
                "'home: standby' fails over to a standby, but 'standby: none' disables it; remove one of them"
            );
        }

        if (spec is { Home: HomePolicy.Standby, IsReplicated: true })
        {
            yield return new SpecError(
                "home",
                "a replicated component fails over to another replica, which has newer data than a standby; remove 'home'"
            );
        }

        if (spec is { Home: HomePolicy.Standby, Exclusive: false })
        {
            yield return new SpecError(
                "exclusive",
                "with 'home: standby' an instance may fail over to another node and must never run on two nodes at "
                    + "once; remove 'exclusive'"
            );
        }
    }

    private static IEnumerable<SpecError> Schedule(ComponentSpec spec)
    {
        if (spec.Schedule is not { } schedule)
        {
            yield break;
        }

        if (schedule.At.Length is 0 or > ScheduleCharacters || schedule.Zone.Length is 0 or > ScheduleCharacters)
        {
            yield return new SpecError(
                "schedule",
                $"a schedule and its time zone must each have 1 to {ScheduleCharacters} characters"
            );
        }

        if (spec.Parts.FirstOrDefault(part => !RunOnce.AppliesTo(part)) is { } server)
        {
            yield return new SpecError(
                "schedule",
                $"the part {server.Name} runs continuously; give it 'run: once' ('restart: no' in a compose file), or move the "
                    + "scheduled work into a separate component"
            );
        }
        else if (!RunOnce.AppliesTo(spec) || spec.EachBoot)
        {
            yield return new SpecError(
                "schedule",
                "a scheduled component must exit after each run; write 'run: once', or remove 'run'"
            );
        }

        if (spec.Update is not null)
        {
            yield return new SpecError(
                "update",
                "each scheduled run uses the newest version, so there is no rolling update; remove 'update'"
            );
        }
    }

    private static IEnumerable<SpecError> Retries(ComponentSpec spec) =>
        spec.Restart.Retries switch
        {
            null => [],
            < 0 or > 1_000 => [new SpecError("restart.retries", "retries must be from 0 to 1000")],
            _ when !RunOnce.AppliesTo(spec) && spec.Schedule is null =>
            [
                new SpecError(
                    "restart.retries",
                    "a component that runs continuously is always restarted; add 'run: once', or remove 'retries'"
                ),
            ],
            _ => [],
        };
}
