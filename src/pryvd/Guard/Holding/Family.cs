using Pryvd.Guard.Native;

namespace Pryvd.Guard.Holding;

/// <summary>
/// Finds all processes of an instance: by marker, by parent, by session and, for a unit, by control group. No single criterion
/// finds all of them: PostgreSQL overwrites its environment and gives each process its own session, and a daemonized program has
/// a different parent.
/// </summary>
/// <param name="runs">The main pid and the marker of each run of the instance.</param>
/// <param name="units">The main pids of the runs that are units, which have their own control group.</param>
internal sealed class Family(IReadOnlyDictionary<int, string> runs, IReadOnlyList<int> units)
{
    private readonly HashSet<string> _groups = [.. units.Select(ProcessTable.ControlGroupsOf).Where(groups => groups.Length > 0)];
    private readonly HashSet<string> _marks = [.. runs.Values];

    // Cached by pid and start time, because the check is slow when there are many processes.
    private readonly Dictionary<(int Pid, long StartTicks), bool> _seen = [];

    /// <summary>Returns the instance's current processes.</summary>
    public IReadOnlyDictionary<int, ProcessFacts> Find()
    {
        var all = ProcessTable.All().Where(process => process.Pid != Environment.ProcessId).ToDictionary(process => process.Pid, process => process.Facts);
        var family = all.Where(process => runs.ContainsKey(process.Key) || HasSign(process.Key, process.Value)).ToDictionary();
        for (var before = -1; before != family.Count;)
        {
            before = family.Count;
            foreach (var (pid, facts) in all)
            {
                if (family.ContainsKey(facts.Parent) || family.ContainsKey(facts.Session))
                {
                    family[pid] = facts;
                }
            }
        }

        return family;
    }

    private bool HasSign(int pid, ProcessFacts facts)
    {
        if (!_seen.TryGetValue((pid, facts.StartTicks), out var hasSign))
        {
            _seen[(pid, facts.StartTicks)] = hasSign =
                (ProcessTable.VariableOf(pid, Runs.MarkVariable) is { } mark && _marks.Contains(mark)) || (_groups.Count > 0 && _groups.Contains(ProcessTable.ControlGroupsOf(pid)));
        }

        return hasSign;
    }
}
