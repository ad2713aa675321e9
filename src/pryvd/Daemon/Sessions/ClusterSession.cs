using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Sessions.Observer;
using Pryvd.Store;

namespace Pryvd.Sessions;

/// <summary>
/// This node's membership in a cluster, with or without a Raft log. Holds the node's copy of the cluster state and its
/// connections to peers.
/// </summary>
public abstract class ClusterSession : IAsyncDisposable
{
    private static readonly TimeSpan AddressTimeout = TimeSpan.FromMilliseconds(500);

    private long _confirmedWrites;

    /// <summary>The join tokens after this index were created during the current <see cref="ClusterClock.IgnoredLeap"/>.</summary>
    internal LogIndex? TokensOfLeapAfter { get; set; }

    /// <summary>Creates the session.</summary>
    /// <param name="hasLog">Whether the node also stores the log entries, as members do.</param>
    private protected ClusterSession(SessionContext context, StateStore store, bool hasLog)
    {
        (Context, Store, Faults) = (context, store, new FaultTracker(context.Logger, context.Clock));
        Problems = new LastingProblems(context.Clock);
        Time = new ClusterClock(context.Clock, store.Read().State.TimeMs);
        Certificates = new PeerCertificates(() => context.Identity.Authority, serial => Store.Read().IsRevoked(serial));
        Channels = new PeerChannels(
            () => Identity.Certificate,
            Certificates,
            check => context.Logger.LogWarning("This node refused a peer: {Reason}", check.Reason)
        )
        {
            Dialer = context.Dialer,
        };
        Reachability = new Reachability(this);
        Forwarding = new ForwardLinks(Channels);
        StateMachine = new StoreStateMachine(
            store,
            new AppliedTail(store.Applied, onlyWhileRead: hasLog),
            context.Folder.SnapshotsPath,
            failure => context.Logger.LogWarning("Could not create a snapshot for a peer; will retry: {Reason}", failure.Message),
            fault => Faults.Record("a change to the cluster state (rejected on all nodes)", fault)
        );
        Pulls = new PullSlots();
        Copies = new PullSnapshotCache(store, context.Folder.SnapshotsPath);
    }

    public SessionContext Context { get; }

    public TimeProvider Clock => Context.Clock;

    /// <summary>This node's ids and certificate. The object is replaced when the certificate is renewed.</summary>
    public NodeIdentity Identity => Context.Identity;

    public StateStore Store { get; }

    public ClusterClock Time { get; }

    public PeerChannels Channels { get; }

    /// <summary>Connections for forwarding the calls that only the leader can answer.</summary>
    internal ForwardLinks Forwarding { get; }

    internal Reachability Reachability { get; }

    public PeerCertificates Certificates { get; }

    public PeerNotices Notices { get; } = new();

    public FaultTracker Faults { get; }

    public LastingProblems Problems { get; }

    /// <summary>For how long each mirrored instance on this node has lacked a standby in sync: at present, and in total.</summary>
    internal IReadOnlyList<(Model.Components.InstanceId Instance, TimeSpan Current, TimeSpan Total)> Unprotected { get; set; } =
    [];

    /// <summary>How often and how long the calls and the packets of this node's instances have waited for their standbys.</summary>
    internal IReadOnlyList<(
        Model.Components.InstanceId Instance,
        string Kind,
        long Count,
        double Seconds
    )> StandbyWaits { get; set; } = [];

    /// <summary>Until when this node's idle databases have committed nothing, in Unix milliseconds, by the end of their archive.</summary>
    public IReadOnlyList<KeyValuePair<string, long>> IdleLogs { get; set; } = [];

    public string NodeId => Identity.Cluster.NodeId;

    public string NodeName => Identity.Cluster.NodeName;

    public string ClusterId => Identity.Cluster.ClusterId;

    public abstract Epoch Epoch { get; }

    /// <summary>The Raft membership according to this node's current knowledge.</summary>
    public abstract Configuration Configuration { get; }

    public IReadOnlyList<Model.NodeId> Voters => [.. Configuration.Voters.Select(member => new Model.NodeId(member.Node))];

    /// <summary>The leader, or null if it is unknown or is this node.</summary>
    public abstract PeerEndpoint? Leader { get; }

    public abstract Term Term { get; }

    public abstract LogIndex Commit { get; }

    /// <summary>Whether this node is the leader and already knows the current commit index.</summary>
    public abstract bool Leads { get; }

    /// <summary>Completes when the leader changes.</summary>
    public abstract Task LeaderMoved { get; }

    /// <summary>
    /// Time since the last message from a leader. Zero on a leader that has a quorum; null if no message was ever received.
    /// </summary>
    public abstract TimeSpan? LeaderSilence { get; }

