using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Peers.Places;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Sessions.Pulling;
using Pryvd.Store;

namespace Pryvd.Membership;

/// <summary>
/// Owns the daemon's membership phase: new (in no cluster), joining, running, or stopped with an error. Transitions between
/// phases run one at a time.
/// </summary>
public sealed class NodeHost : IAsyncDisposable
{
    private readonly Func<IWorkloads> _workloads;
    private readonly Turns _turns = new();
    private readonly TaskCompletionSource<Exception> _fatal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly Rejoining _rejoining = new();
    private volatile ClusterSession? _session;
    private volatile NodeIdentity? _identity;
    private readonly Task<NodeIdentity>? _loading;
    private StateAhead? _ahead;

    /// <param name="workloads">Returns the agent, which is created after the host because it needs the host itself.</param>
    public NodeHost(DaemonOptions options, TimeProvider clock, ILogger logger, Func<IWorkloads> workloads)
    {
        _workloads = workloads;
        (Options, Own, Clock, Logger, Copy) = (options, new OwnAddress(options, clock), clock, logger, new SeenCopy(clock));
        Folder = DataFolder.Of(options.DataDir, options.IdentityDir);
        IdentityFolder = new IdentityFolder(Folder.IdentityPath);
        if (IdentityFolder.Exists)
        {
            // The socket answers before the log and state are loaded. A node with an identity must not look new during that time,
            // or it would accept an init.
            (Standing, Problem) = (NodeStanding.Joining, "The daemon is starting and is loading its log and state.");

            // Load and verify keys and certificates while the ports are being opened.
            _loading = Task.Run(IdentityFolder.Load);
            _ahead = HasState ? StateAhead.Begin(Folder) : null;
        }
    }

    public DaemonOptions Options { get; }

    /// <summary>Tracks the address at which peers reach this node.</summary>
    public OwnAddress Own { get; }

    /// <summary>The host:port at which peers currently reach this node.</summary>
    public string Address => Own.Current;

    public TimeProvider Clock { get; }

    public SeenCopy Copy { get; }

    /// <summary>Cancelled when the daemon shuts down.</summary>
    internal CancellationToken Ending => _stop.Token;

    public ILogger Logger { get; }

    public DataFolder Folder { get; }

    public IdentityFolder IdentityFolder { get; }

    public NodeStanding Standing
    {
        get;
        private set
        {
            field = value;
            StandingChanged?.Invoke();
        }
    } = NodeStanding.New;

    /// <summary>Why the node is not running normally, or empty.</summary>
    public string Problem { get; private set; } = "";

    /// <summary>Null unless the node is running in a cluster, or has stopped with its state still readable.</summary>
    public ClusterSession? Session => _session;

    /// <summary>Null while the node is in no cluster.</summary>
    public NodeIdentity? Identity => _session?.Identity ?? _identity;

    /// <summary>The condition that impairs this node, such as a full disk, or null.</summary>
    public Model.NodeTrouble? Trouble { get; set; }

    /// <summary>Completes when the process must exit because of an unrecoverable failure.</summary>
    public Task<Exception> Fatal => _fatal.Task;

    /// <summary>Raised when <see cref="Standing"/> changes.</summary>
    public event Action? StandingChanged;

    /// <summary>Raised when a session has started, so that its background tasks can start.</summary>
    public event Action<ClusterSession>? Started;

    public IWorkloads Workloads => _workloads();

    /// <summary>Returns the running session.</summary>
    /// <exception cref="Grpc.Core.RpcException">The node is not running in a cluster.</exception>
    public ClusterSession RequireSession() => Standing switch
    {
        NodeStanding.Running when _session is { } session => session,
        NodeStanding.Running => throw Errors.NoLeader("This node's cluster membership is changing"),
        NodeStanding.Stopped => throw Errors.Stopped(Problem),
        NodeStanding.Joining => throw Errors.NoLeader("This node is still joining its cluster"),
        _ => throw Errors.NotInCluster(),
    };

    /// <summary>Returns the running member session.</summary>
    /// <exception cref="NotLeaderException">The node is not a member.</exception>
    public MemberSession RequireMember() => RequireSession() as MemberSession ?? throw new NotLeaderException();

    /// <summary>Returns the state for stale reads, even if the node has stopped applying commands.</summary>
    public StateStore RequireStore() => _session?.Store ?? RequireSession().Store;

