using Pryv.Consensus;

namespace Simulation;

/// <summary>
/// Checks log matching by induction: on every disk, an entry's index and term determine its contents and the term of the
/// preceding entry (Raft, section 5.3).
/// </summary>
public sealed class LogMatchingCheck
{
    private readonly Dictionary<LogPosition, (Term? Before, ulong Contents)> _entries = [];

    public void Check(Machine machine, IReadOnlyList<Entry> entries)
    {
        Term? before = null;
        foreach (var entry in entries)
        {
            Check(machine, entry, before);
            before = entry.Term;
        }
    }

    public static ulong Hash(Entry entry)
    {
        var hash = 14695981039346656037UL ^ (ulong)entry.Kind;
        foreach (var value in entry.Data.Span)
        {
            hash = (hash ^ value) * 1099511628211UL;
        }

        return hash;
    }

    private void Check(Machine machine, Entry entry, Term? before)
    {
        var position = new LogPosition(entry.Index, entry.Term);
        var contents = Hash(entry);
        var (knownBefore, knownContents) = _entries.GetValueOrDefault(position, (before, contents));
        SimulationException.Require(
            knownContents == contents,
            $"log matching: {machine.Name} holds other contents at {Describe.Format(position)}"
        );
        SimulationException.Require(
            knownBefore is null || before is null || knownBefore == before,
            $"log matching: before {Describe.Format(position)} {machine.Name} holds term {before}, others hold {knownBefore}"
        );
        _entries[position] = (knownBefore ?? before, contents);
    }
}
