using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Wire;

namespace Pryv.Consensus.Core;

/// <summary>
/// The Raft logic of one member, without clock, disk or network access. <see cref="Tick"/>, <see cref="Step"/> and
/// <see cref="Propose"/> change its state, and <see cref="TakeReady"/> returns the work for the caller to carry out. Not
/// thread-safe. Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (Raft), and Ongaro's thesis.
/// </summary>
public sealed partial class RaftCore
{
    private RaftOptions _options;
    private readonly SeededRandom _random;
    private readonly RaftLog _log;
    private readonly ConfigurationHistory _configurations;
    private readonly Dictionary<MemberId, Progress> _progress = [];
    private readonly Dictionary<MemberId, bool> _votes = [];
    private readonly PendingReads _reads;

    private MemberId _votedFor;
    private HardState _persistedState;
    private int _electionElapsed;
    private int _electionTimeout;

    /// <summary>True until this member first hears from a leader or starts an election.</summary>
    private bool _isNew = true;
    private int _heartbeatElapsed;
    private int _quorumElapsed;
    private long _round;
    private long _uncommittedBytes;
    private MemberId _transferTarget;
    private int _transferElapsed;

    /// <summary>Starts a Raft member as a follower, using its stored log.</summary>
    /// <param name="self">The member that the log belongs to.</param>
    /// <param name="stored">The log entries that are stored on disk.</param>
    /// <param name="start">The log position and membership configuration just before the first stored entry.</param>
    /// <param name="configurationEntries">The stored entries that contain membership configurations, in log order.</param>
    /// <param name="hardState">The term, vote and commit index that were last written to disk.</param>
    /// <param name="applied">
    /// The last log index that the state machine has applied. Must not be before <paramref name="start"/>.
    /// </param>
    /// <param name="seed">
    /// The random seed for election timeouts and read request ids. Must differ between members and between restarts.
    /// </param>
    /// <exception cref="InvariantException">
    /// The log is missing committed or applied entries, or the state machine is missing entries that were already removed from
    /// the log.
    /// </exception>
    public RaftCore(
        MemberId self,
        RaftOptions options,
        IEntryReader stored,
        LogBase start,
        IReadOnlyList<Entry> configurationEntries,
        HardState hardState,
        LogIndex applied,
        ulong seed
    )
    {
        Self = self;
        _options = options;
        _random = new SeededRandom(seed);
        InvariantException.Require(
            applied >= start.Position.Index,
            $"the state machine is at {applied}, the log holds only what comes after {start.Position.Index}: wipe the member and let it join again"
        );
        _log = new RaftLog(stored, start.Position, LogIndex.Max(hardState.Commit, applied), applied, _options.CacheBytes);
        _nextReadId = (long)(_random.NextUnsigned() >> 2);
        _configurations = new ConfigurationHistory(ConfigurationCodec.Decode(start.Configuration), start.Position.Index);
        foreach (var entry in configurationEntries)
        {
            _configurations.Add(entry.Index, ConfigurationCodec.Decode(entry.Data));
        }

        _reads = new PendingReads(_options.MaxPendingReads);
        Term = hardState.Term;
        _votedFor = hardState.VotedFor;
        _persistedState = hardState;
        ResetElectionTimer();
    }

    public MemberId Self { get; }

    public Term Term { get; private set; }

    public RaftRole Role { get; private set; } = RaftRole.Follower;

    /// <summary>The leader of the current term, if this member knows it.</summary>
    public MemberId Leader { get; private set; } = MemberId.None;

    public LogIndex Commit => _log.Commit;

    public LogIndex LastIndex => _log.Last;

    public LogPosition LastPosition => _log.LastPosition;

    public LogIndex Durable => _log.Durable;

    /// <summary>The index of the last entry that was passed to the state machine.</summary>
    public LogIndex Applied => _log.Applied;

    /// <summary>The position before the first entry that the log still holds.</summary>
    public LogPosition Start => _log.Start;

    public Configuration Configuration => _configurations.Current;

    public LogIndex ConfigurationIndex => _configurations.CurrentIndex;