    /// <summary>Resumes from the data folder, which holds no membership, a complete one, or one that has lost its log.</summary>
    public async Task StartAsync()
    {
        using var turn = await _turns.TakeAsync();
        if (_session is not null)
        {
            // An init or join over the socket has already started a session.
            return;
        }

        if (!IdentityFolder.Exists)
        {
            Logger.LogInformation("This node is not in a cluster yet; create one with 'pryvd init' or join one with 'pryvd join'");
            return;
        }

        await TakeUpAsync(_loading is null ? IdentityFolder.Load() : await _loading);
    }

    /// <summary>
    /// Runs a step that changes this node's membership. Steps run one at a time. If a step fails halfway, the node resumes from
    /// the contents of the data folder.
    /// </summary>
    public async Task<T> ChangeAsync<T>(Func<Task<T>> step)
    {
        using var turn = await _turns.TakeAsync();
        await DropAheadAsync();
        var (ran, belonged) = (_session is not null, IdentityFolder.Exists);
        try
        {
            return await step();
        }
        catch (Exception failure) when (IsHalfWay(ran, belonged))
        {
            await TakeUpAgainAsync(failure);
            throw;
        }
    }

    /// <summary>
    /// Starts a member or observer session, depending on the data folder. Must be called within a membership step.
    /// </summary>
    public Task StartSessionAsync() => StartSessionAsync(IdentityFolder.Load());

    private async Task StartSessionAsync(NodeIdentity identity)
    {
        var parts = new SessionParts(
            Folder, identity, new PeerBook(Folder.PeersPath, identity.Cluster.NodeId), Own, Options.Datacenter, Clock, Logger) { Ahead = _ahead, Run = Copy.OwnRun };
        try
        {
            _session = await SessionOpening.OpenAsync(this, parts, _stop.Token);
        }
        catch (SessionException problem)
        {
            Logger.Log(problem.Message == Problem ? LogLevel.Debug : LogLevel.Error, "This node cannot start: {Problem}", problem.Message);
            (_identity, Standing, Problem) = (identity, NodeStanding.Stopped, problem.Message);
            GivingWay.After(problem, this, parts);
            return;
        }
        finally
        {
            await DropAheadAsync();
        }

        var session = _session;
        await session.RecallAddressAsync();
        (_identity, Standing, Problem) = (identity, NodeStanding.Running, "");
        _ = WatchAsync(session);
        Started?.Invoke(session);
    }

    /// <summary>Stops the session and keeps the data on disk. Must be called within a membership step.</summary>
    public async Task StopSessionAsync()
    {
        if (_session is { } session)
        {
            _session = null;
            await session.DisposeAsync();
        }
    }

    /// <summary>Reports an unrecoverable failure, which makes the process exit.</summary>
    public void Fail(Exception failure) => _fatal.TrySetResult(failure);

    /// <summary>Cancels a rejoin in progress, so that it cannot write into a membership that starts later.</summary>
    public Task EndRejoiningAsync() => _rejoining.EndAsync();

    /// <summary>Records why the node has not joined or rejoined a cluster yet.</summary>
    public void Explain(string problem)
    {
        if (Standing is NodeStanding.New or NodeStanding.Joining)
        {
            Problem = problem;
        }
    }

    /// <summary>Marks the node as not being in any cluster. Must be called within a membership step.</summary>
    public void BecomeNew() => (_identity, Standing, Problem) = (null, NodeStanding.New, "");

    /// <summary>Stops the session because this node can no longer continue as this member.</summary>
    public async Task RetireAsync(ClusterSession session, string problem)
    {
        using var turn = await _turns.TakeAsync();
        if (_session == session && Standing == NodeStanding.Running)
        {
            session.Stop();
            (Standing, Problem) = (NodeStanding.Stopped, problem);
            Logger.LogError("This node has stopped: {Problem}", problem);
        }
    }

