using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryvd.Auditing;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Peers.Addresses;
using Pryvd.Peers.Spares;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Sessions.Observer;
using Pryvd.Store;

namespace Pryvd.Membership;

/// <summary>
/// Owns the daemon's membership phase: new (in no cluster), joining, running, or stopped with an error. Transitions between
/// phases run one at a time.
/// </summary>
public sealed class NodeHost : IAsyncDisposable
{
    private const string SupersededText =
        "The cluster was recovered without this node. The node stops its instances, keeps their data, and rejoins.";

    private static readonly TimeSpan SessionTasksTimeout = TimeSpan.FromSeconds(5);

    private readonly Func<IWorkloads> _workloads;
    private readonly ConcurrentDictionary<Task, bool> _sessionTasks = new();
    private readonly AsyncLock _lock = new();
    private readonly TaskCompletionSource<Exception> _fatal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly RejoinTask _rejoin = new();
    private volatile ClusterSession? _session;
    private volatile NodeIdentity? _identity;
    private readonly Task<NodeIdentity>? _loading;
    private StatePreloader? _preloadedState;

    /// <param name="workloads">
    /// Returns the agent, which runs this node's instances. This is a callback because the agent depends on this object and is
    /// created later.
    /// </param>
    public NodeHost(DaemonOptions options, TimeProvider clock, ILogger logger, Func<IWorkloads> workloads)
    {
        _workloads = workloads;
        (Options, OwnAddress, Clock, Logger, CloneDetector) = (
            options,
            new OwnAddress(options, clock),
            clock,
            logger,
            new CloneDetector(clock)
        );
        Folder = DataFolder.Create(options.DataDir, options.IdentityDir);
        IdentityFolder = new IdentityFolder(Folder.IdentityPath);
        Audit = new AuditQueue(
            Path.Combine(Folder.Path, "audit-queue"),
            () => (_session?.NodeName ?? options.Name, _session?.Time.NowMs ?? clock.GetUtcNow().ToUnixTimeMilliseconds()),
            logger
        );
        if (IdentityFolder.Exists)
        {
            // The local socket accepts requests before the state is loaded. A node that is already in a cluster must reject
            // 'pryvd init' during that time, so set the phase to Joining now.
            (Phase, Error) = (NodePhase.Joining, "The daemon is starting and is loading its log and state.");

            // Load and verify keys and certificates while the ports are being opened.
            _loading = Task.Run(IdentityFolder.Load);
            _preloadedState = HasState ? StatePreloader.Start(Folder) : null;
        }
    }

    public DaemonOptions Options { get; }

    /// <summary>Tracks the address at which peers reach this node.</summary>
    public OwnAddress OwnAddress { get; }

    /// <summary>The host:port at which peers currently reach this node.</summary>
    public string Address => OwnAddress.Current;

    public TimeProvider Clock { get; }

    public CloneDetector CloneDetector { get; }

    /// <summary>Outlasts the sessions, because a node also calls hidden peers while it starts or rejoins.</summary>
    internal PeerDialer Dialer { get; } = new(TimeProvider.System);

    /// <summary>Cancelled when the daemon shuts down.</summary>
    internal CancellationToken Stopping => _stop.Token;

    public ILogger Logger { get; }

    public DataFolder Folder { get; }

    internal AuditQueue Audit { get; }

    /// <summary>The configured and the detected tags. They are detected once, so that no passing error displaces an instance.</summary>
    internal Model.TagSet Tags => field ??= LocalNodeInfo.TagsOf(Options, Folder);

    public IdentityFolder IdentityFolder { get; }

    public NodePhase Phase
    {
        get;
        private set
        {
            field = value;
            PhaseChanged?.Invoke();
        }
    } = NodePhase.New;

    /// <summary>Why the node is not running normally, or empty.</summary>
    public string Error { get; private set; } = "";

    /// <summary>
    /// The node's current cluster session, or null if there is none. After an error has stopped the node, the session stays
    /// available as long as the cluster state can still be read.
    /// </summary>
    public ClusterSession? Session => _session;

    /// <summary>The epoch of this node's log, if the node could not start because that epoch has ended.</summary>
    internal Epoch? EndedEpoch { get; private set; }

    /// <summary>The node's keys and certificates, or null while the node is in no cluster.</summary>
    public NodeIdentity? Identity => _session?.Identity ?? _identity;

    /// <summary>The condition that impairs this node, such as a full disk, or null.</summary>
    public Model.NodeCondition? Condition { get; set; }

    /// <summary>Returns what the nodes have reported to this node as the leader, or null.</summary>
    internal Func<Health.ClusterView?> ReadView { get; set; } = () => null;

