using System.Collections.Concurrent;
using System.Diagnostics;
using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Replication;

namespace Pryv.Consensus.Runner;

/// <summary>
/// Runs a Raft replica on four threads: one for the Raft logic, one for the log, one for the state machine, and one for
/// checkpoints and snapshots. A failure on any thread stops the member permanently, and <see cref="Ended"/> gives the reason.
/// </summary>
public sealed partial class ReplicaRunner : IDisposable
{
    private const int MaxMessages = 16 * 1024;
    private const int MaxProposals = 16 * 1024;

    private readonly Replica _replica;
    private readonly DurableLog _log;
    private readonly IStateMachine _stateMachine;
    private readonly ITransport _transport;
    private readonly TimeSpan _tick;
    private readonly Inbox _inbox = new(MaxMessages);
    private readonly WorkQueue<ReplicaEffect> _logQueue;
    private readonly WorkQueue<ReplicaEffect> _applyQueue;
    private readonly WorkQueue<ReplicaEffect> _snapshotQueue;
    private readonly Thread _thread;
    private readonly ConcurrentDictionary<long, TaskCompletionSource<ProposalResult>> _proposals = new();
    private readonly ReadRounds _reads;
    private readonly RoundTrips _roundTrips;
    private readonly WriteTimes _writeTimes;
    private readonly TaskCompletionSource<Exception?> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private long _token;
    private TaskCompletionSource<LogIndex?>? _question;
    private volatile ReplicaStatus _status;
    private Configuration? _carriedFor;

    /// <summary>Creates the runner. It does nothing until <see cref="Start"/> is called.</summary>
    /// <param name="log">Owned by the caller, who disposes it after the runner.</param>
    /// <param name="stateMachine">The state machine, which the caller still owns.</param>
    /// <param name="transport">The transport for Raft messages, which the caller still owns.</param>
    /// <param name="options">The timing settings and limits.</param>
    /// <param name="tick">How long a tick is.</param>
    /// <param name="seed">The random seed for election timeouts. Must differ between members.</param>
    public ReplicaRunner(
        DurableLog log,
        IStateMachine stateMachine,
        ITransport transport,
        ReplicaOptions options,
        TimeSpan tick,
        ulong seed
    )
    {
        (_log, _stateMachine, _transport, _tick) = (log, stateMachine, transport, tick);
        _replica = new Replica(
            log.Identity,
            log,
            log.Base,
            log.Configurations,
            log.HardState,
            stateMachine.Applied,
            options,
            seed
        );
        _reads = new ReadRounds(AskForIndex);
        _roundTrips = new RoundTrips(RoundTripSamples);
        _writeTimes = new WriteTimes(WriteSamples);
        _status = ReadStatus();
        UpdateTransport();
        _logQueue = new WorkQueue<ReplicaEffect>("raft-log", OnLogWork, Fail);
        _applyQueue = new WorkQueue<ReplicaEffect>("raft-apply", OnApplyWork, Fail);
        _snapshotQueue = new WorkQueue<ReplicaEffect>("raft-snapshot", OnSnapshotWork, Fail, inBackground: true);
        _thread = new Thread(Run) { Name = "raft", IsBackground = true };
    }

    /// <summary>
    /// Raised on the replica's thread when leader, term, role or configuration changes, and when the configuration is committed.
    /// Handlers must be quick.
    /// </summary>
    public event Action<ReplicaStatus>? Changed;

    /// <summary>Completes with the exception if the Raft member fails, or with null if it is stopped normally.</summary>
    public Task<Exception?> Ended => _ended.Task;

    public ReplicaStatus Status => _status;

    public Samples FlushSamples { get; } = new();

    public Samples RoundTripSamples { get; } = new();

    /// <summary>Write latencies on the leader, measured from the proposal of a command to its result.</summary>
    public Samples WriteSamples { get; } = new();

    /// <summary>The time taken to apply each batch of entries.</summary>
    public Samples ApplySamples { get; } = new();

    /// <summary>When the replica's thread last finished a step, for a watchdog.</summary>
    public long LastStepTimestamp => Volatile.Read(ref _lastStep);

