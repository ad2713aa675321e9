using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Changes;

/// <summary>A state of the data that two copies may have in common.</summary>
/// <param name="Intents">
/// How many records the sender's change log had flushed when it sent the last change. A log with fewer comes from an
/// older image of its disk.
/// </param>
internal readonly record struct StreamPlace(long Stream, long Position, long Intents)
{
    /// <summary>More than any log has.</summary>
    public const long UnknownIntents = long.MaxValue;

    /// <summary>Reads the last field of a message, which may be absent.</summary>
    public static StreamPlace? Decode(ref ByteReader reader) => reader.Rest.IsEmpty ? null : reader.Read<StreamPlace>();
}