    public bool IsTransferring => !_transferTarget.IsNone;

    /// <summary>
    /// Whether this member is the leader and has committed an entry in its own term. Until then, a new leader does not know the
    /// true commit index (Raft, section 8).
    /// </summary>
    public bool HasCommittedInTerm => Role == RaftRole.Leader && _log.TermAt(_log.Commit) == Term;

    /// <summary>Whether a received snapshot is being installed. No entries may be appended during that time.</summary>
    public bool IsInstalling { get; set; }

    /// <summary>Whether a disk write has been pending for so long that this member must not try to become the leader.</summary>
    public bool IsStalled { get; set; }

    /// <summary>
    /// Whether this member may start an election. It must be a voter, and must not be installing a snapshot or blocked by a hung
    /// disk. A voter whose removal is not committed yet still qualifies, because the cluster may otherwise be unable to elect any
    /// leader (thesis, section 4.2.2).
    /// </summary>
    private bool IsPromotable =>
        !IsInstalling
        && !IsStalled
        && (Configuration.IsVoter(Self) || (ConfigurationIndex > Commit && ConfigurationAt(Commit).IsVoter(Self)));

    public Configuration ConfigurationAt(LogIndex index) => _configurations.At(index);

    public Term? TermAt(LogIndex index) => _log.TermAt(index);

    /// <summary>
    /// Returns the replication progress of all members, including the leader. The result is empty if this member is not the
    /// leader.
    /// </summary>
    public IReadOnlyList<MemberProgress> ReadProgress() =>
        [
            .. _progress.Select(p => new MemberProgress(
                p.Key,
                p.Value.Match,
                p.Value.State,
                p.Value.SilentTicks,
                p.Value.EverHeard
            )),
        ];

    /// <summary>
    /// The election timeout in ticks. A follower without a leader starts an election after a random delay of one to two times
    /// this value.
    /// </summary>
    public int ElectionTicks => _options.ElectionTicks;

    /// <summary>
    /// Number of ticks until the next timer makes this member start an election or send a message. The value is at least 1.
    /// </summary>
    public int TicksUntilDue
    {
        get
        {
            if (Role != RaftRole.Leader)
            {
                return Math.Max(1, _electionTimeout - _electionElapsed);
            }

            return _progress.Any(p => p.Key != Self && LacksCommit(p.Value))
                ? 1
                : Math.Max(1, _options.HeartbeatTicks - _heartbeatElapsed);
        }
    }

    /// <summary>
    /// Maximum number of missed ticks to process at once after the process was paused. It is too small to trigger an election, so
    /// queued messages from a live leader are handled before one can start.
    /// </summary>
    public int MostTicksAtOnce => Math.Max(1, _options.ElectionTicks / 2);

    /// <summary>
    /// Changes the heartbeat interval and the election timeout. Members may use different values for a while, which at worst
    /// causes an extra election.
    /// </summary>
    public void SetTiming(int heartbeatTicks, int electionTicks)
    {
        InvariantException.Require(
            heartbeatTicks > 0 && electionTicks > heartbeatTicks,
            $"a heartbeat of {heartbeatTicks} ticks does not fit an election timeout of {electionTicks}"
        );
        _options = _options with { HeartbeatTicks = heartbeatTicks, ElectionTicks = electionTicks };
        ResetElectionTimer();
    }

    /// <summary>Handles one incoming Raft message.</summary>
    public void Step(Message message)
    {
        if (message.Term > Term && !AcceptHigherTerm(message))
        {
            return;
        }

        if (message.Term < Term)
        {
            OnLowerTerm(message);
            return;
        }

        Dispatch(message);
    }

    /// <summary>
    /// Records that the entries up to <paramref name="position"/> are on disk, together with the accompanying hard state (term,
    /// vote and commit index).
    /// </summary>
    public void Persisted(LogPosition position) =>
        _log.Persisted(position, Role == RaftRole.Leader ? _progress.Values.Min(p => p.Match) : position.Index);

