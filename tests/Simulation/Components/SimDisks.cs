using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Simulation.Components;

/// <summary>
/// The disk of one machine: homes, each represented by its number of writes, and the copies that jobs are staging.
/// </summary>
internal sealed class SimDisks
{
    public Dictionary<InstanceId, (long Written, long Job)> Homes { get; } = [];

    public Dictionary<(InstanceId Instance, long Job), long> Staged { get; } = [];

    /// <summary>
    /// For each standby: its number of writes, its snapshot time, and the job that is turning it into the home.
    /// </summary>
    public Dictionary<InstanceId, (long Written, long MomentMs, long Job, long Term)> Standbys { get; } = [];

    /// <summary>Each instance's data of the single user that <see cref="SimClient"/> simulates.</summary>
    public Dictionary<InstanceId, SimUser> Users { get; } = [];

    /// <summary>Called when a standby becomes the home.</summary>
    public Action<InstanceId, long>? TakenFromStandby { get; init; }

    /// <summary>Applies the same rule as the agent does when it prepares a home.</summary>
    /// <returns>False if the assignment's data is not on this disk (invariant 11).</returns>
    public bool PrepareHome(Assignment assignment)
    {
        if (Staged.Remove((assignment.Instance, assignment.HomeJob), out var written))
        {
            Homes[assignment.Instance] = (written, assignment.HomeJob);
        }

        if (
            assignment.HomeJob > 0
            && Standbys.TryGetValue(assignment.Instance, out var standby)
            && standby.Job == assignment.HomeJob
        )
        {
            Standbys.Remove(assignment.Instance);
            Homes[assignment.Instance] = (standby.Written, assignment.HomeJob);
            TakenFromStandby?.Invoke(assignment.Instance, standby.Written);
        }

        if (!assignment.HomeMade)
        {
            Homes.TryAdd(assignment.Instance, (0, 0));
        }

        return Homes.TryGetValue(assignment.Instance, out var home)
            && CopyPolicy.MayStartFromHome(assignment, home.Job, assignment.Generation);
    }

    /// <summary>As the agent's <c>CopyRetention</c>: what was given away is no home any more, and what never became one is deleted.</summary>
    public void CleanUp(ClusterState state, NodeId self)
    {
        foreach (
            var instance in Homes
                .Where(home => CopyPolicy.MovedAwayBy(state, self, home.Key, home.Value.Job) is not null)
                .Select(home => home.Key)
                .ToList()
        )
        {
            Homes.Remove(instance);
        }

        foreach (
            var (instance, standby) in Standbys
                .Where(item => item.Value.Job > 0 && CopyPolicy.IsAbandoned(state, self, item.Key, item.Value.Job))
                .ToList()
        )
        {
            Standbys[instance] = standby with { Job = 0 };
        }

        foreach (var copy in Staged.Keys.Where(copy => CopyPolicy.IsAbandoned(state, self, copy.Instance, copy.Job)).ToList())
        {
            Staged.Remove(copy);
        }
    }
}
