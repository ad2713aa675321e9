using System.Diagnostics;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Replication;
using Pryv.Consensus.Runner;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;
using Pryvd.Peers;
using Pryvd.Store;

namespace Pryvd.Sessions.Observer;

/// <summary>
/// A node's connection to the cluster as an observer. An observer is not a Raft member: it stores the cluster state but no log,
/// and pulls committed entries from another node.
/// </summary>
public sealed class ObserverSession : ClusterSession
{
    private static readonly int CheckpointEntries = new ReplicaOptions().CheckpointEntries;

    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource<Exception?> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ReadRounds _reads;
    private readonly StateAge _age = new();
    private readonly Task _pulling;
    private volatile UpstreamStatus? _upstream;
    private volatile TaskCompletionSource _leaderMoved = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private LogIndex _checkpointed;

    private ObserverSession(SessionContext context, StateStore store, Epoch epoch)
        : base(context, store, hasLog: false)
    {
        Epoch = epoch;
        _checkpointed = store.Applied;
        _reads = new ReadRounds(() => ReadIndexClient.RequestAsync(this, _stop.Token));
        _pulling = Task.Run(() => new Puller(this, _stop.Token).RunAsync());
    }

    public override Epoch Epoch { get; }

    public override Configuration Configuration => ConfigurationCodec.Decode(Store.Configuration);

    public override PeerEndpoint? Leader =>
        _upstream is { Reported.LeaderNode.Length: > 0 } upstream
            ? new PeerEndpoint(upstream.Reported.LeaderNode, upstream.Reported.LeaderAddress)
            : null;

    public override Term Term => new(_upstream?.Reported.Term ?? Store.Position.Term.Value);

    public override LogIndex Commit => LogIndex.Max(new LogIndex(_upstream?.Reported.Commit ?? 0), Store.Applied);

    public override bool Leads => false;

    public override Task LeaderMoved => _leaderMoved.Task;

    public override TimeSpan? LeaderSilence =>
        _upstream is { Reported.AgeMs: >= 0 } upstream
            ? TimeSpan.FromMilliseconds(upstream.Reported.AgeMs) + Stopwatch.GetElapsedTime(upstream.ReceivedAt)
            : null;

    public override TimeSpan? Age => _age.GetAge(Store.Applied, Stopwatch.GetTimestamp());

    public override Task<Exception?> Ended => _ended.Task;

    /// <summary>
    /// Always the current time, so an observer never appears stalled. An observer has no main loop to monitor, and it disconnects
    /// from an unresponsive upstream node by itself.
    /// </summary>
    public override long LastStepTimestamp => Stopwatch.GetTimestamp();

    public override int? Depth =>
        IsAttached && _upstream is { Reported.Depth: >= 0 } upstream ? upstream.Reported.Depth + 1 : null;

    /// <summary>
    /// Whether other nodes may replicate from this node. False if it is about to become a Raft member, because they assume that a
    /// member gets its state from Raft, not from another node's copy.
    /// </summary>
    public override bool MayServe =>
        Store.Applied > LogIndex.Zero
        && IsAttached
        && _upstream!.IsPlanned
        && Depth < PullLimits.MaxDepth
        && !Configuration.Members.Values.Any(m => m.Node == NodeId);

    /// <summary>The status of the node from which this observer replicates, or last replicated.</summary>
    public UpstreamStatus? Upstream => _upstream;

    /// <summary>Whether the node that this one replicates from has responded recently.</summary>
    public bool IsAttached { get; private set; }

    /// <summary>
    /// Raised when the upstream node is in a newer cluster epoch than this node. The cluster state must then be fetched again.
    /// </summary>
    public event Action<Epoch>? Outdated;

    /// <summary>Opens the state, runs the startup checks and starts pulling entries.</summary>
    /// <exception cref="SessionException">This machine is a clone of the node, or its disk was restored from an older
    /// image.</exception>
    public static async Task<ObserverSession> StartAsync(SessionContext context, Epoch epoch, CancellationToken stop)
    {
        var store = await context.OpenStateAsync();
        try
        {
            await StartCheck.CheckUpgradeAsync(store.Read().State, context, stop);
            var self = store.Read().State.Nodes.Find(new Model.NodeId(context.Identity.Cluster.NodeId)) is { } node
                ? new Member(MemberId.None, node.Id.Value, node.Address, MemberRole.Learner)
                : null;
            var known = ConfigurationCodec.Decode(store.Configuration).All;
            var acknowledged = await StartCheck.RunAsync(
                new LogIdentity(Guid.ParseExact(context.Identity.Cluster.ClusterId, "N"), MemberId.None, epoch),
                self is null ? known : known.Add(self),
                context,
                stop
            );
            if (acknowledged > LogIndex.Zero && context.Counters.Starts > 0)
            {
                throw SessionException.ForOutdatedDisk(context.Folder, store.Read().State);
            }

            return new ObserverSession(context, store, epoch);
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    public override async Task<LogIndex?> ReadIndexAsync()
    {
        if (await _reads.NextAsync() is not { } index)
        {
            return null;
        }

        await Store.WaitAppliedAsync(index, _stop.Token);
        return Store.Applied;
    }

    public override Task<ProposalResult> ProposeAsync(CommandEnvelope envelope) =>
        Task.FromResult(new ProposalResult(ProposalStatus.NotLeader, LogIndex.Zero, null, "an observer cannot be the leader"));

    public override IReadOnlyList<Entry>? ReadApplied(LogIndex after, int maxBytes) =>
        after >= Store.Applied ? [] : StateMachine.Tail.TryRead(after, maxBytes);

    public override void Stop()
    {
        _stop.Cancel();
        _ended.TrySetResult(null);
    }

    internal void Apply(IReadOnlyList<Entry> entries)
    {
        StateMachine.Apply(entries);
        if (Store.Applied - _checkpointed >= CheckpointEntries)
        {
            _checkpointed = StateMachine.Checkpoint();
        }
    }

    /// <summary>Records the status that the upstream node sent in a message of the replication stream.</summary>
    internal void UpdateUpstream(UpstreamStatus status)
    {
        var before = Leader;
        (_upstream, IsAttached) = (status, true);
        if (status.Reported.StateAgeMs >= 0)
        {
            // The upstream node's state was last known to be up to date StateAgeMs before it sent this status. Convert that to a
            // local timestamp.
            var asOf = status.ReceivedAt - (long)(status.Reported.StateAgeMs / 1000.0 * Stopwatch.Frequency);
            _age.RecordCommit(new LogIndex(status.Reported.Applied), Store.Applied, asOf);
        }

        if (before != Leader)
        {
            var moved = _leaderMoved;
            _leaderMoved = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            moved.TrySetResult();
        }
    }

    internal void Detach() => IsAttached = false;

    internal void Fail(Exception failure) => _ended.TrySetResult(failure);

    internal void ReportNewerEpoch(Epoch newer) => Outdated?.Invoke(newer);

    private protected override async ValueTask CloseAsync()
    {
        Stop();

        // Ignore a failure of the replication task. During shutdown, the task fails if it was waiting for free disk space,
        // because that wait is aborted.
        await Task.WhenAny(_pulling);
        _stop.Dispose();
    }
}