    /// <summary>
    /// Records that the log entries up to <paramref name="index"/> are about to be deleted. The state machine has already stored
    /// their effects durably.
    /// </summary>
    public void Compact(LogIndex index)
    {
        var term = _log.TermAt(index) ?? throw new InvariantException($"cannot cut the log at {index}, it is not there");
        _log.Compacted(new LogPosition(index, term));
        _configurations.CompactTo(index);
    }

    /// <summary>
    /// Records that a snapshot from the leader was installed. The state machine now holds the snapshot, and the log on disk
    /// starts after it.
    /// </summary>
    public void Installed(LogPosition position, Configuration configuration)
    {
        IsInstalling = false;
        InvariantException.Require(
            position.Index >= _log.Commit,
            $"snapshot {position.Index} is older than what is committed, {_log.Commit}"
        );
        _log.Reset(position);
        _configurations.Reset(position.Index, configuration);
        if (!Leader.IsNone)
        {
            SendAfterPersist(new Message.AppendReply(Self, Leader, Term, true, position.Index, LogPosition.Zero));
        }
    }

    private void Dispatch(Message message)
    {
        switch (message)
        {
            case Message.PreVote m:
                OnPreVote(m);
                break;
            case Message.PreVoteReply m:
                OnPreVoteReply(m);
                break;
            case Message.Vote m:
                OnVote(m);
                break;
            case Message.VoteReply m:
                OnVoteReply(m);
                break;
            case Message.Append m:
                OnAppend(m);
                break;
            case Message.AppendReply m:
                OnAppendReply(m);
                break;
            case Message.Heartbeat m:
                OnHeartbeat(m);
                break;
            case Message.HeartbeatReply m:
                OnHeartbeatReply(m);
                break;
            case Message.ReadIndex m:
                OnReadIndex(m);
                break;
            case Message.ReadIndexReply m:
                OnReadIndexReply(m);
                break;
            case Message.TimeoutNow m:
                OnTimeoutNow(m);
                break;
            case Message.SnapshotChunk m:
                OnSnapshotChunk(m);
                break;
            case Message.SnapshotReply m:
                OnSnapshotReply(m);
                break;
            default:
                throw new InvariantException($"no handler for {message.GetType().Name}");
        }
    }

    /// <summary>Handles a message with a higher term than this member's. Returns false if the message must be dropped.</summary>
    private bool AcceptHigherTerm(Message message)
    {
        switch (message)
        {
            case Message.PreVote:
                // A pre-vote does not change the term of the sender or the receiver (thesis, section 9.6).
                OnPreVote((Message.PreVote)message);
                return false;
            case Message.PreVoteReply { Granted: true }:
                // A granted pre-vote carries the term that this member proposed, so its higher term is expected.
                OnPreVoteReply((Message.PreVoteReply)message);
                return false;
            case Message.Vote { Transfer: false } when HeardOfLeaderRecently:
                // Ignore the request, so that a partitioned or removed member cannot disrupt a working leader (thesis, section
                // 4.2.3).
                return false;
            default:
                BecomeFollower(message.Term, IsFromLeader(message) ? message.From : MemberId.None);
                return true;
        }
    }

    private bool HeardOfLeaderRecently =>
        !Leader.IsNone && (Role == RaftRole.Leader ? _quorumElapsed : _electionElapsed) < _options.ElectionTicks;

    private static bool IsFromLeader(Message message) =>
        message is Message.Append or Message.Heartbeat or Message.SnapshotChunk or Message.TimeoutNow;

    private void OnLowerTerm(Message message)
    {
        switch (message)
        {
            case Message.PreVote m:
                SendAfterPersist(new Message.PreVoteReply(Self, m.From, Term, false));
                break;
            case Message.Append or Message.Heartbeat or Message.SnapshotChunk:
                // Reply with this member's higher term, so that the outdated leader steps down. The leader would not learn of the
                // term otherwise, because the other members reject this member's pre-votes while they have a leader.
                SendAfterPersist(new Message.AppendReply(Self, message.From, Term, false, LogIndex.Zero, LogPosition.Zero));
                break;
            default:
                break;
        }
    }
}
