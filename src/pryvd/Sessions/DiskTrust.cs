using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Sessions;

/// <summary>
/// Tracks whether other nodes have verified that this node's disk was not restored from an older image. The node cannot detect a
/// restore by itself, so the disk counts as unverified after every start. While the disk is unverified, instances with data do
/// not start. The timestamps and counters that would reveal an old disk are not updated either.
/// </summary>
public sealed class DiskTrust
{
    private readonly Lock _lock = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Known _known = new(IsVerified: false, IsGraceOver: false, []);

    private sealed record Known(bool IsVerified, bool IsGraceOver, ImmutableHashSet<InstanceId> Released);

    public bool IsVerified => _known.IsVerified;

    /// <summary>
    /// Whether the grace period for disk verification has ended. Afterwards, an instance may start on an unverified disk if its
    /// data exists only on this node.
    /// </summary>
    public bool IsGraceOver => _known.IsGraceOver;

    /// <summary>A task that completes when the disk's verification state next changes.</summary>
    public Task Changed => Volatile.Read(ref _changed).Task;

    public void Verify() => Change(known => known with { IsVerified = true, Released = [] });

    /// <summary>
    /// Marks the disk as unverified. Called when this node lacks log entries that it had acknowledged, for example after a
    /// running VM was reset to a snapshot.
    /// </summary>
    public void Doubt() => Change(known => known with { IsVerified = false });

    public void EndGrace() => Change(known => known with { IsGraceOver = true });

    /// <summary>
    /// Allows one instance to start before the disk is verified. Called when the instance's standby copy is known to be no newer
    /// than the data on this disk. Also called when an operator chooses to use the data on this disk.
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
