using Pryvd.Model.Alerts;

namespace Pryvd.Alerts;

/// <summary>
/// Shortens the notice list for display: shows the first few notices of each kind, followed by the number omitted.
/// </summary>
internal static class AlertSummary
{
    private const int MaxPerKind = 10;

    public static IReadOnlyList<Notice> Limit(IEnumerable<Notice> notices)
    {
        var all = notices.DistinctBy(notice => notice.Text).ToList();
        var groups = all.GroupBy(notice => (notice.Kind, notice.Severity, notice.IsOutage))
            .ToDictionary(group => group.Key, group => Choose([.. group]));
        var shown = new List<Notice>();
        foreach (var notice in all)
        {
            var (chosen, omitted) = groups[(notice.Kind, notice.Severity, notice.IsOutage)];
            if (!chosen.Contains(notice))
            {
                continue;
            }

            shown.Add(notice);
            if (omitted > 0 && notice == chosen[^1])
            {
                shown.Add(
                    new Notice(notice.Code, "", More(notice.Kind, omitted))
                    {
                        Severity = notice.Severity,
                        IsOutage = notice.IsOutage,
                        IsTransient = notice.IsTransient,
                        Effect = "",
                        Command = "pryvd alert list",
                    }
                );
            }
        }

        return shown;
    }

    /// <summary>
    /// Selects notices round-robin across components, so that a component with many instances does not hide other components.
    /// </summary>
    private static (List<Notice> Chosen, int Omitted) Choose(List<Notice> same)
    {
        var first = same.GroupBy(notice => notice.Topic)
            .SelectMany(topic => topic.Index())
            .OrderBy(item => item.Index)
            .Take(MaxPerKind)
            .Select(item => item.Item)
            .ToHashSet();
        return (same.FindAll(first.Contains), same.Count - first.Count);
    }

    private static string More(NoticeKind kind, int count) =>
        kind switch
        {
            NoticeKind.Node or NoticeKind.Disk or NoticeKind.Certificate or NoticeKind.Reboot or NoticeKind.Machine =>
                $"{count} more nodes need attention; 'pryvd node list' shows them.",
            NoticeKind.Job => $"{count} more jobs are in progress; 'pryvd job list' shows them.",
            NoticeKind.Backup => $"{count} more backups are missing or failed; 'pryvd backup list' shows the existing backups.",
            _ => $"{count} more projects need attention. Run 'pryvd ps' to see them.",
        };
}
