using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Users;

namespace Pryvd.Backup;

/// <summary>
/// The instances that a cluster has, for <see cref="Retention"/>. Each list has ranges such as <c>core/0-3</c>, because the
/// record travels in one environment variable.
/// </summary>
/// <param name="Scheduled">Instances that the schedule saves.</param>
/// <param name="Unscheduled">All other instances.</param>
public sealed record BackupSubjects(IReadOnlyList<string> Scheduled, IReadOnlyList<string> Unscheduled)
{
    /// <summary>For a cluster whose instances are not known. Every subject counts as existing.</summary>
    public static readonly BackupSubjects Unknown = new([], []) { IsUnknown = true };

    public bool IsUnknown { get; init; }

    public static BackupSubjects Create(IEnumerable<InstanceId> scheduled, IEnumerable<InstanceId> unscheduled) =>
        new(Ranges(scheduled), Ranges(unscheduled));

    /// <param name="subject">As in <see cref="StoredBackup.Subject"/>.</param>
    public SubjectStatus StatusOf(string subject)
    {
        if (subject == StoredBackup.ClusterSubject)
        {
            return SubjectStatus.Scheduled;
        }

        if (IsUnknown)
        {
            return SubjectStatus.Unscheduled;
        }

        if (subject.StartsWith(UserEvent.Subject, StringComparison.Ordinal) && subject.Split('/') is [_, var component, _])
        {
            return HasComponent(component) ? SubjectStatus.Unscheduled : SubjectStatus.Deleted;
        }

        if (!InstanceId.TryParse(subject, out var instance))
        {
            return SubjectStatus.Unscheduled;
        }

        if (Contains(Scheduled, instance))
        {
            return SubjectStatus.Scheduled;
        }

        if (Contains(Unscheduled, instance))
        {
            return SubjectStatus.Unscheduled;
        }

        return HasComponent(instance.Component) ? SubjectStatus.ScaledDown : SubjectStatus.Deleted;
    }

    private bool HasComponent(string component) =>
        Scheduled.Concat(Unscheduled).Any(range => range.StartsWith($"{component}/", StringComparison.Ordinal));

    private static bool Contains(IEnumerable<string> ranges, InstanceId instance) =>
        ranges
            .Where(range => range.StartsWith($"{instance.Component}/", StringComparison.Ordinal))
            .Select(range => range[(instance.Component.Length + 1)..].Split('-'))
            .Any(bounds => Parse(bounds[0]) <= instance.Ordinal && instance.Ordinal <= Parse(bounds[1]));

    private static int Parse(string ordinal) => int.Parse(ordinal, CultureInfo.InvariantCulture);

    private static List<string> Ranges(IEnumerable<InstanceId> instances)
    {
        var ranges = new List<string>();
        foreach (var component in instances.GroupBy(instance => instance.Component, instance => instance.Ordinal))
        {
            // Consecutive ordinals have the same distance from their index.
            var runs = component.Distinct().Order().Index().GroupBy(item => item.Item - item.Index, item => item.Item);
            ranges.AddRange(
                runs.Select(run => string.Create(CultureInfo.InvariantCulture, $"{component.Key}/{run.First()}-{run.Last()}"))
            );
        }

        return ranges;
    }
}

/// <summary>Whether the subject of a backup still exists, and whether the schedule saves it.</summary>
public enum SubjectStatus
{
    Scheduled,
    Unscheduled,

    /// <summary>The instance is gone, but its component has others.</summary>
    ScaledDown,

    /// <summary>The component is gone or has no instances.</summary>
    Deleted,
}
