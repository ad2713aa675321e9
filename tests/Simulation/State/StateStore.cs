using Pryv.Consensus;
using Pryv.Consensus.Core;

namespace Simulation;

/// <summary>
/// Stores the state machine with the durability of SQLite in WAL mode without flushes. A killed process loses nothing; a power
/// cut leaves the last checkpoint plus a prefix of the entries applied since.
/// </summary>
public sealed class StateStore(KeyValueState initial)
{
    private readonly List<Entry> _sinceCheckpoint = [];
    private KeyValueState _checkpoint = initial.Clone();

    public KeyValueState Current { get; private set; } = initial;

    public object? Apply(Entry entry)
    {
        _sinceCheckpoint.Add(entry);
        return Current.Apply(entry);
    }

    public void Checkpoint()
    {
        _checkpoint = Current.Clone();
        _sinceCheckpoint.Clear();
    }

    /// <summary>Replaces the state durably.</summary>
    public void Replace(KeyValueState state)
    {
        Current = state;
        Checkpoint();
    }

    public void PowerCut(SeededRandom random)
    {
        Current = _checkpoint.Clone();
        var survivors = _sinceCheckpoint.GetRange(0, random.Next(_sinceCheckpoint.Count + 1));
        _sinceCheckpoint.Clear();
        foreach (var entry in survivors)
        {
            Apply(entry);
        }
    }
}
