using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Sessions;

/// <summary>
/// Tracks whether other nodes have confirmed that this node's disk is not an old image. The node cannot tell by itself, so the
/// disk is unconfirmed after every start. Until it is confirmed, instances with data do not start, and the timestamps and
/// counters that would reveal an old disk are not updated.
/// </summary>
public sealed class DiskTrust
{
    private readonly Lock _lock = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Known _known = new(IsVerified: false, IsGraceOver: false, []);

    private sealed record Known(bool IsVerified, bool IsGraceOver, ImmutableHashSet<InstanceId> Released);

    public bool IsVerified => _known.IsVerified;

    /// <summary>
    /// Whether the time allowed for checking that the disk is not outdated has run out. After that, an instance may start without
    /// the check if its data exists only on this node.
    /// </summary>
    public bool IsGraceOver => _known.IsGraceOver;

    /// <summary>Completes when the result of the check for an outdated disk changes.</summary>
    public Task Changed => Volatile.Read(ref _changed).Task;

    public void Verify() => Change(known => known with { IsVerified = true, Released = [] });

    /// <summary>
    /// Marks the disk as unverified. Called when this node lacks log entries that it had acknowledged, for example after a
    /// running VM was reset to a snapshot.
    /// </summary>
    public void Doubt() => Change(known => known with { IsVerified = false });

    public void EndGrace() => Change(known => known with { IsGraceOver = true });

    /// <summary>
    /// Lets one instance start before the disk is confirmed to be current. Used if the instance's standby copy is no newer than
    /// this disk's data, or if an operator chooses this disk's data.
    /// </summary>
    public void Release(InstanceId instance) => Change(known => known with { Released = known.Released.Add(instance) });

    /// <summary>Returns this node's instances that cannot start until the disk is verified.</summary>
    public ImmutableHashSet<InstanceId> Waiting(ClusterState state, NodeId self)
    {
        var known = _known;
        if (known.IsVerified)
        {
            return [];
        }

        return state
            .Running.Assignments.On(self)
            .Where(assignment => assignment.Spec.KeepsData && !known.Released.Contains(assignment.Instance))
            .Where(assignment => !known.IsGraceOver || CopyPolicy.MayHaveNewerCopy(state, assignment))
            .Select(assignment => assignment.Instance)
            .ToImmutableHashSet();
    }

    private void Change(Func<Known, Known> change)
    {
        lock (_lock)
        {
            var next = change(_known);
            if (next != _known)
            {
                _known = next;
                Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
            }
        }
    }
}