    /// <summary>Completes when the process must exit because of an unrecoverable failure.</summary>
    public Task<Exception> Fatal => _fatal.Task;

    /// <summary>Raised when <see cref="Phase"/> changes.</summary>
    public event Action? PhaseChanged;

    /// <summary>Raised when a ClusterSession has started, so that its background tasks can start.</summary>
    public event Action<ClusterSession>? Started;

    public IWorkloads Workloads => _workloads();

    /// <summary>Returns the running ClusterSession.</summary>
    /// <exception cref="Grpc.Core.RpcException">The node is not running in a cluster.</exception>
    public ClusterSession RequireSession() =>
        Phase switch
        {
            NodePhase.Running when _session is { } session => session,
            NodePhase.Running => throw Errors.NoLeader("This node's cluster membership is changing"),
            NodePhase.Stopped => throw Errors.Stopped(Error),
            NodePhase.Joining => throw Errors.NoLeader("This node is still joining its cluster"),
            _ => throw Errors.NotInCluster(),
        };

    /// <summary>Returns the object through which this node runs as a Raft member.</summary>
    /// <exception cref="NotLeaderException">The node is not a Raft member.</exception>
    public MemberSession RequireMember() => RequireSession() as MemberSession ?? throw new NotLeaderException();

    /// <summary>
    /// Returns the local store of the cluster state, for reads that may be outdated. This works even if the node has stopped
    /// applying commands.
    /// </summary>
    public StateStore RequireStore() => _session?.Store ?? RequireSession().Store;

    /// <summary>
    /// Starts the node from its data folder. A node that belongs to a cluster resumes its membership, or rejoins if its log is
    /// lost.
    /// </summary>
    public async Task StartAsync()
    {
        using var lockScope = await _lock.AcquireAsync();
        if (_session is not null)
        {
            // This node was already started by an init or join request.
            return;
        }

        if (!IdentityFolder.Exists)
        {
            Logger.LogInformation(
                "This node is not in a cluster yet; create one with 'pryvd init' or join one with 'pryvd join'"
            );
            return;
        }

        await ResumeAsync(_loading is null ? IdentityFolder.Load() : await _loading);
    }

    /// <summary>
    /// Runs an operation that changes this node's membership, such as a join. Only one such operation runs at a time. If it fails
    /// halfway, the node resumes from the contents of the data folder.
    /// </summary>
    public async Task<T> ChangeAsync<T>(Func<Task<T>> step)
    {
        using var lockScope = await _lock.AcquireAsync();
        await DisposePreloadedStateAsync();
        var (hadSession, hadIdentity) = (_session is not null, IdentityFolder.Exists);
        try
        {
            return await step();
        }
        catch (Exception failure) when (IsIncomplete(hadSession, hadIdentity))
        {
            await ResumeAfterFailureAsync(failure);
            throw;
        }
    }

    /// <summary>
    /// Starts taking part in the cluster. The content of the data folder determines whether the node runs as a Raft member or as
    /// an observer. The caller must hold the lock for membership changes.
    /// </summary>
    public Task StartSessionAsync() => StartSessionAsync(IdentityFolder.Load());

    private async Task StartSessionAsync(NodeIdentity identity)
    {
        var context = new SessionContext(
            Folder,
            identity,
            new PeerAddressFile(Folder.PeersPath, identity.Cluster.NodeId),
            OwnAddress,
            Options.Datacenter,
            Clock,
            Logger
        )
        {
            Preloader = _preloadedState,
            RunId = CloneDetector.RunId,
            Dialer = Dialer,
        };
        try
        {
            _session = await SessionFactory.OpenAsync(this, context, _stop.Token);
        }
        catch (SessionException error)
        {
            Logger.Log(
                error.Message == Error || error.IsSuperseded ? LogLevel.Debug : LogLevel.Error,
                "This node cannot start: {Problem}",
                error.Message
            );
            (_identity, EndedEpoch, Phase, Error) = (identity, error.EndedEpoch, NodePhase.Stopped, error.Message);
            DuplicateNodeCheck.HandleStartFailure(error, this, context);
            return;
        }
        finally
        {
            await DisposePreloadedStateAsync();
        }

        var session = _session;
        await session.RestoreAddressAsync();
        (_identity, Phase, Error) = (identity, NodePhase.Running, "");
        _ = WatchAsync(session);
        Started?.Invoke(session);
    }

    /// <summary>
    /// Stops the node's participation in the cluster without deleting any data. The caller must hold the membership lock.
    /// </summary>
    public async Task StopSessionAsync()
    {
        if (_session is { } session)
        {
            // The session may have renewed the certificate.
            _identity = session.Identity;
            _session = null;
            await session.DisposeAsync();
        }
    }

