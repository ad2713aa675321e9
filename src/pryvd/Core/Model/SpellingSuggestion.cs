namespace Pryvd.Model;

/// <summary>Finds the known word with the smallest edit distance, for "Did you mean" hints.</summary>
internal static class SpellingSuggestion
{
    private const int MaxEditDistance = 3;

    /// <summary>
    /// Returns a "Did you mean" question to append to a message, or an empty string if no known word is close enough.
    /// </summary>
    public static string Hint(string word, IEnumerable<string> known) =>
        FindClosest(word, known) is { } near ? $" Did you mean '{near}'?" : "";

    /// <summary>Returns the known word that is most similar to the given one, or null if none is close enough.</summary>
    public static string? FindClosest(string word, IEnumerable<string> known)
    {
        var best = known
            .Select(candidate => (candidate, edits: EditDistance(word, candidate)))
            .DefaultIfEmpty()
            .MinBy(pair => pair.edits);
        return best.candidate is not null && best.edits <= Math.Min(MaxEditDistance, (word.Length + 1) / 3)
            ? best.candidate
            : null;
    }

    // Levenshtein distance, with a swap of two adjacent characters counted as one edit.
    internal static int EditDistance(string from, string to)
    {
        var edits = new int[from.Length + 1, to.Length + 1];
        for (var i = 0; i <= from.Length; i++)
        {
            for (var j = 0; j <= to.Length; j++)
            {
                edits[i, j] =
                    i == 0 || j == 0
                        ? i + j
                        : Math.Min(
                            edits[i - 1, j - 1] + (from[i - 1] == to[j - 1] ? 0 : 1),
                            1 + Math.Min(edits[i - 1, j], edits[i, j - 1])
                        );
                if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1])
                {
                    edits[i, j] = Math.Min(edits[i, j], edits[i - 2, j - 2] + 1);
                }
            }
        }

        return edits[from.Length, to.Length];
    }
}
