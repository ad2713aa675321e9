using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Users;

namespace Pryvd.Backup;

/// <summary>
/// The instances that exist in a cluster, as input for <see cref="Retention"/>. The lists use ranges such as <c>core/0-3</c>,
/// because the record must fit in one environment variable.
/// </summary>
/// <param name="Scheduled">The instances that scheduled backups include.</param>
/// <param name="Unscheduled">Instances that scheduled backups do not include.</param>
public sealed record BackupSubjects(IReadOnlyList<string> Scheduled, IReadOnlyList<string> Unscheduled)
{
    /// <summary>
    /// A placeholder for when the cluster's instances are unknown. It assumes that everything that was backed up still exists.
    /// </summary>
    public static readonly BackupSubjects Unknown = new([], []) { IsUnknown = true };

    public bool IsUnknown { get; init; }

    public static BackupSubjects Create(IEnumerable<InstanceId> scheduled, IEnumerable<InstanceId> unscheduled) =>
        new(Ranges(scheduled), Ranges(unscheduled));

    /// <summary>The <see cref="ComponentTables.EmptyFrom"/> of each reused name. Null from older releases.</summary>
    public IReadOnlyDictionary<string, long>? EmptyFrom { get; init; }

    internal BackupSubjects WithPurges(ComponentTables running) =>
        this with
        {
            EmptyFrom = running
                .Components.Values.Where(item => item.EmptyFrom > 0)
                .ToDictionary(item => item.Name, item => item.EmptyFrom),
        };

    internal ProjectLives LivesOf(IEnumerable<StoredBackup> backups) => new(backups, name => EmptyFrom?.GetValueOrDefault(name));

    /// <summary>Returns whether a backed-up instance or user still exists and is included in scheduled backups.</summary>
    /// <param name="subject">The instance or user whose backups are examined, as in <see cref="StoredBackup.Subject"/>.</param>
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
            // Group consecutive ordinals: within a consecutive range, ordinal minus index is constant.
            var runs = component.Distinct().Order().Index().GroupBy(item => item.Item - item.Index, item => item.Item);
            ranges.AddRange(
                runs.Select(run => string.Create(CultureInfo.InvariantCulture, $"{component.Key}/{run.First()}-{run.Last()}"))
            );
        }

        return ranges;
    }
}

/// <summary>Whether a backed-up instance or user still exists, and whether scheduled backups include it.</summary>
public enum SubjectStatus
{
    Scheduled,
    Unscheduled,

    /// <summary>The instance no longer exists, but its component still has other instances.</summary>
    ScaledDown,

    /// <summary>The component is gone or has no instances.</summary>
    Deleted,
}
