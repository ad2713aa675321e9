using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Wire;

/// <summary>Finds the ranges of a sparse file that have data, so that a catch-up need not compare its holes.</summary>
internal static class DataMap
{
    private const int SectorBytes = 512;

    /// <summary>The map must fit into one message.</summary>
    private const int MaxRanges = Link.MaxMessageBytes / (2 * sizeof(long));

    /// <summary>Returns the offsets of those ranges, or null if too much of the file is data.</summary>
    public static List<long>? Read(Descriptor file)
    {
        var status = file.Stat();
        if (status.Blocks * SectorBytes > status.Size / 2)
        {
            return null;
        }

        var offsets = new List<long>();
        for (var data = file.NextData(0); data != long.MaxValue; data = file.NextData(offsets[^1] + BlockHashes.RangeBytes))
        {
            if (offsets.Count == MaxRanges)
            {
                return null;
            }

            offsets.Add(data & -BlockHashes.RangeBytes);
        }

        return offsets;
    }
}