    /// <summary>Reports an unrecoverable failure, which makes the process exit.</summary>
    public void Fail(Exception failure) => _fatal.TrySetResult(failure);

    /// <summary>Cancels a rejoin in progress, so that it cannot overwrite the data of a later init or join.</summary>
    public Task CancelRejoinAsync() => _rejoin.CancelAsync();

    /// <summary>Records why the node has not joined or rejoined a cluster yet.</summary>
    public void SetError(string error)
    {
        if (Phase is NodePhase.New or NodePhase.Joining)
        {
            Error = error;
        }
    }

    /// <summary>Marks the node as not being in any cluster. The caller must hold the membership lock.</summary>
    public void ResetToNew() => (_identity, EndedEpoch, Phase, Error) = (null, null, NodePhase.New, "");

    /// <summary>
    /// Stops the node's participation in the cluster and puts the node into the stopped phase with the given error.
    /// </summary>
    public async Task RetireAsync(ClusterSession session, string error)
    {
        using var lockScope = await _lock.AcquireAsync();
        if (_session == session && Phase == NodePhase.Running)
        {
            session.Stop();
            (Phase, Error) = (NodePhase.Stopped, error);
            Logger.LogError("This node has stopped: {Problem}", error);
        }
    }

    /// <summary>
    /// Awaits a background task of the given ClusterSession. If the task fails while that session is still running, the process
    /// exits.
    /// </summary>
    internal async Task SuperviseAsync(ClusterSession session, Task duty)
    {
        _sessionTasks[duty] = true;
        try
        {
            await duty;
        }
        catch (Exception failure)
        {
            if (session.Ended.IsCompleted)
            {
                Logger.LogDebug(failure, "A background task ended because the node's cluster session closed");
            }
            else
            {
                _fatal.TrySetResult(failure);
            }
        }
        finally
        {
            _sessionTasks.TryRemove(duty, out _);
        }
    }

    /// <summary>
    /// Waits for the background tasks of a stopped session, which may still be writing to the data folder. The wait is limited,
    /// because a task may be blocked in a call to another machine.
    /// </summary>
    internal Task WaitForSessionTasksAsync() =>
        Task.WhenAny(Task.WhenAll(_sessionTasks.Keys), Task.Delay(SessionTasksTimeout, Clock));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _rejoin.CancelAsync();
        using (await _lock.AcquireAsync())
        {
            await DisposePreloadedStateAsync();
            await StopSessionAsync();
        }

