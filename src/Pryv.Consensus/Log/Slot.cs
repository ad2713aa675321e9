namespace Pryv.Consensus.Log;

/// <summary>The offset of an entry's record in its segment file, and the length of the entry's data in bytes.</summary>
internal readonly record struct Slot(int Offset, int Length)
{
    public int End => Offset + RecordHeader.SizeOf(Length);
}
