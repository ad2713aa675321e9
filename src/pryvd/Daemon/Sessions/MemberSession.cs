using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Observers;
using Pryv.Consensus.Replication;
using Pryv.Consensus.Runner;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Peers;
using Pryvd.Peers.Links;
using Pryvd.Store;

namespace Pryvd.Sessions;

/// <summary>
/// This node's life as a Raft member. Owns the log, the state store, the Raft replica and the peer connections, and closes them
/// in reverse order of creation.
/// </summary>
public sealed class MemberSession : ClusterSession
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    private readonly DurableLog _log;
    private readonly ClusterVersionRaiser _versionRaiser;
    private readonly StateAge _age = new();
    private long _lastLeaderContact;
    private (MemberId Leader, Term Term) _leadership;
    private bool _wasVoter;
    private long _ledSince;
    private volatile TaskCompletionSource _leaderMoved = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private MemberSession(SessionContext context, StateStore store, DurableLog log)
        : base(context, store, hasLog: true)
    {
        _log = log;
        _versionRaiser = new ClusterVersionRaiser(() => Store.Read().State, ReadIndexAsync, ProposeNowAsync);
        Absence = new LeaderAbsence(TimeProvider.System, LastLeaderFile.Read(context.Folder, store.Read().State));
        LogIdentity = log.Identity;
        Transport = new PeerTransport(log.Identity, context.Own, Channels, Notices, NameOfNode, context.Clock, context.Logger);
        InitialSettings = store.Read().State.Settings;
        Runner = new ReplicaRunner(
            log,
            StateMachine,
            Transport,
            OptionsOf(InitialSettings.HeartbeatMs, InitialSettings.ElectionMs),
            Tick,
            NewSeed()
        );

        // Do not promote any member to voter until the leader has distributed the cluster keys.
        Runner.SetPolicy(new AutopilotPolicy { Prepared = [] });
        Runner.Changed += OnChanged;
        Transport.Introduce(PeersIfUnknown());
        Runner.Start();
    }

    public LogIdentity LogIdentity { get; }

    public ReplicaRunner Runner { get; }

    public PeerTransport Transport { get; }

    /// <summary>
    /// The cluster settings when Raft started on this node. The log may contain newer settings that were not applied yet.
    /// </summary>
    internal Settings InitialSettings { get; }

    public override Epoch Epoch => LogIdentity.Epoch;

    public override Configuration Configuration => Runner?.Status.Configuration ?? Configuration.Empty;

    public override PeerEndpoint? Leader =>
        Runner.Status is var status
        && !status.Leader.IsNone
        && status.Leader != status.Self
        && status.Configuration.Find(status.Leader) is { } leader
            ? new PeerEndpoint(leader.Node, leader.Address)
            : null;

    public override Term Term => Runner.Status.Term;

    public override LogIndex Commit => Runner.Status.Commit;

    public override bool Leads =>
        !Runner.Ended.IsCompleted && Runner.Status is { Role: RaftRole.Leader, HasCommittedInTerm: true };

    /// <summary>
    /// Whether this member won the election, even if it is not yet ready to lead. <see cref="LeaderMoved"/> completes when this
    /// changes.
    /// </summary>
    internal bool IsElected => Runner.Status.Role == RaftRole.Leader;

    internal bool IsOnlyVoter => HasOnlyVoter(Configuration, LogIdentity.Member);

    /// <summary>Raised when this member stops being a voter, so that it can delete the data that only voters may hold.</summary>
    public event Action? CeasedToVote;

    /// <summary>
    /// Time since the last change of leader or term. A newly elected leader has no information about the other nodes yet.
    /// </summary>
    public TimeSpan LedFor => Stopwatch.GetElapsedTime(Volatile.Read(ref _ledSince));

    public LeaderAbsence Absence { get; }

    public override Task LeaderMoved => _leaderMoved.Task;

    public override TimeSpan? LeaderSilence
    {
        get
        {
            if (Leads)
            {
                return TimeSpan.Zero;
            }

            var at = Volatile.Read(ref _lastLeaderContact);
            return at == 0 ? null : Stopwatch.GetElapsedTime(at);
        }
    }

    public override TimeSpan? Age
    {
        get
        {
            var now = Stopwatch.GetTimestamp();
            if (Leads)
            {
                _age.RecordCommit(Commit, Store.Applied, now);
            }

            return _age.GetAge(Store.Applied, now);
        }
    }

    public override Task<Exception?> Ended => Runner.Ended;

    public override long LastStepTimestamp => Runner.LastStepTimestamp;

    public override TimeSpan DiskStallTime => Runner.DiskSilence;

    public override int? Depth => 0;

    public override bool MayServe => Store.Applied > LogIndex.Zero;

    /// <summary>Opens the log and the state, checks that they match, and starts the session.</summary>
    /// <exception cref="SessionException">The log and the state do not match, or a peer reports that the log is from an earlier
    /// epoch.</exception>
    public static async Task<MemberSession> StartAsync(SessionContext context, CancellationToken stop)
    {
        var log = DurableLog.Open(new LibcDisk(context.Folder.LogPath), LogOptions.Default with { KeepsSpare = true });
        StateStore? store = null;
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(stop);

        // Query the peers while the state is being loaded.
        var configuration = NewestConfiguration(log);
        var isOnlyVoter = HasOnlyVoter(configuration, log.Identity.Member);
        var checking = StartCheck.RunAsync(log.Identity, configuration.All, context, cancellation.Token, isOnlyVoter);
        try
        {
            store = await context.OpenStateAsync();
            await StartCheck.CheckUpgradeAsync(store.Read().State, context, stop);
            Reconcile(log, store, context);
            if (store.Configuration.IsEmpty && !log.Base.Configuration.IsEmpty)
            {
                // Store the initial membership, so that a snapshot created before the first configuration entry still lists the
                // first member.
                store.SetInitialConfiguration(log.Base.Configuration);
            }

            if (await checking > log.Last)
            {
                throw SessionException.ForOutdatedDisk(context.Folder, store.Read().State);
            }

            return new MemberSession(context, store, log);
        }
        catch
        {
            await cancellation.CancelAsync();
            await Task.WhenAny(checking);
            store?.Dispose();
            log.Dispose();
            throw;
        }
    }

    internal override void RecordPeerAddress(string node, string address) => Transport.OnPeerConnected(node, address);

    /// <summary>Handles a message from a peer. <paramref name="fromNode"/> is the node named in the peer's certificate.</summary>
    public void Receive(Message message, string fromNode)
    {
        Absence.OnMessage(message, Runner.Status.Last.Index);
        if (CommitIndexFrom(message) is { } commit && message.Term >= Runner.Status.Term)
        {
            var now = Stopwatch.GetTimestamp();
            Volatile.Write(ref _lastLeaderContact, now);
            Absence.OnLeaderHeard(message.From);
            _age.RecordCommit(commit, Store.Applied, now);
        }

        // Detect whether this member has lost log entries. The leader never sends a commit index beyond the last entry that this
        // member acknowledged. If the local log ends before that index, acknowledged entries were lost.
        if (message is Message.Heartbeat heartbeat && heartbeat.Commit > Runner.Status.Last.Index)
        {
            Context.Trust.Doubt();
        }

        Runner.Receive(message);
    }

    /// <summary>Returns the commit index carried by a message that only leaders send, or null for other messages.</summary>
    private static LogIndex? CommitIndexFrom(Message message) =>
        message switch
        {
            Message.Append m => m.Commit,
            Message.Heartbeat m => m.Commit,
            Message.SnapshotChunk m => m.Snapshot.Position.Index,
            _ => null,
        };

    public override Task<LogIndex?> ReadIndexAsync() => Runner.ReadIndexAsync();

    public override Task<ProposalResult> ProposeAsync(CommandEnvelope envelope) =>
        _versionRaiser.AppliesTo(envelope) ? _versionRaiser.ProposeAsync(envelope) : ProposeNowAsync(envelope);

    private Task<ProposalResult> ProposeNowAsync(CommandEnvelope envelope)
    {
        envelope.Version = CommandVersions.RequiredBy(envelope);
        envelope.TimeMs = Time.NowMs;
        var size = envelope.CalculateSize();
        return size > Limits.CommandBytes
            ? Task.FromResult(
                new ProposalResult(
                    ProposalStatus.Invalid,
                    LogIndex.Zero,
                    null,
                    $"The command is too large: {size} bytes, and the limit is {Limits.CommandBytes}. Split it into smaller requests."
                )
            )
            : Runner.ProposeAsync(envelope.ToByteArray());
    }

    public override IReadOnlyList<Entry>? ReadApplied(LogIndex after, int maxBytes) =>
        StateMachine.Tail.TryRead(after, maxBytes) ?? Runner.ReadApplied(after, maxBytes);

    public override void Stop()
    {
        // Stop waiting for free disk space. Otherwise the thread that applies log entries could block the shutdown.
        Store.StopWaitingForSpace();
        Runner.Dispose();
    }

    private protected override async ValueTask CloseAsync()
    {
        Runner.Dispose();
        await Transport.DisposeAsync();
        _log.Dispose();
    }

    private static bool HasOnlyVoter(Configuration configuration, MemberId member) =>
        !configuration.IsJoint && configuration.Voters.Select(voter => voter.Id).SequenceEqual([member]);

    private static Configuration NewestConfiguration(DurableLog log) =>
        ConfigurationCodec.Decode(log.Configurations.Count > 0 ? log.Configurations[^1].Data : log.Base.Configuration);

    /// <summary>Converts the cluster's timing settings to replica options.</summary>
    public static ReplicaOptions OptionsOf(int heartbeatMs, int electionMs) =>
        new()
        {
            Raft = new RaftOptions
            {
                HeartbeatTicks = Math.Max(1, heartbeatMs / (int)Tick.TotalMilliseconds),
                ElectionTicks = Math.Max(2, electionMs / (int)Tick.TotalMilliseconds),
                StartTicks = Math.Max(1, heartbeatMs / (int)Tick.TotalMilliseconds),
                GatherEntries = 128,
            },
        };

    /// <summary>
    /// Checks that the log and the state match, and completes an interrupted snapshot installation. Only such an interruption can
    /// leave the log behind the state, or in conflict with the state's last entry. The state must never be older than the start
    /// of the log.
    /// </summary>
    private static void Reconcile(DurableLog log, StateStore store, SessionContext context)
    {
        var isInstalled = InstalledIndex(context.Folder) == store.Applied && store.Applied > log.Base.Position.Index;
        if (isInstalled && (store.Applied > log.Last || log.TermAt(store.Applied) != store.Position.Term))
        {
            log.Reset(new LogBase(store.Position, store.Configuration), log.HardState with { Commit = store.Applied });
        }

        if (store.Applied > log.Last)
        {
            throw new SessionException(
                $"the log in {context.Folder.LogPath} ends at {log.Last}, but the state has applied {store.Applied}: acknowledged entries were lost. "
                    + $"Do not keep using this log: {context.HowToRejoin}"
            );
        }

        if (store.Applied < log.Base.Position.Index)
        {
            throw new SessionException(
                $"the state in {context.Folder.Path} ends at {store.Applied}, but the log begins after "
                    + $"{log.Base.Position.Index}: the state was lost or replaced by an old one. "
                    + $"Restore the state from the peers: {context.HowToRejoin}"
            );
        }
    }

    /// <summary>
    /// Returns the index of the snapshot from which the database was created. The index is part of the file name.
    /// </summary>
    private static LogIndex InstalledIndex(DataFolder folder)
    {
        var name = File.ReadAllText(Path.Combine(folder.Path, "CURRENT")).Trim();
        return
            name.StartsWith("state-", StringComparison.Ordinal)
            && name.EndsWith(".db", StringComparison.Ordinal)
            && long.TryParse(name["state-".Length..^".db".Length], CultureInfo.InvariantCulture, out var index)
            ? new LogIndex(index)
            : LogIndex.Zero;
    }

    private static ulong NewSeed() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8));

    /// <summary>
    /// Returns the peers recorded at join time, so that a member without a Raft configuration can reply to them. Returns nothing
    /// once a configuration exists.
    /// </summary>
    private IEnumerable<Member> PeersIfUnknown() => Runner.Status.Configuration.IsEmpty ? Context.Peers.Read() : [];

    /// <summary>Saves the peers' addresses. Runs in the background, so that a slow or full disk does not block Raft.</summary>
    private void RememberPeers(Configuration configuration)
    {
        try
        {
            Context.Peers.Remember(configuration);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Context.Logger.LogWarning("Could not save the peers' addresses: {Reason}", failure.Message);
        }
    }

    private void OnChanged(ReplicaStatus status)
    {
        Absence.OnRoleChanged(leads: status.Role == RaftRole.Leader);
        if (Leads)
        {
            Pulls.Shrink(TreeShape.Capacity(leads: true, status.Configuration.Members.Count));
        }

        if (_leadership != (status.Leader, status.Term))
        {
            _leadership = (status.Leader, status.Term);
            Volatile.Write(ref _ledSince, Stopwatch.GetTimestamp());
            var moved = _leaderMoved;
            _leaderMoved = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            moved.TrySetResult();
        }

        if (!status.Configuration.IsEmpty && status.ConfigurationIndex <= status.Commit)
        {
            var votes = status.Configuration.IsVoter(status.Self);
            if (_wasVoter && !votes)
            {
                _ = Task.Run(() => CeasedToVote?.Invoke());
            }

            _wasVoter = votes;
            _ = Task.Run(() => RememberPeers(status.Configuration));
        }

        Context.Logger.LogInformation(
            "Raft: {Role} in term {Term}, leader {Leader}, {Voters} voters of {Members} members",
            status.Role,
            status.Term.Value,
            NameOf(status.Leader),
            status.Configuration.Voters.Count(),
            status.Configuration.Members.Count
        );
    }
}
