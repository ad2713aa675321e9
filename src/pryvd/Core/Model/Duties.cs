namespace Pryvd.Model;

/// <summary>
/// The node roles manager, worker, router and logs. Roles are stored as tags, such as <c>duty.logs=yes</c>. They can thus be set
/// on the node or in the cluster, and components can require them. By default a node is a manager and a worker.
/// </summary>
public static class Duties
{
    private const string Prefix = "duty.";
    private const string Yes = "yes";
    private const string No = "no";

    private const string RetainedLogsKey = "logs.kept";

    private static readonly string[] Keys = [.. Enum.GetNames<Duty>().Select(name => Prefix + name.ToLowerInvariant())];

    /// <summary>The tag for a node that no longer collects logs, but still stores those that it collected earlier.</summary>
    public static TagSet RetainedLogsTag { get; } = TagSet.From([KeyValuePair.Create(RetainedLogsKey, Yes)]);

    public static IReadOnlyList<Duty> Defaults { get; } = [Duty.Manager, Duty.Worker];

    public static IReadOnlyList<string> AllNames { get; } = [.. Keys.Select(key => key[Prefix.Length..])];

    public static string Word(this Duty duty) => AllNames[(int)duty];

    public static bool Has(this Node node, Duty duty) => Has(node.ReportedTags, node.Tags, duty);

    public static bool KeepsLogs(this Node node) => node.EffectiveTags.Has(RetainedLogsKey);

    /// <summary>Returns true if the tags assign the given role to a node.</summary>
    /// <param name="reported">Tags that the node reports.</param>
    /// <param name="assigned">Tags that the cluster assigned to the node's name. These take precedence.</param>
    /// <param name="duty">The role to check.</param>
    public static bool Has(TagSet reported, TagSet assigned, Duty duty) =>
        ReadTag(assigned, duty) ?? ReadTag(reported, duty) ?? Defaults.Contains(duty);

    internal static bool IsReserved(string key) => key.StartsWith(Prefix, StringComparison.Ordinal) || key == RetainedLogsKey;

    public static IEnumerable<Duty> ForNode(Node node) => Enum.GetValues<Duty>().Where(duty => node.Has(duty));

    /// <summary>
    /// Returns the effective value of a role tag such as <c>duty.logs</c>: <c>yes</c> or <c>no</c>, even if the tag is not set.
    /// Returns null for any other tag key.
    /// </summary>
    public static string? TagOf(Node node, string key) =>
        Array.IndexOf(Keys, key) switch
        {
            < 0 => null,
            var duty => node.Has((Duty)duty) ? Yes : No,
        };

    /// <summary>Returns the tags that assign these roles to a node. Default values are omitted.</summary>
    public static IEnumerable<KeyValuePair<string, string>> TagsOf(IReadOnlyCollection<Duty> duties) =>
        Enum.GetValues<Duty>()
            .Where(duty => duties.Contains(duty) != Defaults.Contains(duty))
            .Select(duty => KeyValuePair.Create(Keys[(int)duty], duties.Contains(duty) ? Yes : No));

    /// <summary>Returns an error message if a <c>duty.*</c> tag is invalid, otherwise null.</summary>
    public static string? Validate(IEnumerable<KeyValuePair<string, string>> tags)
    {
        foreach (var (key, value) in tags.Where(tag => tag.Key.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            if (!Keys.Contains(key))
            {
                return $"'{Clip.To(key, Names.MaxName)}' is not a valid duty; use one of {string.Join(", ", Keys)}.{SpellingSuggestion.Hint(key, Keys)}";
            }

            if (value is not (Yes or No))
            {
                return $"{key} must be {Yes} or {No}, not '{Clip.To(value, Names.MaxName)}'.";
            }
        }

        return null;
    }

    private static bool? ReadTag(TagSet tags, Duty duty) =>
        tags.Items.GetValueOrDefault(Keys[(int)duty]) switch
        {
            Yes => true,
            No => false,
            _ => null,
        };
}

/// <summary>A role that a node performs in the cluster. A node may have several roles; see <see cref="Duties"/>.</summary>
public enum Duty
{
    /// <summary>The node may hold the Raft log and vote.</summary>
    Manager,

    /// <summary>Instances may be placed on the node.</summary>
    Worker,

    /// <summary>The node runs proxies. pryvd itself ignores this role, but component files can require it.</summary>
    Router,

    /// <summary>The node collects the logs of its datacenter.</summary>
    Logs,
}
