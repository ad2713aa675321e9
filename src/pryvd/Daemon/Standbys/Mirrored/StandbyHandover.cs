using System.Collections.Concurrent;
using Pryv.Internal.V1;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Wire;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Agent.Mirroring;

/// <summary>
/// Takes one sender from its standby to the next one, without confirming a write that the recorded standby lacks. While the next
/// standby is filled, the sender has a record that names no stream, under which nothing is confirmed. This class has no clock and
/// no I/O. See Standbys/DESIGN.md.
/// </summary>
internal sealed class StandbyHandover
{
    /// <summary>How long a write may wait for the next standby.</summary>
    private static readonly TimeSpan MaxWriteDelay = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan OfferTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Limits the time for which the standby of an idle instance is disconnected.</summary>
    private static readonly TimeSpan FillTimeout = TimeSpan.FromMinutes(1);

    /// <summary>After this time, a standby that is still catching up leaves sync like any slow one.</summary>
    private static readonly TimeSpan ReturnTimeout = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, StandbyTarget> _targets = new();
    private Stage _stage = Stage.Unknown;
    private long _epoch = -1;
    private TimeSpan _since;
    private TimeSpan? _writeWaitsSince;

    private enum Stage
    {
        Unknown,
        None,

        /// <summary>The next standby has not introduced itself yet.</summary>
        Await,

        /// <summary>The handover is given up before anything was held.</summary>
        Cancel,
        Fill,

        /// <summary>The next standby has all data. The cluster may record that at any later time.</summary>
        Complete,
        Return,
        Abandon,
    }

    /// <summary>Whether the sender's own requests must be ignored, because it has been given a record that is not the cluster's.</summary>
    public bool IsHolding => _stage >= Stage.Fill;

    /// <summary>Remembers where a standby listens. Only the standby and the next one are kept.</summary>
    public void Offer(Assignment assignment, StandbyTarget target)
    {
        _targets[target.StandbyId] = target;
        foreach (var id in _targets.Keys.Except([StandbyId.Format(assignment.History), NextId(assignment)]))
        {
            _targets.TryRemove(id, out _);
        }
    }

    public SenderRequest RequestFor(Assignment assignment, TimeSpan now)
    {
        var (sync, request) = (assignment.History.Sync, SyncRelay.RequestFor(assignment));
        if (sync.Next is null)
        {
            _stage = Stage.None;
            return request;
        }

        if (sync.Epoch != _epoch)
        {
            // An earlier daemon may have asked to record the next standby, so nothing is confirmed until the record has changed.
            _epoch = sync.Epoch;
            Enter(_stage == Stage.Unknown ? Stage.Return : Stage.Await, now);
        }

        var id = _stage is Stage.Fill or Stage.Complete ? NextId(assignment) : request.StandbyId!;
        return request with
        {
            Record = IsHolding ? request.Record! with { Stream = 0, InSync = false, IsIntact = true } : request.Record,
            StandbyId = id,
            Target = _targets.GetValueOrDefault(id),
        };
    }

    /// <summary>Takes the sender's answer to the last request. Returns the command that ends the handover, or null.</summary>
    public SetStandbySync? Observe(ClusterState state, Assignment assignment, SenderStatus status, TimeSpan now)
    {
        var sync = assignment.History.Sync;
        if (sync.Next is null)
        {
            return null;
        }

        if (_stage == Stage.Fill && status.Request is { IsIntact: false })
        {
            _writeWaitsSince ??= now;
        }

        if (FindNextStage(state, assignment, status, now) is { } next)
        {
            Enter(next, now);
        }

        return _stage is Stage.Cancel or Stage.Complete or Stage.Abandon
            ? new SetStandbySync
            {
                Instance = $"{assignment.Instance}",
                NodeId = assignment.Node.Value,
                Epoch = sync.Epoch,
                Stream = sync.Stream,
                InSync = true,
                EndsHandover = true,
                NextIsComplete = _stage == Stage.Complete,
            }
            : null;
    }

    private Stage? FindNextStage(ClusterState state, Assignment assignment, SenderStatus status, TimeSpan now)
    {
        var (elapsed, isReady) = (now - _since, status.Phase == ReceiverPhase.Ready);
        var isNewSender = status.Stream != assignment.History.Sync.Stream;
        var isUnconnected = isNewSender || (status.Phase is null && elapsed > ConnectTimeout);
        var mustEnd = isNewSender || status.DistantMs is not null || !IsStillWanted(state, assignment);
        return _stage switch
        {
            Stage.Await when mustEnd || elapsed > OfferTimeout => Stage.Cancel,
            Stage.Await when isReady && _targets.ContainsKey(NextId(assignment)) => Stage.Fill,
            Stage.Fill or Stage.Complete when mustEnd => Stage.Return,
            Stage.Fill when isReady => Stage.Complete,
            Stage.Fill when isUnconnected || elapsed > FillTimeout || now - _writeWaitsSince > MaxWriteDelay => Stage.Return,
            Stage.Return when isReady || isUnconnected || elapsed > ReturnTimeout => Stage.Abandon,
            _ => null,
        };
    }

    /// <summary>Jobs and updates need the standby connected.</summary>
    private static bool IsStillWanted(ClusterState state, Assignment assignment) =>
        state.Nodes.Find(assignment.History.Sync.Next!.Value) is { State: NodeState.Ready }
        && JobRules.OpenJobOn(state, assignment.Instance) is null
        && state.Running.Components.GetValueOrDefault(assignment.Instance.Component)?.Version == assignment.SpecVersion;

    private static string NextId(Assignment assignment) =>
        assignment.History.Sync.Next is { } next ? StandbyId.Format(Standbys.SeenBy(assignment, next).History) : "";

    private void Enter(Stage stage, TimeSpan now) => (_stage, _since, _writeWaitsSince) = (stage, now, null);
}
