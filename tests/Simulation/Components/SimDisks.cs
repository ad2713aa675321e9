using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Simulation.Components;

/// <summary>Homes on the disk of one machine, each as the number of writes that it holds; and copies of homes that jobs bring.</summary>
internal sealed class SimDisks
{
    public Dictionary<InstanceId, (long Written, long Job)> Homes { get; } = [];

    public Dictionary<(InstanceId Instance, long Job), long> Arriving { get; } = [];

    /// <summary>Standbys: how many writes each holds, of which moment, and the job that makes it the home.</summary>
    public Dictionary<InstanceId, (long Written, long MomentMs, long Job, long Term)> Standbys { get; } = [];

    /// <summary>What instances have of the one user whom <see cref="SimClient"/> plays.</summary>
    public Dictionary<InstanceId, SimUser> Users { get; } = [];

    /// <summary>A home goes on with what a standby had.</summary>
    public Action<InstanceId, long>? TakenFromStandby { get; init; }

    /// <summary>The rule of the agent's <c>HomeFolders</c>.</summary>
    /// <returns>False when the data of the order is not here (invariant 11).</returns>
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