        Audit.Close();
        _stop.Dispose();
    }

    /// <summary>
    /// Resets a node outside the Raft group after the cluster was recovered or restored. Its copy of the cluster state may
    /// contain discarded changes, so the copy is moved aside and downloaded again.
    /// </summary>
    internal async Task ResetForNewEpochAsync(ObserverSession session, Epoch epoch)
    {
        try
        {
            using var lockScope = await _lock.AcquireAsync();
            if (_session != session || epoch <= session.Epoch)
            {
                return;
            }

            Logger.LogWarning(
                "The cluster is in epoch {Epoch}; setting aside the local state of epoch {Old} and downloading the "
                    + "current state",
                epoch.Value,
                session.Epoch.Value
            );
            Phase = NodePhase.Joining;
            await StopSessionAsync();
            PreviousMembershipData.MoveAside(Folder, "before-epoch", Clock.GetUtcNow());
            ObserverMarker.Write(Folder, epoch);
            await StartSessionAsync();
        }
        catch (Exception failure)
        {
            _fatal.TrySetResult(failure);
        }
    }

    /// <summary>
    /// Rejoins the cluster after this node's disk turned out to be restored from an old image. Ends the current ClusterSession
    /// but leaves the instances running.
    /// </summary>
    internal async Task RejoinWithOldDiskAsync(ClusterSession session, SessionException error)
    {
        try
        {
            using var lockScope = await _lock.AcquireAsync();
            if (_session == session && Phase == NodePhase.Running)
            {
                Phase = NodePhase.Joining;
                await StopSessionAsync();
                StartRejoin(error.Message, error.DiskMs ?? 0);
            }
        }
        catch (Exception failure)
        {
            _fatal.TrySetResult(failure);
        }
    }

    /// <summary>Ends the session of a member that has heard of a later epoch. A sole voter then rejoins.</summary>
    internal async Task EndEpochAsync(MemberSession session, Epoch newer)
    {
        try
        {
            var error = StartCheck.OldEpochError(session.Epoch, newer, session.IsOnlyVoter, session.Context);
            if (!error.IsSuperseded)
            {
                await RetireAsync(session, error.Message);
                return;
            }

            using var lockScope = await _lock.AcquireAsync();
            if (_session == session && Phase == NodePhase.Running)
            {
                Phase = NodePhase.Joining;
                await StopSessionAsync();
                Supersede();
            }
        }
        catch (Exception failure)
        {
            _fatal.TrySetResult(failure);
        }
    }

    /// <summary>
    /// Gives up the log of an ended epoch, and rejoins. The marker keeps a later start from using that log, even if no peer
    /// answers then. The caller must hold the membership lock.
    /// </summary>
    internal void Supersede()
    {
        try
        {
            DurableFile.Write(Folder.SupersededPath, [], PrivateFile.Owner);
        }
        catch (IOException failure)
        {
            Logger.LogWarning("Could not record that the cluster was recovered without this node: {Reason}", failure.Message);
        }

        StartRejoin(SupersededText, isSuperseded: true);
    }

    private bool HasState =>
        !File.Exists(Folder.SupersededPath)
        && (DurableLog.Exists(new LibcDisk(Folder.LogPath)) || File.Exists(Folder.ObserverPath));

    /// <summary>
    /// Discards the cluster state that was preloaded at daemon startup, which only the first ClusterSession can use. The caller
    /// must hold the membership lock.
    /// </summary>
    private async Task DisposePreloadedStateAsync()
    {
        if (_preloadedState is { } preloaded)
        {
            _preloadedState = null;
            await preloaded.DisposeAsync();
        }
    }

    private async Task ResumeAsync(NodeIdentity identity)
    {
        _identity = identity;
        if (HasState)
        {
            await StartSessionAsync(identity);
        }
        else if (File.Exists(Folder.SupersededPath))
        {
            StartRejoin(SupersededText, isSuperseded: true);
        }
        else
        {
            StartRejoin("The log or state is missing, but the certificate exists. Rejoining the cluster.");
        }
    }

    internal void StartRejoin(string reason, long diskMs = 0, bool isSuperseded = false)
    {
        (Phase, Error) = (NodePhase.Joining, reason);
        Logger.LogWarning("{Reason}", reason);
        _rejoin.Start(stop => RejoinAsync(diskMs, isSuperseded, stop));
    }

    /// <summary>
    /// Returns true if a failed join or leave got partway: it stopped the ClusterSession, installed or deleted certificates, or
    /// cancelled a rejoin.
    /// </summary>
    private bool IsIncomplete(bool hadSession, bool hadIdentity) =>
        _session is null
        && (hadSession || hadIdentity != IdentityFolder.Exists || (Phase == NodePhase.Joining && !_rejoin.IsRunning));

    /// <summary>
    /// If a failed join or leave left the node's ClusterSession stopped, starts it again. Otherwise the node would seem to run
    /// but not take part in the cluster. If that fails too, the process exits.
    /// </summary>
    private async Task ResumeAfterFailureAsync(Exception failure)
    {
        Logger.LogWarning("A change of this node's membership failed: {Reason}", failure.Message);
        try
        {
            if (IdentityFolder.Exists)
            {
                await ResumeAsync(IdentityFolder.Load());
            }
            else
            {
                ResetToNew();
            }
        }
        catch (Exception resumeFailure)
        {
            _fatal.TrySetResult(resumeFailure);
        }
    }

    private async Task RejoinAsync(long diskMs, bool isSuperseded, CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, cancel);
        try
        {
            if (isSuperseded)
            {
                await Workloads.StopInstancesAsync();
                await WaitForSessionTasksAsync();
            }

            await RejoinFlow.RunAsync(this, diskMs, isSuperseded, stop.Token);
            using var lockScope = await _lock.AcquireAsync();
            await StartSessionAsync();
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            Logger.LogInformation("Stopped while rejoining");
        }
        catch (SessionException error)
        {
            (Phase, Error) = (NodePhase.Stopped, error.Message);
            Logger.LogError("This node cannot rejoin: {Problem}", error.Message);
        }
        catch (Exception failure)
        {
            _fatal.TrySetResult(failure);
        }
    }

    /// <summary>
    /// Waits for the cluster session to end, and exits the process if it failed. In two cases the daemon stays up to report the
    /// error instead: a command needs a newer pryvd version, or this node's state differs from the cluster's. A TimeoutException
    /// is ignored, because waiting for disk space during a stop can cause one.
    /// </summary>
    private async Task WatchAsync(ClusterSession session)
    {
        var failed = session.Store.Failed;
        var first = await Task.WhenAny(session.Ended, failed);
        var failure = first == failed ? await failed : await session.Ended;
        switch (failure)
        {
            case null or TimeoutException:
                break;
            case NewerCommandException or PullDivergedException:
                await RetireAsync(session, failure.Message);
                break;
            default:
                _fatal.TrySetResult(failure);
                break;
        }
    }
}
