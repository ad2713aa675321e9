using System.Globalization;
using Pryv.Consensus;

namespace Pryvd.Model;

/// <summary>
/// What a node says with tags so that copies of its disk are known (M14): how often the member has started or gone on for an hour, and where a copy asked for it. People see neither among its tags.
/// </summary>
public static class DiskCopies
{
    private const string StartsKey = "pryvd.starts";

    /// <param name="member">Whose log it is: a new one has no older copies.</param>
    /// <param name="starts">The last one's number.</param>
    /// <param name="hours">For how many it has gone on since it was made.</param>
    public static TagSet Started(MemberId member, long starts, long hours) =>
        TagSet.From([KeyValuePair.Create(StartsKey, string.Create(CultureInfo.InvariantCulture, $"{member}:{starts}:{hours}"))]);

    /// <summary>The number that was told of this member; 0 for none.</summary>
    public static long StartsOf(Node node, MemberId member) => Number(node, member, 1);

    /// <summary>The same of its hours.</summary>
    public static long HoursOf(Node node, MemberId member) => Number(node, member, 2);

    private static long Number(Node node, MemberId member, int part) =>
        node.ReportedTags.Items.GetValueOrDefault(StartsKey)?.Split(':') is { Length: 3 } parts && parts[0] == member.ToString()
        && long.TryParse(parts[part], NumberStyles.None, CultureInfo.InvariantCulture, out var count) ? count : 0;

    /// <summary>Whether nothing has changed but these numbers. They are told each hour, which is no news to people.</summary>
    public static bool IsOnlyCounted(TagSet before, TagSet now) => before.Has(StartsKey) && now.Has(StartsKey) && before.Without([StartsKey]).Equals(now.Without([StartsKey]));

    /// <summary>Where a copy of the node's machine runs now; null where none does.</summary>
    public static string? Of(Node node) => node.Warnings.FirstOrDefault(warning => warning.Kind == NodeWarningKind.Cloned)?.Subject;

    /// <summary>What people can do when the node's own machine never comes back; null where it has no copy. The copy has the same certificate, so the node must not be taken out.</summary>
    public static string? Advice(Node node) => Of(node) is { } place
        ? $"If that machine is off for good, its copy at {place} takes its place after 'systemctl restart pryvd' there; the data of instances is as old as the copy."
        : null;

    /// <summary>The tags that people have use for.</summary>
    public static TagSet Without(TagSet tags) => tags.Without([StartsKey]);
}
