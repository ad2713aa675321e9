namespace Pryvd.Model;

/// <summary>
/// Duties are tags, such as <c>duty.logs=yes</c>: so they come from the node's file or from the cluster, and components can ask for them.
/// A node without such a tag is manager and worker.
/// </summary>
public static class Duties
{
    private const string Prefix = "duty.";
    private const string Yes = "yes";
    private const string No = "no";

    private const string LogsKeptKey = "logs.kept";

    private static readonly string[] Keys = [.. Enum.GetNames<Duty>().Select(name => Prefix + name.ToLowerInvariant())];

    /// <summary>The tag of a node that collects no logs any more and still has lines.</summary>
    public static TagSet LogsKept { get; } = TagSet.From([KeyValuePair.Create(LogsKeptKey, Yes)]);

    public static IReadOnlyList<Duty> Usual { get; } = [Duty.Manager, Duty.Worker];

    public static IReadOnlyList<string> Words { get; } = [.. Keys.Select(key => key[Prefix.Length..])];

    public static string Word(this Duty duty) => Words[(int)duty];

    public static bool Has(this Node node, Duty duty) => Has(node.ReportedTags, node.Tags, duty);

    public static bool KeepsLogs(this Node node) => node.EffectiveTags.Has(LogsKeptKey);

    /// <param name="reported">What the node says of itself.</param>
    /// <param name="given">What the cluster gave to its name, which wins.</param>
    /// <param name="duty">The duty asked for.</param>
    public static bool Has(TagSet reported, TagSet given, Duty duty) => Said(given, duty) ?? Said(reported, duty) ?? Usual.Contains(duty);

    public static IEnumerable<Duty> Of(Node node) => Enum.GetValues<Duty>().Where(duty => node.Has(duty));

    /// <summary>Whether the node has the duty is <c>yes</c> or <c>no</c>, also where no tag says so; null when the key names no duty.</summary>
    public static string? TagOf(Node node, string key) => Array.IndexOf(Keys, key) switch
    {
        < 0 => null,
        var duty => node.Has((Duty)duty) ? Yes : No,
    };

    /// <summary>The tags of a node with these duties; none where they are the usual ones.</summary>
    public static IEnumerable<KeyValuePair<string, string>> TagsOf(IReadOnlyCollection<Duty> duties) => Enum.GetValues<Duty>()
        .Where(duty => duties.Contains(duty) != Usual.Contains(duty))
        .Select(duty => KeyValuePair.Create(Keys[(int)duty], duties.Contains(duty) ? Yes : No));

    /// <summary>What is wrong with tags that look like duties, or null.</summary>
    public static string? Problem(IEnumerable<KeyValuePair<string, string>> tags)
    {
        foreach (var (key, value) in tags.Where(tag => tag.Key.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            if (!Keys.Contains(key))
            {
                return $"'{Clip.To(key, Names.MaxName)}' is no duty; there are {string.Join(", ", Keys)}.{Nearest.Hint(key, Keys)}";
            }

            if (value is not (Yes or No))
            {
                return $"{key} is {Yes} or {No}, not '{Clip.To(value, Names.MaxName)}'.";
            }
        }

        return null;
    }

    private static bool? Said(TagSet tags, Duty duty) => tags.Items.GetValueOrDefault(Keys[(int)duty]) switch
    {
        Yes => true,
        No => false,
        _ => null,
    };
}

/// <summary>What a node is there for. It has any mix of them; <see cref="Duties"/> says which.</summary>
public enum Duty
{
    /// <summary>May hold the log and vote.</summary>
    Manager,

    /// <summary>Gets instances.</summary>
    Worker,

    /// <summary>Runs proxies. It means nothing to pryvd itself: component files ask for it.</summary>
    Router,

    /// <summary>Collects logs of its datacenter.</summary>
    Logs,
}