    /// <summary>Awaits a background task of a session. If the task fails before the session ends, the process exits.</summary>
    internal async Task SuperviseAsync(ClusterSession session, Task duty)
    {
        try
        {
            await duty;
        }
        catch (Exception failure)
        {
            if (session.Ended.IsCompleted)
            {
                Logger.LogDebug(failure, "A background task ended together with its session");
            }
            else
            {
                _fatal.TrySetResult(failure);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _rejoining.EndAsync();
        using (await _turns.TakeAsync())
        {
            await DropAheadAsync();
            await StopSessionAsync();
        }

        _stop.Dispose();
    }

    /// <summary>
    /// Handles a recovery or restore of the cluster. The observer's state may contain changes that were discarded, so it is moved
    /// aside and downloaded again.
    /// </summary>
    internal async Task BeginAnewAsync(ObserverSession session, Epoch epoch)
    {
        try
        {
            using var turn = await _turns.TakeAsync();
            if (_session != session || epoch <= session.Epoch)
            {
                return;
            }

            Logger.LogWarning("The cluster is in epoch {Epoch}; moving the state of epoch {Old} aside and downloading it again", epoch.Value, session.Epoch.Value);
            Standing = NodeStanding.Joining;
            await StopSessionAsync();
            Leftovers.MoveAside(Folder, "before-epoch", Clock.GetUtcNow());
            ObserverMark.Write(Folder, epoch);
            await StartSessionAsync();
        }
        catch (Exception failure)
        {
            _fatal.TrySetResult(failure);
        }
    }

    /// <summary>Ends a session whose disk turned out to be an older image, and rejoins. Running instances are not stopped.</summary>
    internal async Task RejoinWithOldDiskAsync(ClusterSession session, SessionException problem)
    {
        try
        {
            using var turn = await _turns.TakeAsync();
            if (_session == session && Standing == NodeStanding.Running)
            {
                Standing = NodeStanding.Joining;
                await StopSessionAsync();
                ComeBack(problem.Message, problem.DiskMs ?? 0);
            }
        }
        catch (Exception failure)
        {
            _fatal.TrySetResult(failure);
        }
    }

    private bool HasState => DurableLog.Exists(new LibcDisk(Folder.LogPath)) || File.Exists(Folder.ObserverPath);

    /// <summary>Only the first session can use the preloaded state. Must be called within a membership step.</summary>
    private async Task DropAheadAsync()
    {
        if (_ahead is { } ahead)
        {
            _ahead = null;
            await ahead.DisposeAsync();
        }
    }

    private async Task TakeUpAsync(NodeIdentity identity)
    {
        _identity = identity;
        if (HasState)
        {
            await StartSessionAsync(identity);
        }
        else
        {
            ComeBack("The log or state is missing, but the certificate exists. Rejoining the cluster.");
        }
    }

    internal void ComeBack(string why, long diskMs = 0)
    {
        (Standing, Problem) = (NodeStanding.Joining, why);
        Logger.LogWarning("{Reason}", why);
        _rejoining.Begin(stop => RejoinAsync(diskMs, stop));
    }

    /// <summary>
    /// Returns true if a failed step left the node in between: it stopped the session, added or removed the identity, or
    /// cancelled a rejoin.
    /// </summary>
    private bool IsHalfWay(bool ran, bool belonged) =>
        _session is null && (ran || belonged != IdentityFolder.Exists || (Standing == NodeStanding.Joining && !_rejoining.IsRunning));

    /// <summary>
    /// Resumes after a step failed with the session stopped, so that the node does not falsely appear to be running. If resuming
    /// fails too, the process exits.
    /// </summary>
    private async Task TakeUpAgainAsync(Exception failure)
    {
        Logger.LogWarning("A change of this node's membership failed: {Reason}", failure.Message);
        try
        {
            if (IdentityFolder.Exists)
            {
                await TakeUpAsync(IdentityFolder.Load());
            }
            else
            {
                BecomeNew();
            }
        }
        catch (Exception worse)
        {
            _fatal.TrySetResult(worse);
        }
    }

    private async Task RejoinAsync(long diskMs, CancellationToken given)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, given);
        try
        {
            await RejoinFlow.RunAsync(this, diskMs, stop.Token);
            using var turn = await _turns.TakeAsync();
            await StartSessionAsync();
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            Logger.LogInformation("Stopped while rejoining");
        }
        catch (SessionException problem)
        {
            (Standing, Problem) = (NodeStanding.Stopped, problem.Message);
            Logger.LogError("This node cannot rejoin: {Problem}", problem.Message);
        }
        catch (Exception failure)
        {
            _fatal.TrySetResult(failure);
        }
    }

    /// <summary>
    /// Handles the end of a session. After a command of a newer version or a diverged state, the daemon stays up to report the
    /// error. A TimeoutException is ignored: a session that was stopped may have been waiting for disk space. Any other failure
    /// makes the process exit.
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
