using System.Globalization;
using Pryv.Consensus;

namespace Pryvd.Model;

/// <summary>
/// Detects that a node's disk was cloned or restored from an older image. For this, each node reports its number of starts and
/// hours of uptime in a hidden tag.
/// </summary>
public static class DiskCopies
{
    private const string StartsKey = "pryvd.starts";

    /// <summary>Builds the tag with the start count and uptime.</summary>
    /// <param name="member">
    /// The Raft member to which the counts belong. Counting starts again when the node gets a new member id.
    /// </param>
    /// <param name="starts">How many times the daemon has started as this member.</param>
    /// <param name="hours">Hours of uptime since the member was created.</param>
    public static TagSet StartCountTag(MemberId member, long starts, long hours) =>
        TagSet.From([KeyValuePair.Create(StartsKey, string.Create(CultureInfo.InvariantCulture, $"{member}:{starts}:{hours}"))]);

    /// <summary>Returns the start count reported for this member, or 0.</summary>
    public static long StartsOf(Node node, MemberId member) => Number(node, member, 1);

    /// <summary>Returns the hours of uptime that the node reported for this Raft member id, or 0.</summary>
    public static long HoursOf(Node node, MemberId member) => Number(node, member, 2);

    private static long Number(Node node, MemberId member, int index) =>
        node.ReportedTags.Items.GetValueOrDefault(StartsKey)?.Split(':') is { Length: 3 } fields
        && fields[0] == member.ToString()
        && long.TryParse(fields[index], NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            ? count
            : 0;

    /// <summary>
    /// Returns true if the tags differ only in the start count and uptime. These change every hour and are of no interest to
    /// operators.
    /// </summary>
    public static bool DiffersOnlyInCounts(TagSet before, TagSet now) =>
        before.Has(StartsKey) && now.Has(StartsKey) && before.Without([StartsKey]).Equals(now.Without([StartsKey]));

    /// <summary>
    /// If a copy of the node's machine (such as a cloned VM) is running, returns its address. Otherwise returns null.
    /// </summary>
    public static string? CloneAddressOf(Node node) =>
        node.Warnings.FirstOrDefault(warning => warning.Kind == NodeWarningKind.Cloned)?.Subject;

    /// <summary>
    /// If a node's disk was cloned to another machine, explains how to let the clone replace the lost original. Returns null if
    /// no clone is known. The node must not be removed from the cluster, because the clone uses its certificate.
    /// </summary>
    public static string? Advice(Node node) =>
        CloneAddressOf(node) is { } address
            ? $"If the original machine is permanently down, run 'systemctl restart pryvd' on its copy at {address} to "
                + "let the copy take over. Projects then continue with data as old as the copy."
            : null;

    /// <summary>Removes the internal tags, leaving those shown to operators.</summary>
    public static TagSet StripInternalTags(TagSet tags) => tags.Without([StartsKey, HiddenNodes.NeighboursTag]);
}
