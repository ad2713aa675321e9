using System.Globalization;
using Clip = Pryvd.Model.Clip;

namespace Pryvd.Cli.Printing;

/// <summary>Shortens long values, such as whole files, to the part that is relevant for display.</summary>
internal static class LongValues
{
    private const int MostShown = 300;

    /// <summary>Number of characters shown on each side of a difference.</summary>
    private const int Around = 40;

    public static string Short(string text) => text.Length <= MostShown ? text
        : string.Create(CultureInfo.InvariantCulture, $"{Clip.To(text, MostShown)}… ({text.Length} characters)");

    /// <summary>Formats a change. For long values, only the differing part is shown.</summary>
    public static string Change(string old, string now)
    {
        if (Math.Max(old.Length, now.Length) <= MostShown)
        {
            return $"{old} -> {now}";
        }

        var shorter = Math.Min(old.Length, now.Length);
        var begin = old.AsSpan().CommonPrefixLength(now);
        var end = 0;
        while (end < shorter - begin && old[^(end + 1)] == now[^(end + 1)])
        {
            end++;
        }

        return $"{Part(old, begin, end)} -> {Part(now, begin, end)}";
    }

    private static string Part(string text, int begin, int end)
    {
        var (from, to) = (Math.Max(0, begin - Around), Math.Min(text.Length, text.Length - end + Around));
        return $"{(from > 0 ? "…" : "")}{Short(text[from..to])}{(to < text.Length ? "…" : "")}";
    }
}
