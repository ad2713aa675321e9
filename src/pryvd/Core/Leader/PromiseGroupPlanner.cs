using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Pryvd.Leader;

/// <summary>Decides when the promise group of a node is opened, ended and removed. See DESIGN.md.</summary>
/// <param name="voters">The current voters, or an empty set while the leader does not know them.</param>
internal sealed class PromiseGroupPlanner(PlanInput input, IReadOnlySet<NodeId> voters, Epoch epoch)
{
    private const int MaxChangesOfOneKind = Limits.DecisionsInCommand / 3;

    private readonly int _majority = (voters.Count / 2) + 1;
    private readonly int _ttlMs = (int)input.Timing.PromiseTtl.TotalMilliseconds;

    /// <summary>The voters whose guards can give promises.</summary>
    private readonly ImmutableArray<NodeId> _promisers =
    [
        .. voters
            .Where(voter => input.View.Find(voter)?.Promiser is { Port: > 0 })
            .OrderBy(voter => voter.Value, StringComparer.Ordinal),
    ];

    /// <summary>Returns the guards that a holder may ask, each with its key for that holder.</summary>
    public static PromiserList ListPromisers(PromiseGroup group, ClusterView view)
    {
        var list = new PromiserList
        {
            Group = group.Index,
            Needed = group.Needed,
            TtlMs = group.TtlMs,
        };
        foreach (var node in group.Promisers)
        {
            if (view.Find(node)?.Promiser is { Port: > 0 } guard)
            {
                var key = ByteString.CopyFrom(PromiseDatagram.KeyOf(guard.Secret, group.Holder.Value));
                list.Promisers.Add(
                    new Promiser
                    {
                        Node = node.Value,
                        Host = guard.Host,
                        Port = guard.Port,
                        Key = key,
                    }
                );
            }
        }

        return list;
    }

    /// <summary>Returns the changes that are due, or null if there are none.</summary>
    public ChangePromiseGroups? Plan()
    {
        var groups = input.Running.PromiseGroups.Values.OrderBy(group => group.Holder.Value, StringComparer.Ordinal).ToList();
        var command = new ChangePromiseGroups();
        foreach (var group in groups.Where(group => group.IsOpen && MustEnd(group)).Take(MaxChangesOfOneKind))
        {
            command.Ended[group.Holder.Value] = group.Index;
        }

        foreach (var group in groups.Where(group => FindLastExpiry(group) <= input.Now).Take(MaxChangesOfOneKind))
        {
            command.Removed[group.Holder.Value] = group.Index;
        }

        if (_promisers.Length >= _majority)
        {
            command.Opened.Add(input.State.Nodes.Active.Where(MayOpen).Take(MaxChangesOfOneKind).Select(CreateRecord));
        }

        return command.Opened.Count + command.Ended.Count + command.Removed.Count > 0 ? command : null;
    }

    /// <summary>
    /// Returns the time from which too few of the group's promises are valid to extend a lease. Null until enough promisers have
    /// confirmed that they refuse the holder.
    /// </summary>
    public TimeSpan? FindLastExpiry(PromiseGroup group)
    {
        if (group.Epoch != epoch.Value)
        {
            return TimeSpan.MinValue;
        }

        var expiries = group.Promisers.Select(node => FindExpiry(group, node)).Where(expiry => expiry is not null);
        return group.IsOpen ? null : expiries.Order().Skip(group.BlockingCount - 1).FirstOrDefault();
    }

    private static long IdOf(PromiserReport guard) => BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(guard.Secret.Span));

    private TimeSpan? FindExpiry(PromiseGroup group, NodeId promiser)
    {
        if (input.State.Nodes.Find(promiser) is null or { IsRemoved: true })
        {
            return TimeSpan.MinValue;
        }

        if (
            input.View.Find(promiser) is not { Promiser: { } guard } node
            || guard.Epoch != group.Epoch
            || guard.Applied < group.EndedIndex
        )
        {
            return null;
        }

        return node.ReceivedAt
            + HealthTiming.WaitFor(TimeSpan.FromMilliseconds(group.TtlMs))
            - TimeSpan.FromMilliseconds(guard.WithdrawnAgoMs);
    }

    private bool MustEnd(PromiseGroup group)
    {
        var haveVotersChanged =
            voters.Count > 0
            && (group.Needed != _majority || !group.Promisers.All(voters.Contains) || !_promisers.All(group.Promisers.Contains));
        var hasBrokenPromiser = group.Promisers.Any(promiser => input.View.Find(promiser)?.Promiser is { Port: 0 });
        var hasOtherGuard = input.View.Find(group.Holder)?.Promiser is { } guard && IdOf(guard) != group.Guard;
        return haveVotersChanged
            || hasBrokenPromiser
            || hasOtherGuard
            || group.TtlMs != _ttlMs
            || input.State.Nodes.Find(group.Holder) is not { } node
            || !NeedsGroup(node);
    }

    /// <summary>A follower counts too, so that a new primary is protected from its first lease on.</summary>
    private bool NeedsGroup(Node node) =>
        node.State is NodeState.Ready or NodeState.Draining or NodeState.Decommissioning
        && input.View.Find(node.Id) is not { EndsPromises: true }
        && input.Running.Assignments.On(node.Id).Any(assignment => assignment.Spec.IsLeased);

    private bool MayOpen(Node node) =>
        !input.Running.PromiseGroups.ContainsKey(node.Id)
        && input.View.Find(node.Id) is { Promiser.Port: > 0, MachineEnds: false }
        && input.View.SilenceOf(node.Id, input.Now) < input.Timing.Suspect
        && NeedsGroup(node);

    private PromiseGroupRecord CreateRecord(Node holder) =>
        new()
        {
            Holder = holder.Id.Value,
            Epoch = epoch.Value,
            Promisers = { _promisers.Select(node => node.Value) },
            Needed = _majority,
            TtlMs = _ttlMs,
            Guard = IdOf(input.View.Find(holder.Id)!.Promiser!),
        };
}
