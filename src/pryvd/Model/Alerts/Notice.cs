namespace Pryvd.Model.Alerts;

/// <summary>An alert as shown by the status command. Notifications, metrics and the dashboard show the same alerts.</summary>
/// <param name="Subject">Type and name of the affected object, such as <c>node/n1</c> or <c>instance/web/0</c>.</param>
/// <param name="Text">One or more complete sentences.</param>
public sealed record Notice(AlertCode Code, string Subject, string Text)
{
    /// <summary>Maximum length of a stored key.</summary>
    public const int MaxKey = 300;

    public NoticeKind Kind => Code.Kind;

    /// <summary>True if a service is unavailable.</summary>
    public bool IsOutage { get; init; }

    /// <summary>True if the condition resolves automatically and needs no operator.</summary>
    public bool IsTransient { get; init; }

    /// <summary>Further components affected by the alert, besides the component named in <see cref="Subject"/>.</summary>
    public IReadOnlyList<string> Components { get; init; } = [];

    /// <summary>Identifies the alert. The key stays the same while the text changes.</summary>
    public string Key => $"{Kind.Word()} {Subject}";

    /// <summary>The component name for an alert about an instance; otherwise the value of <see cref="Subject"/>.</summary>
    public string Topic => TopicOf(Key);

    /// <summary>Returns the topic for a key. All instances of a component share one topic.</summary>
    public static string TopicOf(string key) =>
        key[(key.IndexOf(' ', StringComparison.Ordinal) + 1)..] is var subject
        && subject.Split('/') is ["instance", var component, _]
            ? component
            : subject;

    /// <summary>Returns a display name for a resolved alert, whose text is no longer known.</summary>
    public static string NameOf(string key)
    {
        var (kind, subject) = key.IndexOf(' ', StringComparison.Ordinal) is > 0 and var at
            ? (key[..at], key[(at + 1)..])
            : ("", key);
        var (type, name) = subject.IndexOf('/', StringComparison.Ordinal) is > 0 and var slash
            ? (subject[..slash], subject[(slash + 1)..])
            : (subject, subject);
        if (kind == NoticeKind.Job.Word())
        {
            return $"{kind} {name}";
        }

        return type == kind || kind == NoticeKind.Instance.Word() ? name : $"{kind} of {name}";
    }
}
