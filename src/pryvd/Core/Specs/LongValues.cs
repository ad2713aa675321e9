using System.Globalization;
using Pryvd.Model;

namespace Pryvd.Specs;

/// <summary>Shortens long values, such as the content of whole files, to the section that is relevant for display.</summary>
internal static class LongValues
{
    private const int MaxLength = 300;

    /// <summary>Number of characters shown on each side of a difference.</summary>
    private const int ContextLength = 40;

    public static string Truncate(string text) =>
        text.Length <= MaxLength
            ? text
            : string.Create(CultureInfo.InvariantCulture, $"{Clip.To(text, MaxLength)}… ({text.Length} characters)");

    /// <summary>Formats a change. For long values, only the differing part is shown.</summary>
    public static string Change(string old, string now)
    {
        if (Math.Max(old.Length, now.Length) <= MaxLength)
        {
            return $"{old} -> {now}";
        }

        var shorter = Math.Min(old.Length, now.Length);
        var start = old.AsSpan().CommonPrefixLength(now);
        var end = 0;
        while (end < shorter - start && old[^(end + 1)] == now[^(end + 1)])
        {
            end++;
        }

        return $"{Part(old, start, end)} -> {Part(now, start, end)}";
    }

    private static string Part(string text, int start, int end)
    {
        var (from, to) = (Math.Max(0, start - ContextLength), Math.Min(text.Length, text.Length - end + ContextLength));
        return $"{(from > 0 ? "…" : "")}{Truncate(text[from..to])}{(to < text.Length ? "…" : "")}";
    }
}
