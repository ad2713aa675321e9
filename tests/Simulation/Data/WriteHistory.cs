namespace Simulation.Data;

/// <summary>
/// All writes of one instance as a tree: the parent of a write is the data that the program had before it. A copy of the data
/// is therefore one number, and it contains exactly the ancestors of that write. Number 0 is the empty data.
/// </summary>
internal sealed class WriteHistory
{
    private readonly List<Write> _writes = [new(Parent: 0, Format: 0, TimeMs: 0, IsAcknowledged: false)];

    public Write this[int number] => _writes[number];

    public int Add(Write write)
    {
        _writes.Add(write);
        return _writes.Count - 1;
    }

    public void Acknowledge(int write) => _writes[write] = _writes[write] with { IsAcknowledged = true };

    public bool Contains(int copy, int write)
    {
        while (copy > write)
        {
            copy = _writes[copy].Parent;
        }

        return copy == write;
    }

    /// <summary>The writes that <paramref name="copy"/> has and <paramref name="other"/> lacks, newest first.</summary>
    public IEnumerable<Write> Missing(int copy, int other)
    {
        while (copy != other)
        {
            if (copy > other)
            {
                yield return _writes[copy];
                copy = _writes[copy].Parent;
            }
            else
            {
                other = _writes[other].Parent;
            }
        }
    }
}

/// <param name="Format">The data format of the program that wrote it. Each update brings a higher one.</param>
/// <param name="TimeMs">Simulated time, without skipped days.</param>
/// <param name="IsAcknowledged">False for the migration that a version runs when it starts.</param>
internal readonly record struct Write(int Parent, int Format, long TimeMs, bool IsAcknowledged);
