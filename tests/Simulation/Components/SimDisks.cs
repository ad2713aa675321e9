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

    public Dictionary<(InstanceId Instance, long Job), long> Arriving { get; } = [];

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
    public bool Make(Assignment order)
    {
        if (Arriving.Remove((order.Instance, order.HomeJob), out var written))
        {
            Homes[order.Instance] = (written, order.HomeJob);
        }

        if (order.HomeJob > 0 && Standbys.TryGetValue(order.Instance, out var standby) && standby.Job == order.HomeJob)
        {
            Standbys.Remove(order.Instance);
            Homes[order.Instance] = (standby.Written, order.HomeJob);
            TakenFromStandby?.Invoke(order.Instance, standby.Written);
        }

        if (!order.HomeMade)
        {
            Homes.TryAdd(order.Instance, (0, 0));
        }

        return Homes.TryGetValue(order.Instance, out var home) && CopyPolicy.MayStartFromHome(order, home.Job, order.Generation);
    }

    /// <summary>As the agent's <c>CopyRetention</c>: what was given away is no home any more, and what never became one is deleted.</summary>
    public void Tidy(ClusterState state, NodeId self)
    {
        foreach (var instance in Homes.Where(home => CopyPolicy.GivenAwayBy(state, self, home.Key, home.Value.Job) is not null).Select(home => home.Key).ToList())
        {
            Homes.Remove(instance);
        }

        foreach (var (instance, standby) in Standbys.Where(item => item.Value.Job > 0 && CopyPolicy.IsAbandoned(state, self, item.Key, item.Value.Job)).ToList())
        {
            Standbys[instance] = standby with { Job = 0 };
        }

        foreach (var copy in Arriving.Keys.Where(copy => CopyPolicy.IsAbandoned(state, self, copy.Instance, copy.Job)).ToList())
        {
            Arriving.Remove(copy);
        }
    }
}
