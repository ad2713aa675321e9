using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Simulation.Data;

/// <summary>The standby rounds of one machine. The transfer is imitated; the timers and the decisions are the daemon's.</summary>
internal sealed class SimStandbyNode(DataRun run, DataMachine machine)
{
    private const int MaxStageMs = 400;
    private const int MaxFailingMs = 60_000;
    private const int CatchUpTimeoutMs = 30_000;

    private static readonly int PollIntervalMs = (int)StandbyTimers.PollInterval.TotalMilliseconds;

    private StandbyTimers _timers = new();
    private int _running;

    public StandbyRegistry Registry { get; private set; } = new();

    public bool IsInRound => _running > 0;

    private TimeSpan Now => TimeSpan.FromMilliseconds(run.Cluster.Scheduler.Now);

    public void Start()
    {
        (Registry, _timers, _running) = (new StandbyRegistry(), new StandbyTimers(), 0);
        machine.Node.Later(PollIntervalMs, Poll);
    }

    /// <summary>The next poll starts a round for each standby.</summary>
    public void MakeDue() => _timers.Expire();

    /// <summary>The data of the standby that this node reports; null if it has none of the last hour.</summary>
    public int? FreshCopyOf(InstanceId instance)
    {
        var folder = FolderOf(instance);
        var isFresh =
            Registry.Find(instance) is { } copy
            && run.Cluster.NowMs - copy.SnapshotTimeMs < TimeSpan.FromHours(1).TotalMilliseconds;
        return isFresh && folder.Complete is { } complete ? DataFile.Read(folder.TreeOf(complete.Tree)).Write : null;
    }

    private StandbyFolder FolderOf(InstanceId instance) => new(machine.Paths.Standby(instance));

    private void Poll()
    {
        machine.Node.Later(PollIntervalMs, Poll);
        var state = machine.State;
        var standbys = state.Running.Assignments.RoundsOn(machine.Id).ToList();
        foreach (var instance in standbys.Select(assignment => assignment.Instance).Except(_timers.Instances))
        {
            Report(instance, "");
        }

        foreach (var order in _timers.Poll(state, standbys.ConvertAll(Registry.DemandOf), Now))
        {
            _running++;
            var lastRound = order.Kind == RoundKind.Last ? Registry.TakeLastRoundRequest(order.Instance) : null;
            var assignment = standbys.Find(item => item.Instance == order.Instance)!;
            var round = new SimRound(order, state, assignment, Registry.IsRoundRequested(order.Instance), lastRound);
            machine.Node.Later(run.Cluster.Delay(MaxStageMs), () => Transfer(round));
        }

        foreach (
            var assignment in state
                .Running.Assignments.On(machine.Id)
                .Where(item => item.Spec.EffectiveUpdatePolicy.RollsBackData)
        )
        {
            if (Directory.Exists(FolderOf(assignment.Instance).Path))
            {
                Report(assignment.Instance, "");
            }
            else
            {
                Registry.Remove(assignment.Instance);
            }
        }
    }

    private void Transfer(SimRound round)
    {
        var instance = round.Assignment.Instance;
        var folder = FolderOf(instance);
        folder.ReleaseUnneeded(round.State, instance, machine.Id, run.Cluster.NowMs);
        var source = run.MachineOf(round.Assignment.Node);
        var home = source.Paths.Home(instance);
        var known = source.State.Running.Assignments.Find(instance);
        var isOffered =
            run.CanTalk(machine, source)
            && known?.Node == source.Id
            && CopyPolicy.MayOverwriteStandby(Standbys.SeenBy(known, machine.Id), machine.Id, isDiskVerified: true)
            && HomeFolders.FindDataError(known, home) is null;
        if (round.Assignment.History.Sync.IsMirrored)
        {
            Introduce(round, isOffered ? source : null);
            return;
        }

        if (!isOffered)
        {
            End(round, RoundResult.Failed("the home is not available"));
            return;
        }

        folder.Create();
        folder.MoveReplacedAside(run.Now.AddMilliseconds(CopyPolicy.DefaultRetentionMs), _ => true);
        var tree = folder.Next;
        new FolderImage(home).WriteTo(folder.TreeOf(tree));
        File.WriteAllBytes(folder.FilesOf(tree), []);
        source.DiskTimeMs = run.Cluster.NowMs;
        var history = round.Assignment.History;
        var complete = new CompleteCopy(tree, run.Cluster.NowMs, HeldMs: 1)
        {
            Lineage = history.Lineage,
            Term = history.StandbyTerm,
        };
        machine.Node.Later(run.Cluster.Delay(MaxStageMs), () => Complete(round, complete));
    }

