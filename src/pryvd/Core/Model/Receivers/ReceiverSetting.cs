using System.Collections.Immutable;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;

namespace Pryvd.Model.Receivers;

/// <summary>
/// A notification receiver and its filters, stored in a <c>pryvd.notify.NAME</c> variable. The variable is always a secret,
/// because anyone who knows the receiver's URL can post messages.
/// </summary>
public sealed record ReceiverSetting
{
    public const string Prefix = Settings.Prefix + "notify.";

    public const int MaxReceivers = 32;

    public required string Name { get; init; }

    public required ReceiverType Type { get; init; }

    /// <summary>A URL, comma-separated mail addresses, or a command's executable.</summary>
    public required string To { get; init; }

    /// <summary>The mail server, as HOST or HOST:PORT.</summary>
    public string Server { get; init; } = "";

    public string User { get; init; } = "";

    public string Password { get; init; } = "";

    public string From { get; init; } = "";

    /// <summary>Additional HTTP request headers.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>A JSON template with placeholders in its strings, or empty to send the message unchanged.</summary>
    public string Body { get; init; } = "";

    /// <summary>The arguments, if the receiver is a command.</summary>
    public IReadOnlyList<string> Arguments { get; init; } = [];

    /// <summary>If not empty, the command gets the addresses of this component's machines instead of alerts.</summary>
    internal string AddressesOf { get; init; } = "";

    /// <summary>
    /// If not empty, only alerts about these components are sent. The filters for node groups and alert categories work in the
    /// same way.
    /// </summary>
    public IReadOnlyList<string> Components { get; init; } = [];

    /// <summary>If not empty, only alerts that concern these node groups are sent.</summary>
    public IReadOnlyList<string> Groups { get; init; } = [];

    public IReadOnlyList<string> Kinds { get; init; } = [];

    /// <summary>Returns true if the key defines a receiver.</summary>
    public static bool IsKey(string key) =>
        key.StartsWith(Prefix, StringComparison.Ordinal) && Names.IsName(key[Prefix.Length..]);

    /// <summary>Returns the variables of all receivers. Their values are encrypted.</summary>
    public static IEnumerable<ExtraVar> In(VarTable vars) => vars.InScope(VarScope.Cluster).Where(item => IsKey(item.Name.Key));

    /// <summary>
    /// Returns true if the alert passes the receiver's filters. Alerts about this receiver itself are excluded, except the alert
    /// that one of its mail recipients was rejected.
    /// </summary>
    public bool Matches(ClusterState state, Notice notice) =>
        (Kinds.Count == 0 || Kinds.Contains(notice.Kind.Word()))
        && (Components.Count == 0 || ComponentsOf(notice).Any(Components.Contains))
        && (Groups.Count == 0 || GroupsOf(state, notice).Any(Groups.Contains))
        && (notice.Subject != $"receiver/{Name}" || notice.Code == AlertCode.RecipientRejected);

    private static IEnumerable<string> ComponentsOf(Notice notice) =>
        notice.Subject.Split('/') is ["instance" or "component" or "user", var component, ..]
            ? notice.Components.Append(component)
            : notice.Components;

    /// <summary>
    /// Returns the node groups that an alert concerns: the group of the affected node, or the groups of the nodes that host the
    /// affected components.
    /// </summary>
    private static IEnumerable<string> GroupsOf(ClusterState state, Notice notice) =>
        notice.Subject.Split('/') is ["node", var name]
            ? [state.Nodes.Find(name)?.Group ?? ""]
            : ComponentsOf(notice)
                .SelectMany(component => state.Running.Assignments.ForComponent(component))
                .Select(assignment => state.Nodes.Find(assignment.Node)?.Group ?? "");
}

/// <summary>How a notification is sent. The lower-case name of each value is a key in the receiver's JSON setting.</summary>
public enum ReceiverType
{
    Mail,
    Slack,
    Discord,
    Ntfy,
    Teams,

    /// <summary>Repeatedly sends the current alerts to Alertmanager, which then notifies operators.</summary>
    Alertmanager,

    Http,
    Command,

    /// <summary>
    /// A dead man's switch: an external service that pryvd calls regularly while the cluster is healthy. The service alerts
    /// operators when the calls stop.
    /// </summary>
    Alive,
}
