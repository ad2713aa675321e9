namespace Pryvd.Snapshots;

/// <summary>A part of a file, from <paramref name="Start"/> up to but excluding <paramref name="End"/>.</summary>
internal readonly record struct ByteRange(long Start, long End);

/// <summary>A part of a file that is stored contiguously.</summary>
/// <param name="Area">The disk address from which <paramref name="Shift"/> counts.</param>
/// <param name="Shift">The offset in the area minus the offset in the file.</param>
internal readonly record struct Extent(long Start, long End, long Area, long Shift);

/// <summary>Compares where two files are stored.</summary>
internal static class Extents
{
    /// <summary>Returns the parts of a region that two files store in different places. Both lists must be sorted.</summary>
    public static List<ByteRange> FindUnshared(IEnumerable<Extent> file, IEnumerable<Extent> reference, ByteRange region)
    {
        var unshared = new List<ByteRange>();
        var position = region.Start;
        using var extents = file.GetEnumerator();
        using var references = reference.GetEnumerator();
        for (var hasMore = extents.MoveNext() && references.MoveNext(); hasMore; )
        {
            var (one, other) = (extents.Current, references.Current);
            var start = Math.Max(position, Math.Max(one.Start, other.Start));
            var end = Math.Min(region.End, Math.Min(one.End, other.End));
            if (start < end && (one.Area, one.Shift) == (other.Area, other.Shift))
            {
                if (position < start)
                {
                    unshared.Add(new ByteRange(position, start));
                }

                position = end;
            }

            hasMore = one.End <= other.End ? extents.MoveNext() : references.MoveNext();
        }

        if (position < region.End)
        {
            unshared.Add(new ByteRange(position, region.End));
        }

        return unshared;
    }
}
