using Pryvd.Agent.Core;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>Simulates a machine's handling of replicas: they learn their roles from its local state and assume them.</summary>
internal sealed class SimCopies(ComponentRun run, SimNode node, Action<int, Action> later)
{
    private readonly Dictionary<InstanceId, (Assignment Order, RoleFacts Role)> _told = [];

    /// <summary>Handles the agent's request for an instance's configuration.</summary>
    public void Follow(ClusterState state, Assignment order)
    {
        if (RoleFacts.Of(state, order) is { } role)
        {
            _told[order.Instance] = (order, role);
            later(run.Delay(30), () => Tell(order.Instance));
        }
    }

    public void Leave(InstanceId instance) => _told.Remove(instance);

    /// <summary>Called after a newer state was applied.</summary>
    public void Look(ClusterState state)
    {
        foreach (var (order, role) in _told.Values.ToList())
        {
            if (RoleFacts.Of(state, order) is { } now && !now.SaysAs(role))
            {
                Follow(state, order);
            }
        }
    }

    public void Take(AgentEffect.Follow follow) =>
        later(run.Delay(300), () => node.ToAgent(new AgentEvent.RoleTaken(follow.Assignment.Instance, null, follow.Mark, Problem)));

    public void Take(AgentEffect.ChangeRole change) => later(run.Delay(50), () =>
    {
        node.Guard.ShortenLease(change.Run.Instance, change.Run.Run, change.LeaseEndBootMs);
        if (change.Assignment.Role == InstanceRole.Primary && node.Guard.Alive.Any(alive => alive.Instance == change.Run.Instance && alive.Run == change.Run.Run))
        {
            node.Guard.Promote(change.Run.Instance, change.Run.Run);
            run.Note($"n{node.Number} promotes {change.Run.Instance}");
        }

        node.ToAgent(new AgentEvent.RoleTaken(change.Run.Instance, change.Run.Run, change.Mark, Problem));
    });

    private string? Problem => !run.IsCalm && run.Next(10) == 0 ? "the hook failed" : null;

    /// <summary>Sends the current role, so that an older role never arrives after a newer one.</summary>
    private void Tell(InstanceId instance)
    {
        if (_told.TryGetValue(instance, out var told))
        {
            var (order, role) = told;
            node.ToAgent(new AgentEvent.Configured(instance, new Configuration
            {
                Generation = order.Generation, SpecVersion = order.SpecVersion, Role = role, Marks = Configuration.NoMarks.Add(Configuration.OfRole, role.Mark),
            }));
        }
    }
}
