using Pryvd.Model;
using Pryvd.Model.Alerts;

namespace Pryvd.Notify;

/// <summary>One message to one receiver.</summary>
/// <param name="Cluster">Name of the cluster.</param>
/// <param name="Firing">Alerts that are new since the last message.</param>
/// <param name="Resolved">Alerts that have resolved since the last message.</param>
/// <param name="StillFiring">Number of previously reported alerts that are still active.</param>
internal sealed record Notification(
    string Cluster,
    IReadOnlyList<Notice> Firing,
    IReadOnlyList<ResolvedAlert> Resolved,
    int StillFiring
)
{
    /// <summary>
    /// Maximum number of alerts listed in one section of a message. For further alerts, only their number is shown.
    /// </summary>
    private const int MaxLinesPerSection = 20;

    private const int MaxTitleLength = 120;

    /// <summary>Creates the message that is sent when an operator tests a notification receiver.</summary>
    public static Notification Test(string cluster, string node) =>
        new(cluster, [], [], 0)
        {
            FixedContent = (
                $"[{cluster}] Test",
                $"This is a test notification from the cluster {cluster}. It was sent by the current leader, {node}."
            ),
        };

    private (string Title, string Text)? FixedContent { get; init; }

    /// <summary>The reports of failovers, maintenance windows and deploys from git.</summary>
    public IReadOnlyList<Notice> Failovers { get; init; } = [];

    /// <summary>The cluster time at which the newest of <see cref="Failovers"/> was recorded.</summary>
    public long FailoversUntilMs { get; init; }

    public bool IsEmpty => Firing.Count + Resolved.Count + Failovers.Count == 0;

    /// <summary>True if this notification includes a critical alert, even one that has already ended.</summary>
    public bool IsUrgent =>
        Firing.Any(notice => notice.IsCritical) || Resolved.Any(alert => alert is { WasNotified: false, Worst.IsCritical: true });

    /// <summary>
    /// The highest severity among the alerts in this notification. Resolution and test messages have the severity info.
    /// </summary>
    public AlertSeverity Severity =>
        this switch
        {
            { IsUrgent: true } => AlertSeverity.Critical,
            { Firing.Count: > 0 } => AlertSeverity.Warning,
            _ => AlertSeverity.Info,
        };

    /// <summary>True if no alerts remain active.</summary>
    public bool IsAllClear =>
        FixedContent is null && Firing.Count + StillFiring == 0 && (Failovers.Count == 0 || Resolved.Count > 0);

    public string Title => FixedContent?.Title ?? $"[{Cluster}] {Shorten(TextEscaping.OneLine(Summary))}";

    public string Text =>
        FixedContent?.Text
        ?? string.Join(
            '\n',
            [
                .. Section("CRITICAL", [.. Firing.Where(notice => notice.IsCritical).Select(Describe)]),
                .. Section("FAILOVERS", [.. Failovers.Where(IsFailover).Select(Describe)]),
                .. Section(
                    "MAINTENANCE",
                    [.. Failovers.Where(notice => notice.Code == AlertCode.MaintenanceReport).Select(Describe)]
                ),
                .. Section("DEPLOYS", [.. Failovers.Where(notice => notice.Code == AlertCode.GitDeployReport).Select(Describe)]),
                .. Section("WARNINGS", [.. Firing.Where(notice => !notice.IsCritical).Select(Describe)]),
                .. Section("RESOLVED", [.. Resolved.Select(Describe)]),
                Footer(),
            ]
        );

    private static bool IsFailover(Notice notice) => notice.Code == AlertCode.FailedOver;

    private static (string Topic, string Text) Describe(Notice notice)
    {
        var label = IsFailover(notice) ? "The failure was at" : "Since";
        var since = notice.SinceMs > 0 ? $" {label} {ClusterTimeText.Format(notice.SinceMs)}." : "";
        var acknowledge = notice.Code.IsLoss ? $", then pryvd alert acknowledge {notice.Name}" : "";
        string[] lines = [notice.Text, $"{notice.Effect}{since}", $"Next: {notice.Command}{acknowledge}"];
        return (notice.Topic, string.Join("\n  ", lines.Select(TextEscaping.OneLine)));
    }

    private static (string Topic, string Text) Describe(ResolvedAlert alert)
    {
        var text = $"{Notice.NameOf(alert.Key)}, after {Age.Format(alert.LastedMs)}";
        if (!alert.WasNotified)
        {
            text += $"; this alert could not be sent earlier{(alert.Worst is { } worst ? $": {worst.Text}" : "")}";
        }

        return (Notice.TopicOf(alert.Key), TextEscaping.OneLine(text));
    }

    private string Footer()
    {
        if (IsAllClear)
        {
            return "No other alerts are active.";
        }

        if (StillFiring > 0)
        {
            return $"{StillFiring} earlier {(StillFiring == 1 ? "alert is" : "alerts are")} still active; 'pryvd status' on any node shows all alerts.";
        }

        return "'pryvd status' on any node shows all alerts.";
    }

    private string Summary =>
        Firing.Count switch
        {
            _ when Failovers.Count > 0 && !Firing.Any(notice => notice.IsCritical) => Failovers.Count(IsFailover) <= 1
                ? Failovers.FirstOrDefault(IsFailover, Failovers[^1]).Text
                : $"{Failovers.Count(IsFailover)} projects failed over",
            0 when Resolved.FirstOrDefault(alert => alert is { WasNotified: false, Worst.IsCritical: true }) is { } unsent =>
                $"Resolved: {unsent.Worst!.Text}",
            0 when IsAllClear => Resolved.Count == 1 ? $"Resolved: {Notice.NameOf(Resolved[0].Key)}" : "All alerts resolved",
            0 => $"Resolved: {Notice.NameOf(Resolved[0].Key)}{(Resolved.Count > 1 ? $" and {Resolved.Count - 1} more" : "")}",
            1 => Firing[0].Text,
            _ when Firing.Count(notice => notice.IsCritical) == 1 => Firing.First(notice => notice.IsCritical).Text,
            _ =>
                $"{Firing.Count} new alerts{(Firing.Count(notice => notice.IsCritical) is > 0 and var critical ? $", {critical} of them critical" : "")}",
        };

    /// <summary>
    /// Truncates the text at the end of a sentence if possible, otherwise at the end of a word, so that a title does not show a
    /// partial command that an operator might copy.
    /// </summary>
    private static string Shorten(string text)
    {
        var fitting = Clip.To(text, MaxTitleLength);
        if (fitting.Length == text.Length)
        {
            return text;
        }

        var sentenceEnd = fitting.LastIndexOf(". ", StringComparison.Ordinal);
        if (sentenceEnd > 0)
        {
            return fitting[..(sentenceEnd + 1)];
        }

        var lastSpace = fitting.LastIndexOf(' ');
        return $"{(lastSpace > 0 ? fitting[..lastSpace] : fitting)} ...";
    }

    /// <summary>
    /// Formats one section of the message. If there are too many alerts, the alerts of each component are merged into one line,
    /// so that one component does not crowd out the others.
    /// </summary>
    private static IEnumerable<string> Section(string title, IReadOnlyList<(string Topic, string Text)> alerts)
    {
        var lines = (
            alerts.Count <= MaxLinesPerSection
                ? alerts.Select(alert => (Alert: alert, Count: 1))
                : alerts.GroupBy(alert => alert.Topic).Select(same => (Alert: same.First(), Count: same.Count()))
        )
            .Take(MaxLinesPerSection)
            .ToList();
        var omitted = alerts.Count - lines.Sum(line => line.Count);
        return alerts.Count == 0
            ? []
            :
            [
                title,
                .. lines.Select(line =>
                    $"- {(line.Count > 1 ? $"{line.Alert.Topic}, {line.Count} times: " : "")}{line.Alert.Text}"
                ),
                .. omitted > 0 ? [$"- and {omitted} more"] : (string[])[],
                "",
            ];
    }
}

/// <summary>An alert that has resolved.</summary>
/// <param name="Key">The alert's key.</param>
/// <param name="LastedMs">How long the alert was active.</param>
/// <param name="WasNotified">Whether the receiver was notified when the alert began.</param>
internal sealed record ResolvedAlert(string Key, long LastedMs, bool WasNotified)
{
    /// <summary>The alert as it was at its highest severity, or null if this leader has no record of it.</summary>
    public Notice? Worst { get; init; }
}
