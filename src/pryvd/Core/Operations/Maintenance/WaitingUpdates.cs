using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Model;

namespace Pryvd.Operations;

/// <summary>A node's own record of its waiting security updates.</summary>
/// <param name="CheckedMs">When the node last tried to download the package lists.</param>
/// <param name="SinceMs">When each package was first seen waiting.</param>
internal sealed record WaitingUpdates(long CheckedMs, ImmutableSortedDictionary<string, long> SinceMs)
{
    public static readonly WaitingUpdates None = new(0, ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal));

    private const long OverdueMs = 14 * 24 * 3_600_000L;

    public static WaitingUpdates Parse(string text)
    {
        var lines = text.Split('\n');
        var packages = lines
            .Skip(1)
            .Select(line => line.Split(' '))
            .Select(words => KeyValuePair.Create(words[0], Number(words[^1])));
        return new WaitingUpdates(Number(lines[0]), None.SinceMs.SetItems(packages));
    }

    public string Format() =>
        string.Join('\n', SinceMs.Select(item => $"{item.Key} {Text(item.Value)}").Prepend(Text(CheckedMs)));

    public WaitingUpdates With(IEnumerable<string> packages, long nowMs) =>
        this with
        {
            SinceMs = None.SinceMs.SetItems(
                packages.Select(name => KeyValuePair.Create(name, Math.Min(SinceMs.GetValueOrDefault(name, nowMs), nowMs)))
            ),
        };

    public NodeWarning? ToWarning() =>
        SinceMs.IsEmpty
            ? null
            : new NodeWarning(NodeWarningKind.SecurityUpdates, Text(SinceMs.Count), SinceMs.Values.Min() + OverdueMs)
            {
                Detail = JobMessages.Names([.. SinceMs.Keys]),
            };

    /// <summary>Returns the warning for what else keeps a machine from being patched, or null if that text is empty.</summary>
    public static NodeWarning? ToWarning(string problems) =>
        problems.Length == 0
            ? null
            : new NodeWarning(NodeWarningKind.SecurityUpdates) { Detail = Clip.AtWord(problems, NodeWarning.MaxDetailLength) };

    private static long Number(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
