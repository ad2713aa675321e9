using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Sessions;

/// <summary>
/// Whether this node knows that its disk is not an older image. Nothing on the disk can show that, so every session begins
/// unverified. Until other nodes have confirmed the disk, the evidence on it is left unchanged and instances with data wait.
/// </summary>
public sealed class DiskTrust
{
    private readonly Lock _lock = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Known _known = new(IsVerified: false, IsGraceOver: false, []);

    private sealed record Known(bool IsVerified, bool IsGraceOver, ImmutableHashSet<InstanceId> Released);

    public bool IsVerified => _known.IsVerified;

    /// <summary>Whether instances without other copies have stopped waiting for the verification.</summary>
    public bool IsGraceOver => _known.IsGraceOver;

    /// <summary>Completes at the next change.</summary>
    public Task Changed => Volatile.Read(ref _changed).Task;

    public void Verify() => Change(known => known with { IsVerified = true, Released = [] });

    /// <summary>The leader counts on log entries that this node lacks, as after a running machine was reset to a snapshot.</summary>
    public void Doubt() => Change(known => known with { IsVerified = false });

    public void EndGrace() => Change(known => known with { IsGraceOver = true });

    /// <summary>Lets one instance start: its standby is known not to be newer, or a person chose the data on this disk.</summary>
    public void Release(InstanceId instance) => Change(known => known with { Released = known.Released.Add(instance) });

    /// <summary>The instances of this node that must not start yet.</summary>
    public ImmutableHashSet<InstanceId> Waiting(ClusterState state, NodeId self)
    {
        var known = _known;
        if (known.IsVerified)
        {
            return [];
        }

        return state
            .Running.Assignments.On(self)
            .Where(held => held.Spec.KeepsData && !known.Released.Contains(held.Instance))
            .Where(held => !known.IsGraceOver || CopyPolicy.MayHaveNewerCopy(state, held))
            .Select(held => held.Instance)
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
