using System.Text.Json.Serialization;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Control;

// An upgrade does not restart the mirror's processes, so later releases may only add optional properties and actions.

/// <summary>The cluster's record of whether a standby is in sync.</summary>
/// <param name="Epoch">Rises with each change. A request names the epoch that it replaces.</param>
/// <param name="Stream">The id of the sender that asked for the last change.</param>
internal sealed record SyncRecord(long Epoch, long Stream, bool InSync)
{
    /// <summary>Whether a standby that is behind has every confirmed write. Calls then wait as if it were in sync.</summary>
    public bool IsIntact { get; init; }

    /// <summary>Whether the standby also has each write that has returned before the project sent anything.</summary>
    public bool? IsGated { get; init; }
}

/// <param name="StandbyId">Changes when the cluster chooses another standby, or replaces the data.</param>
/// <param name="Key">A <see cref="LinkKey"/>.</param>
/// <param name="MaxRoundTripMs">Flushes do not wait for a standby that is further away.</param>
/// <param name="MayBeAhead">Whether the standby may have confirmed writes that this disk has lost. Its state is then pinned.</param>
internal sealed record StandbyTarget(
    string StandbyId,
    string Host,
    int Port,
    string Key,
    double MaxRoundTripMs = 10,
    bool MayBeAhead = false
);

/// <param name="IsCovered">Whether the container is known to have no way out but its own network.</param>
/// <param name="Lease">The path of its <see cref="Gate.SharedLease"/>, or null.</param>
/// <param name="IsJob">Whether its exit means that its work is done, and so waits for what it has sent.</param>
/// <param name="IsStopping">Whether it was asked to stop, which ends that wait.</param>
internal sealed record GatedContainer(int Pid, bool IsCovered, string? Lease = null, bool IsJob = false, bool IsStopping = false);

/// <param name="IsWanted">Whether the gate can cover the project's services.</param>
/// <param name="IsStarting">Whether a container may run that is not listed yet.</param>
/// <param name="Containers">All processes of the project that the guard runs.</param>
internal sealed record GateOrder(bool IsWanted, bool IsStarting, List<GatedContainer> Containers);

/// <param name="Record">If null, the sender's configuration stays as it is.</param>
/// <param name="StandbyId">The standby that the record describes. The sender disconnects from any other.</param>
/// <param name="WaitMs">How long the reply may be delayed while the record needs no change.</param>
/// <param name="Unmount">Ends the sender. There is no reply; the connection closes when the process has exited.</param>
/// <param name="PassesGate">Delays the reply like a packet of the project.</param>
internal sealed record SenderRequest(
    SyncRecord? Record = null,
    string? StandbyId = null,
    StandbyTarget? Target = null,
    int WaitMs = 0,
    bool Unmount = false,
    GateOrder? Gate = null,
    bool PassesGate = false
);

/// <param name="Request">The change that the cluster's record needs, or null.</param>
/// <param name="Phase">Null while no standby takes changes.</param>
internal sealed record SenderStatus(long Stream, SyncRecord? Request, ReceiverPhase? Phase, string Error)
{
    /// <summary>The round trip to a standby that is too far away for flushes to wait for it, or null.</summary>
    public double? DistantMs { get; init; }

    /// <summary>Null unless a catch-up is comparing files.</summary>
    public CatchUpProgress? Progress { get; init; }

    /// <summary>Why packets cannot be held on this machine, or null.</summary>
    public string? GateError { get; init; }

    public SenderWaits? Waits { get; init; }
}

/// <param name="Packets">Those that arrive together count as one.</param>
/// <param name="LongHoldBootMs">The last time on CLOCK_BOOTTIME at which a packet had waited unusually long, or 0.</param>
internal sealed record SenderWaits(WaitTotals Calls, WaitTotals Packets, long LongHoldBootMs);

/// <summary>The waits for the standby that have ended since the sender started.</summary>
internal sealed record WaitTotals(long Count, double Seconds);

/// <param name="Bytes">How much the sender has read.</param>
internal sealed record CatchUpProgress(int Files, long Bytes);

internal enum ReceiverAction
{
    /// <summary>Accepts a sender with the returned key. It can be repeated to read the status.</summary>
    Open,

    /// <summary>Applies the journal, and keeps the tree unchanged until the control connection ends.</summary>
    Hold,

    /// <summary>Fails if the held tree may have changed.</summary>
    CheckHold,

    /// <summary>Adds the held tree to the history.</summary>
    AddPoint,

    /// <summary>Shows a point, or else the present state, in a read-only folder until the control connection ends.</summary>
    View,

    /// <summary>Fails if the connection's view has failed.</summary>
    CheckView,

    /// <summary>Deletes the applied changes from the held tree's journal.</summary>
    Purge,

    /// <summary>Closes the standby and applies its journal.</summary>
    Promote,

    /// <summary>Thins the history of a standby that has ended, or opens a view of it.</summary>
    UseFormer,
    Exit,

    /// <summary>Ends the protection of the held tree's <see cref="DivergedPoint"/>.</summary>
    Unpin,
}

/// <summary>The points of the history that are still wanted, out of those up to a given one.</summary>
internal sealed record KeptPoints(long UpTo, List<long> Points)
{
    /// <summary>Those of the points that give way last.</summary>
    public List<long>? Pinned { get; init; }

    public bool Excludes(long point) => point <= UpTo && !Points.Contains(point);
}

