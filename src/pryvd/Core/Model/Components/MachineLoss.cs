using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>Says for each service of a project what the loss of its machine costs.</summary>
public static class MachineLoss
{
    public static IEnumerable<string> Describe(Settings settings, ComponentSpec spec)
    {
        var parts = spec.WithAllParts().Parts;
        if (
            spec.Cloned is not null
            || spec.Kind != MemberKind.Main
            || spec.IsReplicated
            || !(spec.Count == 1 || parts.Any(IsDatabase))
        )
        {
            yield break;
        }

        foreach (var same in parts.Where(part => !RunOnce.AppliesTo(part)).GroupBy(part => CostOf(settings, spec, part)))
        {
            yield return $"If the machine of {string.Join(", ", same.Select(part => part.Name))} is lost: {same.Key}.";
        }

        foreach (var part in parts.Where(IsDatabase))
        {
            if (!part.IsReplicated)
            {
                yield return $"With 'x-pryvd: {{ replicas: 3 }}', {part.Name} fails over in seconds and loses no commit.";
            }
            else if (part.Folders.Except(PostgresImage.DataMountsOf(part)).ToList() is [_, ..] others)
            {
                yield return $"Each replica of {part.Name} has its own {string.Join(", ", others.Select(mount => mount.Key))}; "
                    + "only the database is replicated.";
            }
        }
    }

    private static bool IsDatabase(PartSpec part) => PostgresImage.MajorOf(part) > 0 && PostgresImage.DataMountsOf(part).Any();

    private static string CostOf(Settings settings, ComponentSpec spec, PartSpec part)
    {
        var detection = $"after {settings.DeadTimeoutMs / 1_000} s";
        if (part.IsReplicated)
        {
            return $"a follower is promoted {detection}, and no commit is lost";
        }

        if (part.Nodes > 1)
        {
            return "the copies on other nodes keep running";
        }

        if (!spec.KeepsData && !spec.HasDatabase(part.Name))
        {
            return $"restart on another node {detection}{(StandIns.WritesData(part) ? ", with empty volumes" : "")}";
        }

        var defaultDelayMs = Standbys.IsContinuous(spec) ? settings.DeadTimeoutMs : settings.StandbyAfterMs;
        var outage =
            spec.Home == HomePolicy.Standby
                ? $"restart on another node after {(spec.StandbyAfterMs ?? defaultDelayMs) / 1_000} s"
                : "no restart until you act";
        var since = Standbys.IntervalMs(settings, spec) is > 0 and var ms
            ? $"of about the last {Math.Max(1, ms / 1_000)} s"
            : "since the last backup";
        return StandIns.WritesData(part) ? $"{outage}, and the writes {since} are lost" : outage;
    }
}
