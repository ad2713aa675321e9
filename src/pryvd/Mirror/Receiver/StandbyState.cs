using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>A place in the journal at the start of a segment.</summary>
/// <param name="TimeMs">Every change that was made before this time precedes the position.</param>
internal readonly record struct Checkpoint(long Segment, long Position, long TimeMs);

/// <summary>The stored state of a standby.</summary>
/// <param name="Applied">The tree has all changes before this place, and the journal has the rest.</param>
/// <param name="Stream">The stream that the positions refer to. 0 if the next sender must compare all files.</param>
/// <param name="CompleteFrom">The tree is a state of the source from this position on. Before it, a catch-up is half applied.</param>
/// <param name="IsCatchingUp">Whether the journal has an unfinished catch-up, which must not touch a complete tree.</param>
/// <param name="StandbyId">The daemon's name for the source of the last catch-up that finished. Empty if the tree may differ.</param>
internal sealed record StandbyState(Checkpoint Applied, long Stream, long CompleteFrom, bool IsCatchingUp, string StandbyId)
{
    public const long Never = long.MaxValue;

    public static readonly StandbyState Empty = new(new Checkpoint(1, 0, 0), Stream: 0, Never, IsCatchingUp: false, "");

    public bool IsComplete => CompleteFrom != Never;

    /// <inheritdoc cref="Control.StandbyStatus.SetAsideStream"/>
    public long SetAsideStream { get; init; }

    public static StandbyState Decode(ref ByteReader reader) =>
        new(reader.Read<Checkpoint>(), reader.Read<long>(), reader.Read<long>(), reader.Read<bool>(), reader.ReadText())
        {
            SetAsideStream = reader.Rest.IsEmpty ? 0 : reader.Read<long>(),
        };

    /// <summary>Returns the state after the standby has lost a change.</summary>
    public StandbyState WithoutStream() => this with { Stream = 0, SetAsideStream = 0 };

    public ByteWriter Encode()
    {
        var writer = new ByteWriter().Write(Applied).Write(Stream).Write(CompleteFrom).Write(IsCatchingUp).WriteText(StandbyId);
        return SetAsideStream == 0 ? writer : writer.Write(SetAsideStream);
    }
}