/// <param name="Id">Each id is run once.</param>
/// <param name="Repairs">Whether the standby's content replaces the sender's where they differ, as after a restore.</param>
internal sealed record ScrubRequest(long Id, long BytesPerSecond, bool Repairs = false);

/// <param name="Differences">The number of ranges and folders that differ.</param>
/// <param name="Unreadable">The number of ranges that the sender's disk could not read.</param>
/// <param name="RepairedPath">The first file for which the sender was sent a repair, or null.</param>
internal sealed record ScrubFindings(long Id, int Differences, int Unreadable, string? RepairedPath = null);

/// <summary>The standby's state from before it was overwritten with data whose difference no write explains.</summary>
/// <param name="TimeMs">That state has every change before this time.</param>
/// <param name="Path">The first file that differs, or null if it is unknown.</param>
internal sealed record DivergedPoint(long Point, long TimeMs, string? Path = null)
{
    /// <summary>Stands in place of a path if the cause is known: the home has lost unflushed writes.</summary>
    public const string AfterCrash = "/";
}

internal enum DamageKind
{
    /// <summary>Changes that the standby had confirmed were lost from its journal.</summary>
    Journal,
    StandbyUnreadable,
    LiveUnreadable,

    /// <summary>Unreadable blocks of the live data were written again from the standby.</summary>
    LiveRepaired,

    /// <summary>A promotion has left out a file that the standby's file system cannot store.</summary>
    NotStored,

    /// <summary>A promotion has given a file's further names to a copy, because the file system allows no more.</summary>
    LinksSplit,
}

/// <param name="Path">The first affected file, with one character for each byte of its name. Empty for the journal.</param>
internal sealed record Damage(DamageKind Kind, string Path = "");

/// <param name="Marker">The path of a file that a view shows in its root, in place of the one with that name.</param>
/// <param name="Data">The folder that a promoted tree has become.</param>
internal sealed record ReceiverRequest(
    ReceiverAction Action,
    string Tree = "",
    string? StandbyId = null,
    long ClockOffsetMs = 0,
    KeptPoints? Keep = null,
    ScrubRequest? Scrub = null,
    long Point = 0,
    string? Marker = null,
    string? Data = null
)
{
    /// <summary>The file in which a sender on this machine has recorded the tree's changes, or will do so after a promotion.</summary>
    public string? ChangeLog { get; init; }

    /// <summary>Set if the tree of a new standby is a former home, which has every write before this time.</summary>
    public long? CompleteAtMs { get; init; }

    /// <summary>The caller waits until the standby has every change before this time.</summary>
    public long AwaitedMs { get; init; }

    /// <summary>Whether this standby has used up the disk's space, and so gives way before the others.</summary>
    public bool HasGrown { get; init; }
}

/// <param name="IsComplete">Whether the standby can be promoted.</param>
/// <param name="Stream">The sender whose changes the standby has, or 0.</param>
/// <param name="StandbyId">The id under which those changes were received.</param>
/// <param name="TimeMs">The standby has every change before this time.</param>
/// <param name="LatestMs">The standby has no change after this time.</param>
internal sealed record StandbyStatus(bool IsComplete, long Stream, string StandbyId, long Position, long TimeMs, long LatestMs)
{
    public bool IsConnected { get; init; }

    /// <summary>The sender whose changes the standby has, although a promotion has kept some of them beside their files.</summary>
    public long SetAsideStream { get; init; }

    /// <summary>The position up to which a promotion would find the stream after a power cut.</summary>
    public long Durable { get; init; }

    /// <summary>Whether no sender has compared the position with its own since the standby was read from the disk.</summary>
    public bool IsUnverified { get; init; }

    /// <summary>For how long the standby has been unable to apply its changes.</summary>
    public long FailingMs { get; init; }

    /// <summary>For a hold: whether the tree has all changes that were received before the request.</summary>
    public bool IsUpToDate { get; init; }

    /// <summary>Whether the standby refuses changes because its disk is almost full.</summary>
    public bool IsFull { get; init; }

    /// <summary>Why the standby refuses changes, or null.</summary>
    public string? Error { get; init; }
}

internal sealed record ReceiverReply
{
    /// <summary>Why the request failed, or null.</summary>
    public string? Error { get; init; }

    public StandbyStatus? Status { get; init; }

    public string? Key { get; init; }

    public ScrubFindings? Scrub { get; init; }

    public DivergedPoint? Diverged { get; init; }

    /// <summary>The damage that has ended the history. It is reported once, to a request that names the kept points.</summary>
    public string? HistoryDamage { get; init; }

    /// <summary>Other damage. It is reported once, to a promotion or to a request that names the kept points.</summary>
    public List<Damage>? Damage { get; init; }

    public long Point { get; init; }

    public List<long>? Points { get; init; }

    /// <summary>The folder of a view. Null if the standby is incomplete.</summary>
    public string? Folder { get; init; }

    /// <summary>The id with which the standby is open.</summary>
    public string? StandbyId { get; init; }

    /// <summary>The address that the receiver was asked to listen on.</summary>
    public string? Listen { get; init; }

    public int Port { get; init; }
}

[JsonSourceGenerationOptions(UseStringEnumConverter = true)]
[JsonSerializable(typeof(SenderRequest))]
[JsonSerializable(typeof(SenderStatus))]
[JsonSerializable(typeof(ReceiverRequest))]
[JsonSerializable(typeof(ReceiverReply))]
internal sealed partial class ControlJson : JsonSerializerContext;
