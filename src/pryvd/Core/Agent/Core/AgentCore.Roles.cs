using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Handles replica roles: following a primary, and promotion to primary.</summary>
public sealed partial class AgentCore
{
    private long? LeaseEndOf(InstanceRuntime runtime, Assignment assignment)
    {
        if (assignment.IsLeased)
        {
            return runtime.Leases.Granted!.EndBootMs;
        }

        return assignment.Spec.IsLeased ? _nowMs + LeaseUpdates.UnlimitedMs : null;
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
        _instances[runtime.Instance] = runtime with { Role = runtime.Role.ChangeStarted(roleKey) };
        _effects.Add(new AgentEffect.Follow(runtime.Assignment!, roleKey));
    }

    private void ChangeRole(InstanceRuntime runtime)
    {
        var (roleKey, end) = (runtime.Configuration!.Role!.Fingerprint, LeaseEndOf(runtime, runtime.Assignment!)!.Value);

        // Record the new lease, so that it is renewed like any other from now on.
        _instances[runtime.Instance] = runtime.WithAlive(runtime.Current! with { LeaseEndBootMs = end }) with
        {
            Role = runtime.Role.ChangeStarted(roleKey),
        };
        _effects.Add(new AgentEffect.ChangeRole(runtime.Current!, runtime.Assignment!, roleKey, end));
    }

    private void OnRoleTaken(AgentEvent.RoleTaken taken)
    {
        var runtime = RuntimeOf(taken.Instance);
        _instances[taken.Instance] = runtime = runtime with { Role = runtime.Role.ChangeEnded(taken.RoleKey) };
        if (taken.Error is not null)
        {
            Log(true, $"{taken.Instance}: {taken.Error}");
        }

        switch (taken)
        {
            case { Run: null, Error: null }:
                _instances[taken.Instance] = runtime with { Role = runtime.Role.DataCopied(taken.RoleKey), StartFailure = null };
                break;
            case { Run: null, Error: { } error }:
                _instances[taken.Instance] = runtime with { StartFailure = NextFailure(runtime, error) };
                break;
            case { Run: { } run, Error: not null } when runtime.Current?.Run == run:
                Persist(runtime with { Role = runtime.Role.ChangeFailed(run) });
                break;
            case { Run: { } run } when runtime.Current?.Run == run:
                // The health checks restart, because the replica's role is passed to them in their environment.
                Persist(
                    StopChecks(runtime) with
                    {
                        NotifiedHashes = runtime.NotifiedHashes.SetItem(Configuration.RoleKey, taken.RoleKey),
                    }
                );
                break;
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
