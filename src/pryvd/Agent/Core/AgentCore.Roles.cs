using System.Collections.Immutable;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Handles replica roles: following a primary, and promotion to primary.</summary>
public sealed partial class AgentCore
{
    /// <summary>
    /// A follower gets a practically unlimited lease, because the guard can shorten a lease but cannot add one to a run. This
    /// lets a follower become the primary without a restart.
    /// </summary>
    private const long EndlessMs = 10L * 365 * 24 * 3_600 * 1_000;

    private long? LeaseEndOf(InstanceFacts facts, Assignment order)
    {
        if (order.IsLeased)
        {
            return facts.Lease!.EndBootMs;
        }

        return order.Spec.IsLeased ? _nowMs + EndlessMs : null;
    }

    /// <summary>
    /// Returns the configuration hashes that a new run starts with. If there is no primary, a follower keeps its previous role
    /// and data.
    /// </summary>
    private static ImmutableSortedDictionary<string, string> MarksOf(InstanceFacts facts)
    {
        var marks = facts.Configuration!.Marks;
        return marks.GetValueOrDefault(Configuration.OfRole) == "" && facts.Known.TryGetValue(Configuration.OfRole, out var known) ? marks.SetItem(Configuration.OfRole, known) : marks;
    }

    private void Follow(InstanceFacts facts)
    {
        var mark = facts.Configuration!.Role!.Mark;
        _instances[facts.Instance] = facts with { Taking = mark };
        _effects.Add(new AgentEffect.Follow(facts.Order!, mark));
    }

    private void ChangeRole(InstanceFacts facts)
    {
        var (mark, end) = (facts.Configuration!.Role!.Mark, LeaseEndOf(facts, facts.Order!)!.Value);

        // From now on the lease is renewed like any other.
        _instances[facts.Instance] = facts.WithAlive(facts.Current! with { LeaseEndBootMs = end }) with { Taking = mark };
        _effects.Add(new AgentEffect.ChangeRole(facts.Current!, facts.Order!, mark, end));
    }

    private void OnRoleTaken(AgentEvent.RoleTaken taken)
    {
        var facts = Facts(taken.Instance);
        _instances[taken.Instance] = facts = facts with { Taking = facts.Taking == taken.Mark ? null : facts.Taking };
        if (taken.Problem is { } problem)
        {
            Say(true, $"{taken.Instance}: {problem}");
        }

        if (taken.Run is not { } run)
        {
            _instances[taken.Instance] = taken.Problem is null
                ? facts with { Followed = taken.Mark, Trouble = null }
                : facts with { Trouble = Later(facts, taken.Problem) };
        }
        else if (facts.Current?.Run == run)
        {
            // The checks are restarted, because their environment includes the role.
            _instances[taken.Instance] = facts = taken.Problem is null ? Unwatched(facts) : facts with { Unfit = run };
            Know(taken.Instance, taken.Problem is null ? facts.Known.SetItem(Configuration.OfRole, taken.Mark) : facts.Known);
        }
    }

    private StartTrouble Later(InstanceFacts facts, string reason)
    {
        var failures = (facts.Trouble?.Failures ?? 0) + 1;
        return new StartTrouble(Clip(reason), failures, _nowMs + Backoff.Delay(failures, facts.Order?.Spec.Restart.FirstDelayMs ?? 1_000, facts.Order?.Spec.Restart.LastDelayMs ?? 30_000));
    }

    private void OnPositionRead(AgentEvent.PositionRead read)
    {
        if (_instances.TryGetValue(read.Instance, out var facts))
        {
            _instances[read.Instance] = facts with { Position = read.Position };
            _reporting = _reporting with { IsUrgent = _reporting.IsUrgent || read.IsAwaited };
        }
    }
}
