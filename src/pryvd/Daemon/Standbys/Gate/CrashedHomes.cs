using System.Collections.Concurrent;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Sessions;

namespace Pryvd.Agent.Mirroring;

/// <summary>Finds the data folders whose mirror has ended with the machine, and keeps a <see cref="CrashedHome"/> for each.</summary>
internal sealed class CrashedHomes(ClusterSession session, AgentPaths paths)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AlertDuration = TimeSpan.FromDays(1);

    /// <summary>Null for a folder whose mirror has ended otherwise, or has run since.</summary>
    private readonly ConcurrentDictionary<InstanceId, CrashedHome?> _homes = new();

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
            && Find(assignment) is { } home
        )
        {
            home.StandbyHasReceipts = standby.HasReceipts;
        }

        return _behind.ContainsKey(instance);
    }

    /// <summary>A sender has started, so from now on this disk has all writes until the machine stops again.</summary>
    public void OnMounted(InstanceId instance)
    {
        if (_homes.GetValueOrDefault(instance) is { MayBeBehind: true })
        {
            _behind[instance] = Deadline.In(AlertDuration);
        }

        _homes[instance] = null;
    }

    /// <summary>Forgets the instances that have left this node, and the alerts that have ended.</summary>
    public void Prune(Func<InstanceId, bool> isHere)
    {
        _homes.Keys.Where(instance => !isHere(instance)).ToList().ForEach(instance => _homes.TryRemove(instance, out _));
        _behind.Where(item => item.Value.IsExpired || !isHere(item.Key)).ToList().ForEach(item => _behind.TryRemove(item));
    }

    private CrashedHome? Find(Assignment assignment) =>
        assignment.Node.Value == session.NodeId && (assignment.History.Sync.IsGated || _homes.ContainsKey(assignment.Instance))
            ? _homes.GetOrAdd(assignment.Instance, instance => HasCrashed(instance) ? new CrashedHome() : null)
            : null;

    /// <summary>The mount of a sender that has died stays until a daemon removes it, and only an unmount closes the change log.</summary>
    private bool HasCrashed(InstanceId instance)
    {
        var home = paths.Home(instance);
        try
        {
            return !MirrorLauncher.IsRunning(paths.MirrorSender(instance))
                && !MountTable.Read().IsMirror(home)
                && Directory.Exists(home)
                && MirrorChangeLog.Read(home)?.Periods is not [.., { End: not null }];
        }
        catch (IOException)
        {
            // A folder that cannot be read, or a sender that hangs, has its own remedy.
            return false;
        }
    }
}
