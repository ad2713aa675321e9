namespace Pryv.Consensus.Log;

/// <summary>The disk space settings of a log.</summary>
/// <param name="SegmentBytes">
/// The preallocated size of a segment file in bytes. A larger append gets a segment that is big enough for it.
/// </param>
/// <param name="KeepsSpare">
/// Whether to keep a spare segment file, so that the log can continue for a while if other programs fill a shared disk.
/// </param>
public sealed record LogOptions(int SegmentBytes = LogOptions.DefaultSegmentBytes, bool KeepsSpare = false)
{
    public const int DefaultSegmentBytes = 16 * 1024 * 1024;

    public static readonly LogOptions Default = new();
}
