using Pryvd.Agent.Core;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>Simulates a machine's handling of replicas: they learn their roles from its local state and assume them.</summary>
internal sealed class SimCopies(ComponentRun run, SimNode node, Action<int, Action> later)
{
    private readonly Dictionary<InstanceId, (Assignment Order, RoleInfo? Role)> _roles = [];

    /// <summary>Handles the agent's request for an instance's configuration.</summary>
    public void Follow(ClusterState state, Assignment assignment)
    {
        _roles[assignment.Instance] = (assignment, RoleInfo.From(state, assignment));
        later(run.Delay(30), () => NotifyAgent(assignment.Instance));
    }

    public void Leave(InstanceId instance) => _roles.Remove(instance);

    /// <summary>Called after a newer state was applied.</summary>
    public void OnStateChanged(ClusterState state)
    {
        foreach (var (assignment, role) in _roles.Values.ToList())
        {
            if (RoleInfo.From(state, assignment) is { } now && !now.IsEquivalentTo(role))
            {
                Follow(state, assignment);
            }
        }
    }

    public void Handle(AgentEffect.Follow follow) =>
        later(run.Delay(300), () =>
            node.ToAgent(new AgentEvent.RoleTaken(follow.Assignment.Instance, null, follow.RoleKey, RandomHookError))
        );

    public void Handle(AgentEffect.ChangeRole change) => later(run.Delay(50), () =>
        {
            node.Guard.ShortenLease(change.Run.Instance, change.Run.Run, change.LeaseEndBootMs);
            if (
                change.Assignment.Role == InstanceRole.Primary
                && node.Guard.Alive.Any(alive => alive.Instance == change.Run.Instance && alive.Run == change.Run.Run)
            )
            {
                node.Guard.Promote(change.Run.Instance, change.Run.Run);
                run.Log($"n{node.Number} promotes {change.Run.Instance}");
            }

            node.ToAgent(new AgentEvent.RoleTaken(change.Run.Instance, change.Run.Run, change.RoleKey, RandomHookError));
        });

    private string? RandomHookError => !run.IsCalm && run.Next(10) == 0 ? "the hook failed" : null;

    /// <summary>Sends the current role, so that an older role never arrives after a newer one.</summary>
    private void NotifyAgent(InstanceId instance)
    {
        if (_roles.TryGetValue(instance, out var entry))
        {
            var (assignment, role) = entry;
            node.ToAgent(
                new AgentEvent.Configured(
                    instance,
                    new Configuration
                    {
                        Generation = assignment.Generation,
                        SpecVersion = assignment.SpecVersion,
                        Role = role,
                        ContentHashes = role is null
                            ? Configuration.NoHashes
                            : Configuration.NoHashes.Add(Configuration.RoleKey, role.Fingerprint),
                    }
                )
            );
        }
    }
}
