using System.Globalization;
using Pryv.V1;
using Clip = Pryvd.Model.Clip;

namespace Pryvd.Cli.Formatting;

/// <summary>One-line text formats that several commands share.</summary>
internal static class Lines
{
    private const int MaxListed = 10;

    /// <summary>Maximum number of characters of a value in a table.</summary>
    private const int MaxValueLength = 200;

    /// <summary>Lists the first few names, followed by a count of the rest.</summary>
    public static string Names(IReadOnlyList<string> names) =>
        string.Join(", ", names.Take(MaxListed)) + (names.Count > MaxListed ? $" and {names.Count - MaxListed} more" : "");

    /// <summary>
    /// Formats a value for a table, truncated so that it does not distort the columns on a screen. Pipes, <c>var get</c> and JSON
    /// output show the full value.
    /// </summary>
    public static string Value(string json, bool isUntruncated) =>
        JsonText.Bare(json) is var text && text.Length > MaxValueLength && !isUntruncated
            ? string.Create(CultureInfo.InvariantCulture, $"{Clip.To(text, MaxValueLength)}… ({text.Length:N0} characters)")
            : text;

    /// <summary>
    /// Formats the account that made a change. Only uid 0 is replaced by a name (root), because other uids map to different names
    /// on different machines.
    /// </summary>
    public static string ActorName(string actor) =>
        actor.StartsWith("0@", StringComparison.Ordinal) ? $"root{actor[1..]}" : actor;

    public static string Tags(IEnumerable<KeyValuePair<string, string>> tags) =>
        string.Join(",", tags.OrderBy(tag => tag.Key, StringComparer.Ordinal).Select(tag => $"{tag.Key}={tag.Value}"));

    public static string Duties(Node node) => node.Duties.Count == 0 ? "none" : string.Join(",", node.Duties);

    /// <summary>
    /// Formats a node's state with its qualifiers, for example <c>ready, cordoned</c> or <c>unreachable, then draining</c>.
    /// </summary>
    public static string State(Node node) =>
        (node.Drained ? "drained" : node.State)
        + (node.ReturnsAs is "" or "ready" ? "" : $", then {node.ReturnsAs}")
        + (node.Cordoned ? ", cordoned" : "");

    /// <summary>
    /// Formats the state of a machine that has not joined the cluster, for example <c>discovered, commissioned</c> or
    /// <c>discovered, missing in hosts</c>.
    /// </summary>
    public static string State(Machine machine) =>
        machine.Source.Length == 0
            ? "commissioned, not joined"
            : "discovered" + (machine.Commissioned ? ", commissioned" : "") + Missing(machine);

    /// <summary>
    /// Returns a "missing in" suffix if the discovery source no longer lists the machine, otherwise an empty string.
    /// </summary>
    public static string Missing(Machine? machine) => machine is { MissingSinceMs: > 0 } ? $", missing in {machine.Source}" : "";

    public static string Event(Event changed, string time, bool isUntruncated) =>
        $"{time}  {changed.Position}  {changed.Kind}  {changed.Subject}  "
        + $"{ChangeText.Describe(changed, isUntruncated)}  by {ActorName(changed.Actor)}"
        + (changed.Cause == "" ? "" : $"  ({changed.Cause})");
}
