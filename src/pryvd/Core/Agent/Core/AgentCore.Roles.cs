using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Handles replica roles: following a primary, and promotion to primary.</summary>
public sealed partial class AgentCore
{
    /// <summary>
    /// The practically unlimited lease of a follower replica. A lease can be shortened while a process runs, but not added. A
    /// follower therefore needs one to become primary without a restart.
    /// </summary>
    private const long UnlimitedLeaseMs = 10L * 365 * 24 * 3_600 * 1_000;

    private long? LeaseEndOf(InstanceRuntime runtime, Assignment assignment)
    {
        if (assignment.IsLeased)
        {
            return runtime.Lease!.EndBootMs;
        }

        return assignment.Spec.IsLeased ? _nowMs + UnlimitedLeaseMs : null;
    }

    /// <summary>
    /// Returns the hashes of the configuration and replica role that a new process starts with. If there is no primary, a
    /// follower keeps its previous role and data.
    /// </summary>
    private static ImmutableSortedDictionary<string, string> StartHashesOf(InstanceRuntime runtime)
    {
        var hashes = runtime.Configuration!.ContentHashes;
        return
            hashes.GetValueOrDefault(Configuration.RoleKey) == ""
            && runtime.NotifiedHashes.TryGetValue(Configuration.RoleKey, out var known)
            ? hashes.SetItem(Configuration.RoleKey, known)
            : hashes;
    }

    private void Follow(InstanceRuntime runtime)
    {
        var roleKey = runtime.Configuration!.Role!.Fingerprint;
        _instances[runtime.Instance] = runtime with { PendingRole = roleKey };
        _effects.Add(new AgentEffect.Follow(runtime.Assignment!, roleKey));
    }

    private void ChangeRole(InstanceRuntime runtime)
    {
        var (roleKey, end) = (runtime.Configuration!.Role!.Fingerprint, LeaseEndOf(runtime, runtime.Assignment!)!.Value);

        // Record the new lease, so that it is renewed like any other from now on.
        _instances[runtime.Instance] = runtime.WithAlive(runtime.Current! with { LeaseEndBootMs = end }) with
        {
            PendingRole = roleKey,
        };
        _effects.Add(new AgentEffect.ChangeRole(runtime.Current!, runtime.Assignment!, roleKey, end));
    }

    private void OnRoleTaken(AgentEvent.RoleTaken taken)
    {
        var runtime = RuntimeOf(taken.Instance);
        _instances[taken.Instance] = runtime = runtime with
        {
            PendingRole = runtime.PendingRole == taken.RoleKey ? null : runtime.PendingRole,
        };
        if (taken.Error is { } error)
        {
            Log(true, $"{taken.Instance}: {error}");
        }

        if (taken.Run is not { } run)
        {
            _instances[taken.Instance] = taken.Error is null
                ? runtime with
                {
                    SyncedRole = taken.RoleKey,
                    StartFailure = null,
                }
                : runtime with
                {
                    StartFailure = NextFailure(runtime, taken.Error),
                };
        }
        else if (runtime.Current?.Run == run)
        {
            // Restarts the health checks after a role change, because the replica's role is passed to them in their environment.
            _instances[taken.Instance] = runtime = taken.Error is null
                ? StopChecks(runtime)
                : runtime with
                {
                    RoleChangeFailedRun = run,
                };
            SetNotifiedHashes(
                taken.Instance,
                taken.Error is null
                    ? runtime.NotifiedHashes.SetItem(Configuration.RoleKey, taken.RoleKey)
                    : runtime.NotifiedHashes
            );
        }
    }

    private FailedAttempt NextFailure(InstanceRuntime runtime, string reason)
    {
        var failures = (runtime.StartFailure?.Failures ?? 0) + 1;
        return new FailedAttempt(
            Clip(reason),
            failures,
            _nowMs
                + Backoff.Delay(
                    failures,
                    runtime.Assignment?.Spec.Restart.FirstDelayMs ?? 1_000,
                    runtime.Assignment?.Spec.Restart.LastDelayMs ?? 30_000
                )
        );
    }

    private void OnPositionRead(AgentEvent.PositionRead read)
    {
        if (_instances.TryGetValue(read.Instance, out var runtime))
        {
            _instances[read.Instance] = runtime with { Position = read.Position };
            _reporting = _reporting with { IsUrgent = _reporting.IsUrgent || read.IsAwaited };
        }
    }
}
