using System.Collections.Concurrent;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Mirror.Changes;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;
using Pryvd.Sessions;

namespace Pryvd.Agent.Mirroring;

/// <summary>Finds the data folders whose mirror has ended with the machine, and keeps a <see cref="CrashedHome"/> for each.</summary>
internal sealed class CrashedHomes(ClusterSession session, AgentPaths paths)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AlertDuration = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();

    /// <summary>Null for a folder whose mirror has ended otherwise, or has run since.</summary>
    private readonly ConcurrentDictionary<InstanceId, CrashedHome?> _homes = new();

    /// <summary>The crashed homes that have started before their standby said what it has.</summary>
    private readonly ConcurrentDictionary<InstanceId, CrashedHome> _unanswered = new();

    private readonly ConcurrentDictionary<InstanceId, Deadline> _behind = new();

    public IEnumerable<NodeWarning> Warnings =>
        _behind
            .Where(item => !item.Value.IsExpired)
            .Select(item => item.Key)
            .Order()
            .Select(instance => new NodeWarning(NodeWarningKind.UnflushedWritesLost, $"{instance}"));

    public CrashVerdict Judge(InstanceId instance)
    {
        var state = session.Store.Read().State;
        if (state.Running.Assignments.Find(instance) is not { } assignment || Find(assignment) is not { } home)
        {
            return CrashVerdict.Start;
        }

        lock (home)
        {
            return home.Judge(
                state,
                assignment,
                session.Context.Trust.IsVerified,
                session.Clock.GetElapsedTime(startingTimestamp: 0)
            );
        }
    }

    /// <summary>Returns why the instance must not start here, or null.</summary>
    public async Task<string?> FindLossAsync(InstanceId instance, CancellationToken cancel)
    {
        while (Judge(instance) == CrashVerdict.Wait)
        {
            await Task.Delay(PollInterval, session.Clock, cancel);
        }

        return Judge(instance) == CrashVerdict.FailOver
            ? $"{Gates.HomeHasCrashed}, so it continues on its standby, which has the writes that were not flushed"
            : null;
    }

    /// <summary>Takes note of what the standby has. Returns whether it must pin that before it follows this home.</summary>
    public bool OnIntroduced(InstanceId instance, MirrorTarget standby)
    {
        if (
            session.Store.Read().State.Running.Assignments.Find(instance) is { } assignment
            && standby.StandbyId == StandbyId.Format(assignment.History)
        )
        {
            using var gate = _gate.EnterScope();
            Find(assignment)?.StandbyHasReceipts = standby.HasReceipts;
            if (_unanswered.TryRemove(instance, out var started))
            {
                started.StandbyHasReceipts = standby.HasReceipts;
                NoteLoss(instance, started);
            }
        }

        // The sender takes this call already before it counts as mounted.
        return _homes.GetValueOrDefault(instance) is { MayBeBehind: true } || _behind.ContainsKey(instance);
    }

    /// <summary>A sender has started, so from now on this disk has all writes until the machine stops again.</summary>
    public void OnMounted(InstanceId instance)
    {
        using var gate = _gate.EnterScope();
        if (_homes.GetValueOrDefault(instance) is { } home)
        {
            NoteLoss(instance, home);
            if (home.StandbyHasReceipts is null)
            {
                _unanswered[instance] = home;
            }
        }

        _homes[instance] = null;
    }

    /// <summary>Forgets the instances that have left this node, and the alerts that have ended.</summary>
    public void Prune(Func<InstanceId, bool> isHere)
    {
        _homes.Keys.Where(instance => !isHere(instance)).ToList().ForEach(instance => _homes.TryRemove(instance, out _));
        _unanswered.Where(item => !isHere(item.Key)).ToList().ForEach(item => _unanswered.TryRemove(item));
        _behind.Where(item => item.Value.IsExpired || !isHere(item.Key)).ToList().ForEach(item => _behind.TryRemove(item));
    }

    /// <summary>After a failover or a move, the record has no gate, and still names the sender on the previous node.</summary>
    private static bool IsLeftOpen(ChangeHistory? log, StandbySync sync) =>
        log?.Periods is [.., var last] ? last.End is null && (sync.IsGated || last.Stream == sync.Stream) : sync.IsGated;

    private void NoteLoss(InstanceId instance, CrashedHome home)
    {
        if (home.MayBeBehind)
        {
            _behind[instance] = Deadline.In(AlertDuration);
        }
    }

    private CrashedHome? Find(Assignment assignment) =>
        assignment.Node.Value == session.NodeId && (assignment.History.Sync.IsMirrored || _homes.ContainsKey(assignment.Instance))
            ? _homes.GetOrAdd(assignment.Instance, _ => HasCrashed(assignment) ? new CrashedHome() : null)
            : null;

    /// <summary>The mount of a sender that has died stays until a daemon removes it, and only an unmount closes the change log.</summary>
    private bool HasCrashed(Assignment assignment)
    {
        var home = paths.Home(assignment.Instance);
        try
        {
            return !MirrorLauncher.IsRunning(paths.MirrorSender(assignment.Instance))
                && !MountTable.Read().IsMirror(home)
                && Directory.Exists(home)
                && IsLeftOpen(MirrorChangeLog.Read(home), assignment.History.Sync);
        }
        catch (IOException)
        {
            // A folder that cannot be read, or a sender that hangs, has its own remedy.
            return false;
        }
    }
}
