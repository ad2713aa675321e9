using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Simulation.Data;

/// <summary>The standby rounds of one machine. The loop and the transfer are imitated; the decisions are the daemon's.</summary>
internal sealed class SimStandbyNode(DataRun run, DataMachine machine)
{
    private const int PollIntervalMs = 500;
    private const int MaxStageMs = 400;

    private readonly Dictionary<InstanceId, long> _lastRoundMs = [];
    private readonly HashSet<InstanceId> _inRound = [];

    public StandbyRegistry Registry { get; private set; } = new();

    public bool IsInRound => _inRound.Count > 0;

    public void Start()
    {
        Registry = new StandbyRegistry();
        _lastRoundMs.Clear();
        _inRound.Clear();
        machine.Node.Later(PollIntervalMs, Poll);
    }

    /// <summary>The next poll starts a round for each standby.</summary>
    public void MakeDue() => _lastRoundMs.Clear();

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
        foreach (var assignment in state.Running.Assignments.All.Where(item => item.Standby == machine.Id))
        {
            var instance = assignment.Instance;
            if (Registry.Find(instance) is null)
            {
                Report(instance, "");
            }

            if (_inRound.Contains(instance))
            {
                continue;
            }

            var lastRound = Registry.TakeLastRoundRequest(instance);
            if (lastRound is not null || (IsDue(state, assignment) && StandbySchedule.MayCopy(state, assignment)))
            {
                _inRound.Add(instance);
                _lastRoundMs[instance] = run.Cluster.Scheduler.Now;
                var round = new Round(state, assignment, Registry.IsRoundRequested(instance), lastRound);
                machine.Node.Later(run.Cluster.Delay(MaxStageMs), () => Transfer(round));
            }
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

    private bool IsDue(ClusterState state, Assignment assignment)
    {
        var copy = Registry.Find(assignment.Instance);
        return !_lastRoundMs.TryGetValue(assignment.Instance, out var last)
            || run.Cluster.Scheduler.Now - last >= DataOptions.StandbyIntervalMs
            || Registry.IsRoundRequested(assignment.Instance)
            || StandbySchedule.IsAwaitedByUpdate(state, assignment, copy)
            || StandbySchedule.IsAwaitedByFailover(state, assignment, copy);
    }

    private void Transfer(Round round)
    {
        var instance = round.Assignment.Instance;
        var folder = FolderOf(instance);
        ReleaseUnneededTrees(round, folder);
        var source = run.MachineOf(round.Assignment.Node);
        var home = source.Paths.Home(instance);
        var known = source.State.Running.Assignments.Find(instance);
        var isOffered =
            run.CanTalk(machine, source)
            && known?.Node == source.Id
            && CopyPolicy.MayOverwriteStandby(known, machine.Id, isDiskVerified: true)
            && HomeFolders.FindDataError(known, home) is null;
        if (!isOffered)
        {
            End(round, "the home is not available");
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

    private void ReleaseUnneededTrees(Round round, StandbyFolder folder)
    {
        var instance = round.Assignment.Instance;
        var complete = folder.Complete;
        if (complete is { Job: > 0 } && CopyPolicy.IsJobOver(round.State, complete.Job))
        {
            folder.Release();
        }

        if (
            folder.Kept is { } preUpdate
            && CopyPolicy.HasPreUpdateCopyExpired(round.State, instance, machine.Id, preUpdate.MomentMs, run.Cluster.NowMs)
        )
        {
            folder.ReleasePreUpdateCopy();
        }
    }

    private void Complete(Round round, CompleteCopy complete)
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
            End(round, failure.Message);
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
            folder.KeepPreUpdateCopy(version, StandbySchedule.ReplacesPreUpdateCopy(round.State, round.Assignment));
            Registry.RequestRounds(instance, rounds: 1);
        }

        End(round, "");
    }

    private void End(Round round, string error)
    {
        _inRound.Remove(round.Assignment.Instance);
        Report(round.Assignment.Instance, error);
        round.LastRound?.TrySetResult(error);
    }

    private void Report(InstanceId instance, string error)
    {
        var complete = FolderOf(instance).Complete;
        Registry.Put(
            instance,
            new StandbyCopy(complete?.MomentMs ?? 0, complete?.HeldMs ?? 0, error)
            {
                PreUpdate = FolderOf(instance).Kept is { } preUpdate
                    ? new PreUpdateSnapshot(preUpdate.Version, preUpdate.MomentMs)
                    : null,
                Lineage = complete?.Lineage ?? 0,
                Term = complete?.Term ?? 0,
            }
        );
    }

    /// <param name="State">The state when the round began.</param>
    /// <param name="LastRound">The request of a machine that shuts down; null for a regular round.</param>
    private sealed record Round(
        ClusterState State,
        Assignment Assignment,
        bool IsRequested,
        TaskCompletionSource<string>? LastRound
    );
}
