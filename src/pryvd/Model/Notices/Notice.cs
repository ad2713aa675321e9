namespace Pryvd.Model.Notices;

/// <summary>Something that people should know now, as status says it. Messages, figures and the dashboard have the same list.</summary>
/// <param name="Subject">Type and name of the thing itself, such as <c>node/n1</c> or <c>instance/web/0</c>.</param>
/// <param name="Text">A whole sentence or more.</param>
public sealed record Notice(AlertCode Code, string Subject, string Text)
{
    /// <summary>The longest that records keep.</summary>
    public const int MaxKey = 300;

    public NoticeKind Kind => Code.Kind;

    /// <summary>Something does not serve.</summary>
    public bool IsOutage { get; init; }

    /// <summary>It needs nobody, because it ends by itself.</summary>
    public bool IsPassing { get; init; }

    /// <summary>Components that it concerns, besides that of its subject.</summary>
    public IReadOnlyList<string> Components { get; init; } = [];

    /// <summary>The same as long as it is the same matter, whatever its text says meanwhile.</summary>
    public string Key => $"{Kind.Word()} {Subject}";

    /// <summary>Of an instance its component, otherwise the subject.</summary>
    public string Topic => TopicOf(Key);

    /// <summary>Those of instances of one component are the same.</summary>
    public static string TopicOf(string key) => key[(key.IndexOf(' ', StringComparison.Ordinal) + 1)..] is var subject && subject.Split('/') is ["instance", var component, _] ? component : subject;

    /// <summary>What a matter is called once it is over and nobody knows its text any more.</summary>
    public static string NameOf(string key)
    {
        var (kind, subject) = key.IndexOf(' ', StringComparison.Ordinal) is > 0 and var at ? (key[..at], key[(at + 1)..]) : ("", key);
        var (type, name) = subject.IndexOf('/', StringComparison.Ordinal) is > 0 and var slash ? (subject[..slash], subject[(slash + 1)..]) : (subject, subject);
        return kind == NoticeKind.Job.Word() ? $"{kind} {name}" : type == kind || kind == NoticeKind.Instance.Word() ? name : $"{kind} of {name}";
    }
}
