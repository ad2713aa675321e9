using Pryv.V1;

namespace Pryvd.LogCollection;

/// <summary>Keeps the newest of many lines in bounded memory, and drops duplicates.</summary>
internal sealed class NewestLines(int maxLines)
{
    private const int MaxBytes = 32 << 20;

    private readonly SortedSet<CollectedLine> _lines = new(Comparer<CollectedLine>.Create(Compare));
    private long _bytes;

    /// <summary>Whether lines were dropped because of the limits.</summary>
    public bool IsTruncated { get; private set; }

    public bool IsFull => IsTruncated || _lines.Count >= maxLines;

    public void Add(CollectedLine line)
    {
        _bytes += _lines.Add(line) ? line.Text.Length : 0;
        while (_lines.Count > maxLines || _bytes > MaxBytes)
        {
            _bytes -= _lines.Min!.Text.Length;
            _lines.Remove(_lines.Min);
            IsTruncated = true;
        }
    }

    /// <summary>
    /// Returns the lines oldest first. Lines with the same source and timestamp keep the order in which they were written.
    /// </summary>
    public IReadOnlyList<CollectedLine> InOrder() => [.. _lines];

    private static int Compare(CollectedLine one, CollectedLine other)
    {
        var result = one.TimeMs.CompareTo(other.TimeMs);
        if (result == 0)
        {
            result = string.CompareOrdinal(one.Node, other.Node);
        }

        if (result == 0)
        {
            result = string.CompareOrdinal(one.Instance, other.Instance);
        }

        if (result == 0)
        {
            result = string.CompareOrdinal(one.Category, other.Category);
        }

        return result != 0 ? result : one.Place.CompareTo(other.Place);
    }
}
