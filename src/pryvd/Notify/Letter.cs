using Pryvd.Model;
using Pryvd.Model.Notices;

namespace Pryvd.Notify;

/// <summary>One message to one receiver.</summary>
/// <param name="Cluster">Name of the cluster.</param>
/// <param name="Begun">Alerts that are new since the last message.</param>
/// <param name="Over">Alerts that have resolved since the last message.</param>
/// <param name="Staying">Number of alerts from earlier messages that are still active.</param>
internal sealed record Letter(string Cluster, IReadOnlyList<Notice> Begun, IReadOnlyList<EndedMatter> Over, int Staying)
{
    /// <summary>Alerts beyond this limit are only counted.</summary>
    private const int Most = 20;

    private const int MostOfTitle = 120;

    /// <summary>Creates the message that a receiver test sends.</summary>
    public static Letter Test(string cluster, string node) =>
        new(cluster, [], [], 0) { Given = ($"[{cluster}] Test", $"This is a test notification from the cluster {cluster}. It was sent by the current leader, {node}.") };

    private (string Title, string Text)? Given { get; init; }

    public bool IsEmpty => Begun.Count + Over.Count == 0;

    /// <summary>True if a new alert is an outage.</summary>
    public bool IsUrgent => Begun.Any(notice => notice.IsOutage);

    /// <summary>True if no alerts remain active.</summary>
    public bool IsAllWell => Given is null && Begun.Count + Staying == 0;

    public string Title => Given?.Title ?? $"[{Cluster}] {Short(Summary)}";

    public string Text => Given?.Text ?? string.Join('\n', [
        .. Part("OUTAGES", [.. Begun.Where(notice => notice.IsOutage).Select(notice => (notice.Topic, notice.Text))]),
        .. Part("WARNINGS", [.. Begun.Where(notice => !notice.IsOutage).Select(notice => (notice.Topic, notice.Text))]),
        .. Part("RESOLVED", [.. Over.Select(ended => (Notice.TopicOf(ended.Key), $"{Notice.NameOf(ended.Key)}, after {Age.Of(ended.LastedMs)}{(ended.WasTold ? "" : "; this alert could not be sent earlier")}"))]),
        Footer(),
    ]);

    private string Footer()
    {
        if (IsAllWell)
        {
            return "No other alerts are active.";
        }

        if (Staying > 0)
        {
            return $"{Staying} earlier {(Staying == 1 ? "alert is" : "alerts are")} still active; 'pryvd status' on any node shows all alerts.";
        }

        return "'pryvd status' on any node shows all alerts.";
    }

    private string Summary => Begun.Count switch
    {
        0 when IsAllWell => Over.Count == 1 ? $"Resolved: {Notice.NameOf(Over[0].Key)}" : "All alerts resolved",
        0 => $"Resolved: {Notice.NameOf(Over[0].Key)}{(Over.Count > 1 ? $" and {Over.Count - 1} more" : "")}",
        1 => Begun[0].Text,
        _ => $"{Begun.Count} new alerts{(Begun.Count(notice => notice.IsOutage) is > 0 and var outages ? $", including {outages} {(outages == 1 ? "outage" : "outages")}" : "")}",
    };

    /// <summary>
    /// Truncates at the end of a sentence, or failing that of a word, so that a title never offers half a command to copy.
    /// </summary>
    private static string Short(string text)
    {
        var fitting = Clip.To(text, MostOfTitle);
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
    /// Formats one section. If there are too many alerts, those of one component are merged into one line, so that they do not
    /// crowd out the others.
    /// </summary>
    private static IEnumerable<string> Part(string title, IReadOnlyList<(string Topic, string Text)> matters)
    {
        var lines = (matters.Count <= Most ? matters.Select(matter => (Matter: matter, Count: 1)) : matters.GroupBy(matter => matter.Topic).Select(same => (Matter: same.First(), Count: same.Count()))).Take(Most).ToList();
        var left = matters.Count - lines.Sum(line => line.Count);
        return matters.Count == 0 ? []
            : [title, .. lines.Select(line => $"- {(line.Count > 1 ? $"{line.Matter.Topic}, {line.Count} times: " : "")}{line.Matter.Text}"), .. left > 0 ? [$"- and {left} more"] : (string[])[], ""];
    }
}

/// <summary>An alert that has resolved.</summary>
/// <param name="Key">The alert's key.</param>
/// <param name="LastedMs">How long the alert was active.</param>
/// <param name="WasTold">Whether the receiver was notified when the alert began.</param>
internal sealed record EndedMatter(string Key, long LastedMs, bool WasTold);
