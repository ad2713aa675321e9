using Pryvd.Model;
using Pryvd.Model.Notices;

namespace Pryvd.Notify;

/// <summary>One message to one receiver.</summary>
/// <param name="Cluster">Its name.</param>
/// <param name="Begun">What needs a look since the last message.</param>
/// <param name="Over">What does not any more.</param>
/// <param name="Staying">How many matters of earlier messages go on.</param>
internal sealed record Letter(string Cluster, IReadOnlyList<Notice> Begun, IReadOnlyList<EndedMatter> Over, int Staying)
{
    /// <summary>Of each sort; the others are counted.</summary>
    private const int Most = 20;

    private const int MostOfTitle = 120;

    /// <summary>What a test sends.</summary>
    public static Letter Test(string cluster, string node) =>
        new(cluster, [], [], 0) { Given = ($"[{cluster}] Test", $"This is a test of the messages of the cluster {cluster}. {node} leads it now and sent this.") };

    private (string Title, string Text)? Given { get; init; }

    public bool IsEmpty => Begun.Count + Over.Count == 0;

    /// <summary>Something does not serve.</summary>
    public bool IsUrgent => Begun.Any(notice => notice.IsOutage);

    /// <summary>Nothing needs a look any more.</summary>
    public bool IsAllWell => Given is null && Begun.Count + Staying == 0;

    public string Title => Given?.Title ?? $"[{Cluster}] {Short(Summary)}";

    public string Text => Given?.Text ?? string.Join('\n', [
        .. Part("NOT SERVING", [.. Begun.Where(notice => notice.IsOutage).Select(notice => (notice.Topic, notice.Text))]),
        .. Part("NEEDS A LOOK", [.. Begun.Where(notice => !notice.IsOutage).Select(notice => (notice.Topic, notice.Text))]),
        .. Part("OVER", [.. Over.Select(ended => (Notice.TopicOf(ended.Key), $"{Notice.NameOf(ended.Key)}, after {Age.Of(ended.LastedMs)}{(ended.WasTold ? "" : "; that could not be told earlier")}"))]),
        IsAllWell ? "Nothing else needs a look." : Staying > 0 ? $"{Staying} more from earlier messages {(Staying == 1 ? "goes" : "go")} on; 'pryvd status' on any node has all." : "'pryvd status' on any node has all.",
    ]);

    private string Summary => Begun.Count switch
    {
        0 when IsAllWell => Over.Count == 1 ? $"Over: {Notice.NameOf(Over[0].Key)}" : "All is well again",
        0 => $"Over: {Notice.NameOf(Over[0].Key)}{(Over.Count > 1 ? $" and {Over.Count - 1} more" : "")}",
        1 => Begun[0].Text,
        _ => $"{Begun.Count} things need a look{(Begun.Count(notice => notice.IsOutage) is > 0 and var outages ? $", {outages} of them {(outages == 1 ? "does" : "do")} not serve" : "")}",
    };

    /// <summary>Whole sentences, or else whole words: nobody shall copy half a command from a title.</summary>
    private static string Short(string text)
    {
        var fitting = Clip.To(text, MostOfTitle);
        return fitting.Length == text.Length ? text
            : fitting.LastIndexOf(". ", StringComparison.Ordinal) is > 0 and var sentence ? fitting[..(sentence + 1)]
            : $"{(fitting.LastIndexOf(' ') is > 0 and var word ? fitting[..word] : fitting)} ...";
    }

    /// <summary>Where there are too many, those of one component are one line, so that nothing else hides behind them.</summary>
    private static IEnumerable<string> Part(string title, IReadOnlyList<(string Topic, string Text)> matters)
    {
        var lines = (matters.Count <= Most ? matters.Select(matter => (Matter: matter, Count: 1)) : matters.GroupBy(matter => matter.Topic).Select(same => (Matter: same.First(), Count: same.Count()))).Take(Most).ToList();
        var left = matters.Count - lines.Sum(line => line.Count);
        return matters.Count == 0 ? []
            : [title, .. lines.Select(line => $"- {(line.Count > 1 ? $"{line.Matter.Topic}, {line.Count} times: " : "")}{line.Matter.Text}"), .. left > 0 ? [$"- and {left} more"] : (string[])[], ""];
    }
}

/// <param name="Key">Of the matter.</param>
/// <param name="LastedMs">How long it was open.</param>
/// <param name="WasTold">Whether a message said that it began.</param>
internal sealed record EndedMatter(string Key, long LastedMs, bool WasTold);