    /// <summary>Time since the local state was last confirmed to be up to date; null if it was never confirmed.</summary>
    public abstract TimeSpan? Age { get; }

    /// <summary>Completes with the exception if the node failed, or with null if it was stopped.</summary>
    public abstract Task<Exception?> Ended { get; }

    /// <summary>Timestamp of the last iteration of this node's main cluster loop.</summary>
    public abstract long LastStepTimestamp { get; }

    /// <summary>How long the pending disk write has been waiting; zero if none is pending.</summary>
    public virtual TimeSpan DiskStallTime => TimeSpan.Zero;

    /// <summary>
    /// Number of replication hops between this node and a Raft member: 0 on a member, and null while the node has no source to
    /// replicate from.
    /// </summary>
    public abstract int? Depth { get; }

    /// <summary>Whether observers (nodes without a Raft log) may currently replicate the cluster state from this node.</summary>
    public abstract bool MayServe { get; }

    /// <summary>Counts the writes that this node has confirmed. A cache must not outlast a change of this number.</summary>
    internal long ConfirmedWrites => Volatile.Read(ref _confirmedWrites);

    internal StoreStateMachine StateMachine { get; }

    internal PullSlots Pulls { get; }

    internal PullSnapshotCache Copies { get; }

    /// <summary>
    /// Completes when the local state includes all writes acknowledged before the call. Returns null if that cannot be confirmed
    /// now.
    /// </summary>
    public abstract Task<LogIndex?> ReadIndexAsync();

    /// <summary>
    /// Proposes a command for the Raft log. The proposal is accepted only if this node is the leader, which adds a timestamp to
    /// the command.
    /// </summary>
    public abstract Task<ProposalResult> ProposeAsync(CommandEnvelope envelope);

    /// <summary>
    /// Returns the locally applied log entries after the given index. At least one entry is returned if any exist. Returns null
    /// if the entries are no longer available, in which case the caller needs a snapshot.
    /// </summary>
    public abstract IReadOnlyList<Entry>? ReadApplied(LogIndex after, int maxBytes);

    /// <summary>Stops participating in the cluster. The state stays readable.</summary>
    public abstract void Stop();

    internal void RecordConfirmedWrite() => Interlocked.Increment(ref _confirmedWrites);

    /// <summary>Returns the node name for a node id, or the id if the node is unknown.</summary>
    public string NameOfNode(string node) => Store.Read().State.Nodes.Find(new Model.NodeId(node))?.Name ?? node;

    /// <summary>Returns the node name for a member id, or the id if the member is unknown.</summary>
    public string NameOf(MemberId id)
    {
        if (id.IsNone)
        {
            return "";
        }

        return Configuration.Find(id) is { } member ? NameOfNode(member.Node) : id.ToString();
    }

    /// <summary>Whether the node with this id is a voter.</summary>
    internal bool IsVoter(string node) =>
        Configuration is var configuration && configuration.All.Any(m => m.Node == node && configuration.IsVoter(m.Id));

    /// <summary>Records the address at which a node was seen.</summary>
    internal virtual void RecordPeerAddress(string node, string address)
    {
        if (Configuration.All.FirstOrDefault(member => member.Node == node) is { } member)
        {
            Channels.Addresses.RecordSelfReported(node, address, member.Address);
        }
    }

    /// <summary>
    /// Detects this node's address again, by checking which source address is used to connect to the Raft members.
    /// </summary>
    internal Task RefreshAddressAsync()
    {
        var others = Configuration is { IsEmpty: false } known ? known.All : Context.Peers.Read();
        return Context.Own.RefreshAsync(
            others
                .Where(member => member.Node != NodeId)
                .Select(member => Channels.Addresses.CandidatesFor(member.Node, member.Address)[0])
        );
    }

    /// <summary>
    /// Restores this node's address from the cluster state at startup, and starts detecting the current address. Does not wait
    /// for slow name resolution.
    /// </summary>
    internal Task RestoreAddressAsync()
    {
        if (Store.Read().State.Nodes.Find(new Model.NodeId(NodeId)) is { } self)
        {
            Context.Own.Restore(self.Address);
        }

        return Task.WhenAny(RefreshAddressAsync(), Task.Delay(AddressTimeout, Clock));
    }

    public async ValueTask DisposeAsync()
    {
        Store.StopWaitingForSpace();
        await Pulls.CloseAsync();
        await CloseAsync();
        Forwarding.Dispose();
        Channels.Dispose();
        Copies.Dispose();
        StateMachine.Dispose();
        Store.Dispose();
    }

    private protected abstract ValueTask CloseAsync();
}
