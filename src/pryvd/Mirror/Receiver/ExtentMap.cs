namespace Pryvd.Mirror.Receiver;

/// <summary>A range of a file, and the place where its bytes are stored.</summary>
/// <param name="Source">The index of the file that stores the bytes, or <see cref="Hole"/>.</param>
internal readonly record struct Extent(long Start, long End, int Source = Extent.Hole, long SourceOffset = 0)
{
    public const int Hole = -1;

    public long Length => End - Start;

    public Extent Clip(long start, long end) =>
        new(Math.Max(Start, start), Math.Min(End, end), Source, SourceOffset + Math.Max(0, start - Start));
}

/// <summary>Ranges of a file that do not overlap. A later range replaces the parts of earlier ones that it covers.</summary>
internal sealed class ExtentMap
{
    /// <summary>Overlapping ranges count as equal, so that a search finds one of them.</summary>
    private static readonly Comparer<Extent> ByRange = Comparer<Extent>.Create(
        (left, right) => left.End <= right.Start ? -1 : Convert.ToInt32(right.End <= left.Start)
    );

    private readonly SortedSet<Extent> _extents = new(ByRange);

    public IReadOnlyCollection<Extent> All => _extents;

    public void Put(Extent extent)
    {
        while (extent.Length > 0 && !_extents.Add(extent))
        {
            _extents.TryGetValue(extent, out var covered);
            _extents.Remove(covered);
            Put(covered.Clip(0, extent.Start));
            Put(covered.Clip(extent.End, long.MaxValue));
        }
    }

    public IEnumerable<Extent> Within(long start, long end) =>
        start < end
            ? _extents.GetViewBetween(new(start, start + 1), new(end - 1, end)).Select(extent => extent.Clip(start, end))
            : [];

    /// <summary>Returns the parts of an extent that the map does not cover, in order.</summary>
    public List<Extent> GapsIn(Extent extent)
    {
        var gaps = new List<Extent>();
        Search(extent);
        return gaps;

        void Search(Extent part)
        {
            if (part.Length <= 0)
            {
                return;
            }

            if (!_extents.TryGetValue(part, out var covered))
            {
                gaps.Add(part);
                return;
            }

            Search(part.Clip(0, covered.Start));
            Search(part.Clip(covered.End, long.MaxValue));
        }
    }
}
