using System.Globalization;

namespace Pryvd.Operations;

/// <summary>What a standby had when it was promoted. Its node reports this as the result of the failover's work.</summary>
/// <param name="TimeMs">The standby has every write before this cluster time.</param>
/// <param name="Stream">The sender whose flushed writes the standby has, or 0 if it is not a mirror.</param>
internal sealed record Promotion(long TimeMs, long Stream = 0)
{
    /// <summary>A field that is missing or invalid counts as 0, which claims nothing.</summary>
    public static Promotion Parse(string text)
    {
        var fields = text.Split(' ');
        return new Promotion(Number(fields[0]), fields is [_, var stream] ? Number(stream) : 0);
    }

    public string Format() => Stream == 0 ? Text(TimeMs) : $"{Text(TimeMs)} {Text(Stream)}";

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static long Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;
}
