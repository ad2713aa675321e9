using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Simulation.Data;

/// <summary>The standby rounds of one machine. The loop and the transfer are imitated; the decisions are the daemon's.</summary>
internal sealed class StandbyKeeper(DataRun run, DataMachine machine)
{
    private const int PollIntervalMs = 500;
    private const int MaxStageMs = 400;

    private readonly Dictionary<InstanceId, long> _lastRoundMs = [];
    private readonly HashSet<InstanceId> _inRound = [];

    public StandbyRegistry Book { get; private set; } = new();

    public bool IsInRound => _inRound.Count > 0;

    public void Start()
    {
        Book = new StandbyRegistry();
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
            Book.Find(instance) is { } copy && run.Cluster.NowMs - copy.SnapshotTimeMs < TimeSpan.FromHours(1).TotalMilliseconds;
        return isFresh && folder.Complete is { } whole ? DataFile.Read(folder.TreeOf(whole.Tree)).Write : null;
    }

    private StandbyFolder FolderOf(InstanceId instance) => new(machine.Paths.Standby(instance));

    private void Poll()
    {
        machine.Node.Later(PollIntervalMs, Poll);
        var state = machine.State;
        foreach (var assignment in state.Running.Assignments.All.Where(item => item.Standby == machine.Id))
        {
            var instance = assignment.Instance;
            if (Book.Find(instance) is null)
            {
                Report(instance, "");
            }

            if (_inRound.Contains(instance))
            {
                continue;
            }

            var lastRound = Book.TakeLastRoundRequest(instance);
            if (lastRound is not null || (IsDue(state, assignment) && StandbySchedule.MayCopy(state, assignment)))
            {
                _inRound.Add(instance);
                _lastRoundMs[instance] = run.Cluster.Scheduler.Now;
                var round = new Round(state, assignment, Book.IsRoundRequested(instance), lastRound);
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
                Book.Remove(assignment.Instance);
            }
        }
    }

    private bool IsDue(ClusterState state, Assignment assignment)
    {
        var copy = Book.Find(assignment.Instance);
        return !_lastRoundMs.TryGetValue(assignment.Instance, out var last)
            || run.Cluster.Scheduler.Now - last >= DataOptions.StandbyIntervalMs
            || Book.IsRoundRequested(assignment.Instance)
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
        var whole = new CompleteCopy(tree, run.Cluster.NowMs, HeldMs: 1)
        {
            Lineage = history.Lineage,
            Term = history.StandbyTerm,
        };
        machine.Node.Later(run.Cluster.Delay(MaxStageMs), () => Complete(round, whole));
    }

    private void ReleaseUnneededTrees(Round round, StandbyFolder folder)
    {
        var instance = round.Assignment.Instance;
        var whole = folder.Complete;
        if (whole is { Job: > 0 } && CopyPolicy.IsJobOver(round.State, whole.Job))
        {
            folder.Release();
        }

        if (
            folder.Kept is { } kept
            && CopyPolicy.HasPreUpdateCopyExpired(round.State, instance, machine.Id, kept.MomentMs, run.Cluster.NowMs)
        )
        {
            folder.ReleasePreUpdateCopy();
        }
    }

    private void Complete(Round round, CompleteCopy whole)
    {
        var instance = round.Assignment.Instance;
        var folder = FolderOf(instance);
        var before = folder.Complete is { } previous ? DataFile.Read(folder.TreeOf(previous.Tree)).Write : 0;
        try
        {
            folder.MarkComplete(whole);
        }
        catch (IOException failure)
        {
            End(round, failure.Message);
            return;
        }

        run.CheckCommitted();
        run.Checker.OnStandbyOverwritten(machine, instance, before, DataFile.Read(folder.TreeOf(whole.Tree)).Write);
        if (round.IsAsked)
        {
            Book.CompleteRound(instance);
        }

        if (StandbySchedule.VersionToKeep(round.State, round.Assignment, Book.Find(instance)?.PreUpdate) is { } version)
        {
            folder.KeepPreUpdateCopy(version, StandbySchedule.ReplacesKeptCopy(round.State, round.Assignment));
            Book.RequestRounds(instance, rounds: 1);
        }

        End(round, "");
    }

    private void End(Round round, string problem)
    {
        _inRound.Remove(round.Assignment.Instance);
        Report(round.Assignment.Instance, problem);
        round.LastRound?.TrySetResult(problem);
    }

    private void Report(InstanceId instance, string problem)
    {
        var whole = FolderOf(instance).Complete;
        Book.Put(
            instance,
            new StandbyCopy(whole?.MomentMs ?? 0, whole?.HeldMs ?? 0, problem)
            {
                PreUpdate = FolderOf(instance).Kept is { } kept ? new PreUpdateSnapshot(kept.Version, kept.MomentMs) : null,
                Lineage = whole?.Lineage ?? 0,
                Term = whole?.Term ?? 0,
            }
        );
    }

    /// <param name="State">The state when the round began.</param>
    /// <param name="LastRound">The request of a machine that shuts down; null for a regular round.</param>
    private sealed record Round(ClusterState State, Assignment Assignment, bool IsAsked, TaskCompletionSource<string>? LastRound);
}
