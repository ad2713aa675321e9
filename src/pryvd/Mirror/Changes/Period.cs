using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Changes;

/// <summary>The changes that one sender began during some time.</summary>
internal sealed class Period(long stream, ChangeSet changes)
{
    public long Stream => stream;

    public ChangeSet Changes => changes;

    /// <summary>No change of this period begins later than this time of the file system.</summary>
    public required long Deadline { get; set; }

    /// <summary>The number of records in the stream's log up to the last one of this period.</summary>
    public long Intents { get; set; }

    /// <summary>A position after all changes of this period. Null until they have ended, and the disk was flushed.</summary>
    public long? End { get; set; }

    /// <summary>The number of changes that are under way. It is not stored.</summary>
    public int Running { get; set; }

    public bool IsUsed { get; set; }

    public static Period Decode(ref ByteReader reader) =>
        new(reader.Read<long>(), ChangeSet.Decode(ref reader))
        {
            Deadline = reader.Read<long>(),
            Intents = reader.Read<long>(),
            End = reader.Read<long>() is >= 0 and var end ? end : null,
        };

    public void Encode(ByteWriter writer) => Changes.Encode(writer.Write(Stream)).Write(Deadline).Write(Intents).Write(End ?? -1);
}
