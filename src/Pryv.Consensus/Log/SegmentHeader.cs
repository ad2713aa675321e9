namespace Pryv.Consensus.Log;

/// <summary>
/// The header of a log segment file. It holds everything needed to read the log from here once earlier segments are deleted.
/// </summary>
/// <param name="Sequence">The segment's sequence number within the log. Numbers start at 1 and are never reused.</param>
/// <param name="FirstGroup">Sequence number of the first append that is written to the segment.</param>
/// <param name="Capacity">The file size in bytes. A file with a different size is damaged.</param>
/// <param name="Base">The log position and membership configuration just before the segment's first entry.</param>
/// <param name="HardState">The term, vote and commit index at the time when the segment was created.</param>
internal sealed record SegmentHeader(
    SegmentKind Kind,
    LogIdentity Identity,
    long Sequence,
    long FirstGroup,
    int Capacity,
    LogBase Base,
    HardState HardState
)
{
    /// <summary>Salts the checksums of the segment's records.</summary>
    public uint Salt { get; } = Crc32C.Add(Crc32C.Add(Crc32C.Seed, Identity.Member.Value), (ulong)Sequence);

    /// <summary>The size of the encoded header in bytes, which is also the offset of the first record.</summary>
    public int Size { get; } = SegmentHeaderCodec.SizeFor(Base.Configuration.Length);
}

/// <summary>How a segment file relates to the previous segments of the log.</summary>
internal enum SegmentKind : byte
{
    /// <summary>
    /// The segment continues the log of the previous segment. Where the two overlap, the older entries are discarded.
    /// </summary>
    Continue = 1,

    /// <summary>The segment begins a new log. All earlier segments are obsolete.</summary>
    Start = 2,

    /// <summary>Like <see cref="Continue"/>, but after a forced cluster recovery, which gives the log a higher epoch.</summary>
    Rebase = 3,
}
