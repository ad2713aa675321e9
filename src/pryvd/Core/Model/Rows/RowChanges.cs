using System.Text;

namespace Pryvd.Model.Rows;

/// <summary>The table rows that one command changes, in the serialized form that is written to disk and hashed.</summary>
public sealed class RowChanges
{
    private readonly List<RowChange> _changes = [];

    /// <summary>A reusable JSON writer for row values. Reuse is safe because the Put method copies the written bytes.</summary>
    public CanonicalJson Scratch { get; } = new();

    public int Count => _changes.Count;

    public RowChange this[int number] => _changes[number];

    public void Put(Table table, ReadOnlySpan<char> key, ReadOnlySpan<byte> value, bool isNew, Event? storedEvent = null)
    {
        var bytes = new byte[Encoding.UTF8.GetByteCount(key)];
        Encoding.UTF8.GetBytes(key, bytes);
        _changes.Add(new RowChange(table, bytes, value.ToArray(), isNew, storedEvent));
    }

    public void Delete(Table table, ReadOnlySpan<char> key) => Put(table, key, default, isNew: false);

    public void Clear() => _changes.Clear();
}

/// <summary>One row to write or delete.</summary>
/// <param name="Key">The key in UTF-8.</param>
/// <param name="Value">Canonical JSON, or empty to delete the row.</param>
/// <param name="IsNew">True if no row has this key, so the store need not look up an old value.</param>
/// <param name="StoredEvent">For a row of the 'events' table, the event that the row contains.</param>
public readonly record struct RowChange(Table Table, byte[] Key, byte[] Value, bool IsNew, Event? StoredEvent = null)
{
    public bool IsDeleted => Value.Length == 0;
}
