using Pryvd.Guard.Native;

namespace Pryvd.Guard.Pausing;

/// <summary>
/// Finds all processes of an instance. A process is matched by an identifying environment variable, by its parent, by its Unix
/// session or, for a systemd unit, by its control group. No single criterion is enough. PostgreSQL overwrites its environment and
/// starts a session per process, and a daemonized program has a different parent.
/// </summary>
/// <param name="runs">
/// For each program of the instance, its main pid and the environment variable that identifies its processes.
/// </param>
/// <param name="units">The main pids of the programs that run as systemd units.</param>
internal sealed class InstanceProcesses(IReadOnlyDictionary<int, string> runs, IReadOnlyList<int> units)
{
    private readonly HashSet<string> _groups = [.. units.Select(ProcessTable.ControlGroupsOf).Where(groups => groups.Length > 0)];
    private readonly HashSet<string> _markers = [.. runs.Values];

    // Whether each process belongs to the instance, cached by pid and start time. The check is slow when there are many
    // processes.
    private readonly Dictionary<(int Pid, long StartTicks), bool> _membershipCache = [];

    /// <summary>Returns the instance's current processes.</summary>
    public IReadOnlyDictionary<int, ProcessStat> Find()
    {
        var all = ProcessTable
            .All()
            .Where(process => process.Pid != Environment.ProcessId)
            .ToDictionary(process => process.Pid, process => process.Stat);
        var family = all.Where(process => runs.ContainsKey(process.Key) || HasMarkerOrCgroup(process.Key, process.Value))
            .ToDictionary();
        for (var before = -1; before != family.Count; )
        {
            before = family.Count;
            foreach (var (pid, stat) in all)
            {
                if (family.ContainsKey(stat.Parent) || family.ContainsKey(stat.Session))
                {
                    family[pid] = stat;
                }
            }
        }

        return family;
    }

    private bool HasMarkerOrCgroup(int pid, ProcessStat stat)
    {
        if (!_membershipCache.TryGetValue((pid, stat.StartTicks), out var isMember))
        {
            _membershipCache[(pid, stat.StartTicks)] = isMember =
                (ProcessTable.VariableOf(pid, Runs.MarkerVariable) is { } marker && _markers.Contains(marker))
                || (_groups.Count > 0 && _groups.Contains(ProcessTable.ControlGroupsOf(pid)));
        }

        return isMember;
    }
}
