using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Model.Alerts;

/// <summary>An alert as shown by the status command. Notifications, metrics and the dashboard show the same alerts.</summary>
/// <param name="Subject">Type and name of the affected object, such as <c>node/n1</c> or <c>instance/web/0</c>.</param>
/// <param name="Text">One or more complete sentences.</param>
public sealed record Notice(AlertCode Code, string Subject, string Text)
{
    /// <summary>Maximum length of an alert key that is stored in the cluster state.</summary>
    public const int MaxKey = 300;

    public NoticeKind Kind => Code.Kind;

    /// <summary>True if a service is unavailable.</summary>
    public bool IsOutage { get; init; }

    /// <summary>True if the condition resolves automatically and needs no operator.</summary>
    public bool IsTransient { get; init; }

    /// <summary>Other components that the alert affects, besides the one in <see cref="Subject"/>.</summary>
    public IReadOnlyList<string> Components { get; init; } = [];

    /// <summary>The instances that the alert reports as down, if <see cref="Subject"/> is a node.</summary>
    public IReadOnlyList<InstanceId> Instances { get; init; } = [];

    /// <summary>
    /// Cluster time at which the condition began, or 0 if unknown. For a data-loss alert, this value must never change.
    /// </summary>
    public long SinceMs { get; init; }

    /// <summary>Cluster time at which <see cref="Instances"/> are expected to fail over, or 0.</summary>
    public long FailoverMs { get; init; }

    /// <summary>
    /// The alert's severity, which defaults to that of its alert code. An outage is always critical, and a transient alert is
    /// only informational.
    /// </summary>
    public AlertSeverity Severity
    {
        get =>
            this switch
            {
                { IsTransient: true } => AlertSeverity.Info,
                { IsOutage: true } => AlertSeverity.Critical,
                _ => field,
            };
        init;
    } = Code.Severity;

    public bool IsCritical => Severity == AlertSeverity.Critical;

    /// <summary>One sentence on the effect for users. Defaults to the text defined by the alert code.</summary>
    public string Effect
    {
        get => field ?? Expand(Code.Effect, DisplayName);
        init;
    }

    /// <summary>The command that the operator should run next. Defaults to the command defined by the alert code.</summary>
    public string Command
    {
        get => field ?? Expand(Code.Command, Name).Replace("{target}", Target, StringComparison.Ordinal);
        init;
    }

    /// <summary>The name of the affected object without its type prefix, such as <c>n1</c> or <c>web/0</c>.</summary>
    public string Name => Subject[(Subject.IndexOf('/', StringComparison.Ordinal) + 1)..];

    /// <summary>The name of the affected object in a sentence.</summary>
    private string DisplayName
    {
        get => field ?? Name;
        init;
    }

    /// <summary>The name of the affected object in a command that changes nothing.</summary>
    private string Target
    {
        get => field ?? Name;
        init;
    }

    /// <summary>
    /// Identifies the alert, even when its text changes. Each data loss gets a separate key, so that an earlier alert about the
    /// same object does not hide the new one.
    /// </summary>
    public string Key =>
        Code.IsLoss
            ? string.Create(CultureInfo.InvariantCulture, $"{Kind.Word()} {Subject}#{SinceMs}")
            : $"{Kind.Word()} {Subject}";

    /// <summary>Makes the default effect and command name an instance as its users do.</summary>
    public Notice WithNames(ClusterState state)
    {
        if (Subject.Split('/') is not ["instance" or "component", var component, ..])
        {
            return this;
        }

        var name = state.NameOf(Name);
        return this with
        {
            DisplayName = name,
            Target = DisplayNames.IsSingle(DisplayNames.SpecOf(state, component)) ? name : Name,
        };
    }

    /// <summary>Sorts alerts with the most severe first. Alerts that rank equally keep their order.</summary>
    public static IOrderedEnumerable<Notice> WorstFirst(IEnumerable<Notice> notices) =>
        notices.OrderBy(notice => notice.Severity).ThenByDescending(notice => notice.IsOutage);

    /// <summary>Extracts the affected object, such as <c>node/n1</c>, from an alert key.</summary>
    public static string SubjectOf(string key) => key[(key.IndexOf(' ', StringComparison.Ordinal) + 1)..].Split('#')[0];

    /// <summary>
    /// The topic under which the alert is grouped. For an alert about an instance, this is the component name. Otherwise it is
    /// <see cref="Subject"/>.
    /// </summary>
    public string Topic => TopicOf(Key);

    /// <summary>
    /// Returns the topic under which the alert with this key is grouped. Alerts about instances of the same component share one
    /// topic.
    /// </summary>
    public static string TopicOf(string key) =>
        SubjectOf(key).Split('/') is ["instance", var component, _] ? component : SubjectOf(key);

    /// <summary>Returns a display name for a resolved alert, whose text is no longer known.</summary>
    public static string NameOf(string key)
    {
        var (kind, subject) = (key.Split(' ')[0], SubjectOf(key));
        var (type, name) = subject.IndexOf('/', StringComparison.Ordinal) is > 0 and var slash
            ? (subject[..slash], subject[(slash + 1)..])
            : (subject, subject);
        if (kind == NoticeKind.Job.Word())
        {
            return $"{kind} {name}";
        }

        if (key.Contains('#', StringComparison.Ordinal))
        {
            return $"data loss of {name}";
        }

        return type switch
        {
            "network" or "ports" or "fault" or "flapping" => $"{type} of {name}",
            "source" or "receiver" => $"{type} {name}",
            _ when type == kind || kind == NoticeKind.Instance.Word() => name,
            _ => $"{kind} of {name}",
        };
    }

    private string Expand(string template, string name) =>
        template
            .Replace("{name}", name, StringComparison.Ordinal)
            .Replace("{component}", Name.Split('/')[0], StringComparison.Ordinal);
}
