using System.Globalization;
using Pryv.Consensus;
using Pryvd.Model.Rows;

namespace Pryvd.Model;

/// <summary>
/// The position of an event: the epoch, the log index of its command, and its number within that command, counted from 1. Written
/// as <c>EPOCH:INDEX:NUMBER</c>.
/// </summary>
public readonly record struct EventPosition(Epoch Epoch, LogIndex Index, int Number) : IComparable<EventPosition>
{
    public static readonly EventPosition Zero = new(new Epoch(0), LogIndex.Zero, 0);

    /// <summary>Returns a position after all events of the commands up to <paramref name="index"/>.</summary>
    public static EventPosition EndOf(Epoch epoch, LogIndex index) => new(epoch, index, int.MaxValue);

    public static bool TryParse(ReadOnlySpan<char> text, out EventPosition position)
    {
        position = Zero;
        Span<Range> fields = stackalloc Range[4];
        if (
            text.Split(fields, ':') != 3
            || !TryNumber(text[fields[0]], out var epoch)
            || !TryNumber(text[fields[1]], out var index)
            || !TryNumber(text[fields[2]], out var number)
            || number > int.MaxValue
        )
        {
            return false;
        }

        position = new EventPosition(new Epoch(epoch), new LogIndex(index), (int)number);
        return true;
    }

    /// <summary>Returns the position with zero-padded numbers, so that it sorts correctly as text.</summary>
    public string SortKey() => SortKey(stackalloc char[RowKey.BufferLength]).ToString();

    public ReadOnlySpan<char> SortKey(Span<char> buffer) =>
        RowKey.Write(buffer, $"{Epoch.Value:D10}:{Index.Value:D19}:{Number:D10}");

    public int CompareTo(EventPosition other)
    {
        var epochs = Epoch.CompareTo(other.Epoch);
        var indexes = epochs != 0 ? epochs : Index.CompareTo(other.Index);
        return indexes != 0 ? indexes : Number.CompareTo(other.Number);
    }

    public static bool operator <(EventPosition left, EventPosition right) => left.CompareTo(right) < 0;

    public static bool operator >(EventPosition left, EventPosition right) => left.CompareTo(right) > 0;

    public static bool operator <=(EventPosition left, EventPosition right) => left.CompareTo(right) <= 0;

    public static bool operator >=(EventPosition left, EventPosition right) => left.CompareTo(right) >= 0;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Epoch.Value}:{Index.Value}:{Number}");

    private static bool TryNumber(ReadOnlySpan<char> text, out long value) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value);
}
