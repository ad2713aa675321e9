namespace Pryvd.Specs;

/// <summary>Computes a line-by-line diff of two texts, with a few lines of context.</summary>
internal static class LineDiff
{
    private const int ContextLines = 2;
    private const int MaxLines = 200;

    /// <summary>
    /// Maximum number of line comparisons, which is the old line count times the new line count. Above this limit, all lines
    /// between the common prefix and the common suffix are shown as changed.
    /// </summary>
    private const int MaxComparisons = 4_000_000;

    /// <param name="old">The old text, or empty for none.</param>
    /// <param name="now">The new text, or empty for none.</param>
    /// <returns>Lines that begin with "- ", "+ " or two spaces.</returns>
    public static IEnumerable<string> Compute(string old, string now)
    {
        var lines = WithContext([.. Compared(LinesOf(old), LinesOf(now))]).ToList();
        return lines.Count <= MaxLines ? lines : lines.Take(MaxLines).Append($"… and {lines.Count - MaxLines} more lines");
    }

    private static string[] LinesOf(string text)
    {
        if (text.Length == 0)
        {
            return [];
        }

        var lines = text.Split('\n');
        return text.EndsWith('\n') ? lines[..^1] : [.. lines[..^1], $"{lines[^1]} (no newline at end of file)"];
    }

    private static IEnumerable<(char Sign, string Text)> Compared(string[] old, string[] now)
    {
        var first = old.Zip(now).TakeWhile(pair => pair.First == pair.Second).Count();
        var last = old.Skip(first).Reverse().Zip(now.Skip(first).Reverse()).TakeWhile(pair => pair.First == pair.Second).Count();
        return old.Take(first)
            .Select(line => (' ', line))
            .Concat(Changed(old[first..^last], now[first..^last]))
            .Concat(old.TakeLast(last).Select(line => (' ', line)));
    }

    /// <summary>Diffs the lines by their longest common subsequence.</summary>
    private static IEnumerable<(char Sign, string Text)> Changed(string[] old, string[] now)
    {
        var common = (long)old.Length * now.Length <= MaxComparisons ? Common(old, now) : null;
        var (i, j) = (0, 0);
        while (i < old.Length || j < now.Length)
        {
            if (common is not null && i < old.Length && j < now.Length && old[i] == now[j])
            {
                yield return (' ', old[i++]);
                j++;
            }
            else if (i < old.Length && (j == now.Length || common is null || common[i + 1, j] >= common[i, j + 1]))
            {
                yield return ('-', old[i++]);
            }
            else
            {
                yield return ('+', now[j++]);
            }
        }
    }

    /// <summary>Returns a table with the length of the longest common subsequence for each pair of suffixes.</summary>
    private static int[,] Common(string[] old, string[] now)
    {
        var common = new int[old.Length + 1, now.Length + 1];
        for (var i = old.Length - 1; i >= 0; i--)
        {
            for (var j = now.Length - 1; j >= 0; j--)
            {
                common[i, j] = old[i] == now[j] ? common[i + 1, j + 1] + 1 : Math.Max(common[i + 1, j], common[i, j + 1]);
            }
        }

        return common;
    }

    private static IEnumerable<string> WithContext(List<(char Sign, string Text)> lines)
    {
        var skipped = 0;
        for (var i = 0; i < lines.Count; i++)
        {
            if (
                lines
                    .Skip(Math.Max(0, i - ContextLines))
                    .Take(Math.Min(i, ContextLines) + 1 + ContextLines)
                    .All(line => line.Sign == ' ')
            )
            {
                skipped++;
                continue;
            }

            if (skipped > 0)
            {
                yield return "…";
                skipped = 0;
            }

            yield return $"{lines[i].Sign} {lines[i].Text}";
        }
    }
}
