using Pryv.Consensus;
using Pryvd.Model;

namespace Pryvd.Store;

/// <summary>
/// An immutable list of the newest events, which may not be on disk yet. Append to each list only once, because the new list
/// shares its array with the old one.
/// </summary>
internal readonly struct EventTail
{
    private const int InitialCapacity = 64;

    private readonly Event[]? _items;
    private readonly int _from;
    private readonly int _to;

    private EventTail(LogIndex onDisk, Event[]? items, int from, int to) =>
        (OnDisk, _items, _from, _to) = (onDisk, items, from, to);

    /// <summary>Events up to this log index have been written to disk and are no longer held in this list.</summary>
    public LogIndex OnDisk { get; }

    /// <summary>The events, oldest first.</summary>
    public ReadOnlySpan<Event> Items => _items.AsSpan(_from, _to - _from);

    public static EventTail None(LogIndex onDisk) => new(onDisk, null, 0, 0);

    public EventTail Add(Event item)
    {
        var target = _items is null || _to == _items.Length ? Grow() : this;
        target._items![target._to] = item;
        return new EventTail(OnDisk, target._items, target._from, target._to + 1);
    }

    /// <summary>Returns a list without the events up to log index <paramref name="index"/>, which are now on disk.</summary>
    public EventTail After(LogIndex index)
    {
        var from = _from;
        while (from < _to && _items![from].Position.Index <= index)
        {
            from++;
        }

        return from == _to ? None(index) : new EventTail(index, _items, from, _to);
    }

    private EventTail Grow()
    {
        var items = new Event[Math.Max(InitialCapacity, Items.Length * 2)];
        Items.CopyTo(items);
        return new EventTail(OnDisk, items, 0, Items.Length);
    }
}