    /// <summary>
    /// The error message if the log cannot accept writes because its disk is full, and otherwise null. Writes resume
    /// automatically when space is available.
    /// </summary>
    public string? LogRefusal => _refusal;

    /// <summary>How long the current disk operation on the log has been running, or zero if there is none.</summary>
    public TimeSpan DiskSilence => _logQueue.UnderWay;

    private long _lastStep;

    /// <summary>
    /// Starts participating in the Raft cluster. Handlers added to <see cref="Changed"/> before this call receive every change.
    /// </summary>
    public void Start() => _thread.Start();

    public void Receive(Message message) => _inbox.Add(new ReplicaEvent.Received(message));

    /// <summary>
    /// Proposes a command. Completes when this member has applied the command or knows that it was rejected. The caller resumes
    /// on the thread that applies entries. It may reply to its client there, but must move longer work to another thread.
    /// </summary>
    public Task<ProposalResult> ProposeAsync(ReadOnlyMemory<byte> command) =>
        _proposals.Count >= MaxProposals
            ? Task.FromResult(new ProposalResult(ProposalStatus.Busy, LogIndex.Zero, null, "too many proposals are under way"))
            : Ask(token =>
            {
                _writeTimes.Begin(token);
                return new ReplicaEvent.Proposed(token, command);
            });

    public Task<ProposalResult> ChangeAsync(IReadOnlyCollection<MemberChange> changes) =>
        Ask(token => new ReplicaEvent.ChangeAsked(token, changes));

    public Task<ProposalResult> RemoveAsync(MemberId member) => Ask(token => new ReplicaEvent.RemovalAsked(token, member));

    public Task<ProposalResult> TransferAsync(MemberId target) => Ask(token => new ReplicaEvent.TransferAsked(token, target));

    /// <summary>Changes the heartbeat interval and election timeout, which are given in whole ticks.</summary>
    public void SetTiming(RaftOptions timing) =>
        _inbox.Add(new ReplicaEvent.TimingChanged(timing.HeartbeatTicks, timing.ElectionTicks));

    public void SetPolicy(AutopilotPolicy policy) => _inbox.Add(new ReplicaEvent.PolicyChanged(policy));

    /// <summary>
    /// Completes when the local state includes all writes that were acknowledged before this call. Returns null if that cannot be
    /// confirmed now.
    /// </summary>
    public Task<LogIndex?> ReadIndexAsync() => _reads.NextAsync();

    /// <summary>
    /// Reads the applied entries after an index from the log files. Returns at least one entry if any exists, or null if the
    /// entries were compacted. Thread-safe. A read error stops the Raft member.
    /// </summary>
    public IReadOnlyList<Entry>? ReadApplied(LogIndex after, int maxBytes)
    {
        var applied = _status.Applied;
        try
        {
            return after >= applied ? [] : _log.TryRead(after, applied, maxBytes);
        }
        catch (Exception failure) when (failure is DiskException or LogDamageException)
        {
            Fail(failure);
            throw;
        }
    }

    public void Dispose()
    {
        _inbox.Stop();
        if (Thread.CurrentThread != _thread && !_thread.ThreadState.HasFlag(System.Threading.ThreadState.Unstarted))
        {
            _thread.Join();
        }

        _snapshotQueue.Dispose();
        _applyQueue.Dispose();
        _logQueue.Dispose();
        End(null);
    }

    /// <summary>
    /// Sends a request to the replica's thread and waits for the reply. A unique token links the reply to the request; see
    /// <see cref="Answer"/>.
    /// </summary>
    private Task<ProposalResult> Ask(Func<long, ReplicaEvent> question)
    {
        var token = Interlocked.Increment(ref _token);
        var done = new TaskCompletionSource<ProposalResult>();
        _proposals[token] = done;
        if (_ended.Task.IsCompleted)
        {
            done.TrySetResult(Stopped);
        }

        _inbox.Add(question(token));
        return done.Task;
    }

    /// <summary>Requests a read index. Only one such request is in flight at a time; see <see cref="ReadRounds"/>.</summary>
    private Task<LogIndex?> AskForIndex()
    {
        var question = new TaskCompletionSource<LogIndex?>(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _question, question);
        if (_ended.Task.IsCompleted)
        {
            question.TrySetResult(null);
        }

        _inbox.Add(new ReplicaEvent.ReadAsked(Interlocked.Increment(ref _token)));
        return question.Task;
    }