    /// <param name="source">Null if the instance's node does not offer its data.</param>
    private void Introduce(SimRound round, DataMachine? source)
    {
        var instance = round.Assignment.Instance;
        if (
            FolderOf(instance).Complete is { Job: > 0 }
            || !machine.State.Running.Assignments.RoundsOn(machine.Id).Any(item => item.Instance == instance)
        )
        {
            End(round, RoundResult.Failed("the standby has moved, or is being promoted"));
            return;
        }

        var receiver = machine.Mirrors.Open(round.Assignment);
        source?.Mirrors.SenderOf(instance)?.SetTarget(source.State.Running.Assignments.Find(instance)!, receiver);
        var version = StandbySchedule.VersionToKeep(round.State, round.Assignment, Registry.Find(instance)?.PreUpdate);
        var isAwaited = round.LastRound is not null || round.IsRequested || version is not null;
        var (neededMs, deadline) = (isAwaited ? run.Cluster.NowMs + 1 : 0, run.Cluster.Scheduler.Now + CatchUpTimeoutMs);
        Wait();

        void Wait() => machine.Node.Later(PollIntervalMs / 5, () =>
            {
                var mayCatchUp =
                    receiver is { IsConnected: true, IsOpen: true, Refusal: null } && run.Cluster.Scheduler.Now < deadline;
                if (receiver.Status.TimeMs < neededMs && mayCatchUp)
                {
                    Wait();
                }
                else
                {
                    End(round, RecordMirror(round, receiver, neededMs, version));
                }
            });
    }

    private RoundResult RecordMirror(SimRound round, SimReceiver receiver, long neededMs, long? version)
    {
        var (instance, sync, status) = (round.Assignment.Instance, round.Assignment.History.Sync, receiver.Status);
        var folder = FolderOf(instance);
        if (!receiver.IsOpen || folder.Complete is { Job: > 0 })
        {
            return RoundResult.Failed("the standby was closed");
        }

        MirrorReceiver.Record(folder, status, isInSync: false, confirmedMs: 0);
        if (!receiver.IsConnected && run.IsConnected(machine) && machine.Mirrors.Check(instance, receiver, 0).Disproves(sync))
        {
            run.Count("record corrected");
            var command = new SetStandbySync
            {
                Instance = $"{instance}",
                NodeId = round.Assignment.Node.Value,
                Epoch = sync.Epoch,
                Stream = sync.Stream,
            };
            run.Cluster.Commit(new CommandEnvelope { Cause = "mirror", SetStandbySync = command });
        }

        if (!receiver.IsConnected && machine.State.Running.Assignments.Find(instance)?.History.Sync.Next is not null)
        {
            return RoundResult.Skipped;
        }

        if ((receiver.Refusal ?? (receiver.IsConnected ? null : "the home is not available")) is { } error)
        {
            return RoundResult.Failed(error);
        }

        if (status.TimeMs < neededMs || status.StandbyId != receiver.StandbyId || folder.Complete is not { IsMirrored: true })
        {
            return neededMs > 0 ? RoundResult.Failed("it is still catching up") : RoundResult.Behind;
        }

        folder.DeleteSyncedTrees();
        if (version is not null)
        {
            var tree = folder.Next;
            new FolderImage(folder.Mirrored).WriteTo(folder.TreeOf(tree));
            folder.KeepPreUpdateCopy(version.Value, tree);
        }

        if (round.IsRequested)
        {
            Registry.CompleteRound(instance);
        }

        return RoundResult.Current;
    }

    private void Complete(SimRound round, CompleteCopy complete)
    {
        var instance = round.Assignment.Instance;
        var folder = FolderOf(instance);
        var before = folder.Complete is { } previous ? DataFile.Read(folder.TreeOf(previous.Tree)).Write : 0;
        try
        {
            folder.MarkComplete(complete);
        }
        catch (IOException failure)
        {
            End(round, RoundResult.Failed(failure.Message));
            return;
        }

        run.CheckCommitted();
        run.Checker.OnStandbyOverwritten(machine, instance, before, DataFile.Read(folder.TreeOf(complete.Tree)).Write);
        if (round.IsRequested)
        {
            Registry.CompleteRound(instance);
        }

        if (StandbySchedule.VersionToKeep(round.State, round.Assignment, Registry.Find(instance)?.PreUpdate) is { } version)
        {
            folder.KeepPreUpdateCopy(version);
            Registry.RequestRounds(instance, rounds: 1);
        }

        End(round, RoundResult.Current);
    }

    private void End(SimRound round, RoundResult result)
    {
        _running--;
        _timers.End(round.Order, result, Now);
        Report(round.Assignment.Instance, result.Error);
        round.LastRound?.TrySetResult(result);
    }

    private void Report(InstanceId instance, string error)
    {
        var receiver = machine.Mirrors.ReceiverOf(instance);
        var status = FolderOf(instance).ReadStatus() with
        {
            Error = error,
            IsFull = receiver is { IsFull: true },
            IsBroken = receiver is not null && run.Cluster.Scheduler.Now - machine.FailingSinceMs > MaxFailingMs,
        };
        Registry.Put(instance, status);
    }

    /// <param name="State">The state when the round began.</param>
    /// <param name="LastRound">The request of a machine that shuts down; null for a regular round.</param>
    private sealed record SimRound(
        Round Order,
        ClusterState State,
        Assignment Assignment,
        bool IsRequested,
        TaskCompletionSource<RoundResult>? LastRound
    );
}