    private void Answer(ReplicaEffect.ProposalDone done)
    {
        _writeTimes.End(done.Token, done.Status == ProposalStatus.Applied);
        if (_proposals.TryRemove(done.Token, out var proposer))
        {
            proposer.TrySetResult(new ProposalResult(done.Status, done.Index, done.Result, done.Reason));
        }
    }

    /// <summary>
    /// Resumes the waiting caller on the thread pool. The current thread must not be delayed, and may hold resources that the
    /// caller needs.
    /// </summary>
    private void AnswerOnPool(ReplicaEffect.ProposalDone done) =>
        ThreadPool.UnsafeQueueUserWorkItem(Answer, done, preferLocal: false);

    private static ProposalResult Stopped { get; } = new(ProposalStatus.Unknown, LogIndex.Zero, null, "the node is stopping");

    private void Run()
    {
        try
        {
            var batch = new List<ReplicaEvent>();
            var clock = new TickClock(_tick);
            var due = 1;
            while (_inbox.Take(ref batch, clock.MillisecondsLeft(due, _replica.Core.MostTicksAtOnce)))
            {
                // Ticks that could trigger an election are processed after the queued messages, because a message may show that
                // the leader is alive. All other ticks are processed first.
                var ticks = clock.TakeTicks(_replica.Core.MostTicksAtOnce);
                Tick(ticks < due ? ticks : 0);
                foreach (var happened in batch)
                {
                    _roundTrips.Observe(happened);
                    _replica.Step(happened);
                }

                Tick(ticks < due ? 0 : ticks);

                // Publish the status before replying to callers, so that the status is consistent with the replies.
                Publish();
                CarryOut(_replica.Drain());
                due = _replica.Core.TicksUntilDue;
            }
        }
        catch (Exception failure)
        {
            Fail(failure);
        }
    }

    private void Tick(int ticks)
    {
        for (; ticks > 0; ticks--)
        {
            _replica.Step(new ReplicaEvent.Ticked());
        }
    }

    private void Publish()
    {
        var before = _status;
        var now = ReadStatus();
        _status = now;
        Volatile.Write(ref _lastStep, Stopwatch.GetTimestamp());
        if (now.Configuration != _carriedFor)
        {
            UpdateTransport();
        }

        if (
            before.Leader != now.Leader
            || before.Term != now.Term
            || before.Role != now.Role
            || before.Configuration != now.Configuration
            || before.HasCommittedInTerm != now.HasCommittedInTerm
            || IsConfigurationCommitted(before) != IsConfigurationCommitted(now)
        )
        {
            Changed?.Invoke(now);
        }
    }

    private static bool IsConfigurationCommitted(ReplicaStatus status) => status.ConfigurationIndex <= status.Commit;

    private void UpdateTransport()
    {
        // Compare the whole configuration, not its log index, because two leaders may have written different configurations at
        // the same index.
        _carriedFor = _status.Configuration;
        _transport.Update(_carriedFor);
    }

    private ReplicaStatus ReadStatus()
    {
        var core = _replica.Core;
        return new ReplicaStatus(
            core.Self,
            core.Role,
            core.Leader,
            core.Term,
            core.Commit,
            _replica.Applied,
            core.LastPosition,
            core.Start.Index,
            core.Configuration,
            core.ConfigurationIndex,
            core.HasCommittedInTerm,
            core.IsTransferring,
            core.Role == RaftRole.Leader ? core.ReadProgress() : [],
            _replica.LastDecision
        );
    }

    private void Fail(Exception failure)
    {
        _inbox.Stop();
        End(failure);
    }

    private void End(Exception? failure)
    {
        _ended.TrySetResult(failure);
        foreach (var token in _proposals.Keys)
        {
            AnswerOnPool(new ReplicaEffect.ProposalDone(token, Stopped.Status, Stopped.Index, Stopped.Result, Stopped.Reason));
        }

        Volatile.Read(ref _question)?.TrySetResult(null);
    }
}
