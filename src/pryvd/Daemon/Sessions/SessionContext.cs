using Microsoft.Extensions.Logging;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Peers.Addresses;
using Pryvd.Peers.Spares;
using Pryvd.Store;

namespace Pryvd.Sessions;

/// <summary>The objects that a node needs while it is active in a cluster.</summary>
public sealed class SessionContext(
    DataFolder folder,
    NodeIdentity identity,
    PeerAddressFile peers,
    OwnAddress own,
    string datacenter,
    TimeProvider clock,
    ILogger logger
)
{
    private volatile NodeIdentity _identity = identity;

    public DataFolder Folder { get; } = folder;

    public NodeIdentity Identity => _identity;

    public PeerAddressFile Peers { get; } = peers;

    /// <summary>The address at which peers reach this node.</summary>
    public OwnAddress Own { get; } = own;

    /// <summary>The datacenter that this node reports for itself.</summary>
    public string Datacenter { get; } = datacenter;

    public TimeProvider Clock { get; } = clock;

    public ILogger Logger { get; } = logger;

    /// <summary>Unique id of this daemon process.</summary>
    public string RunId { get; init; } = "";

    internal PeerDialer Dialer { get; init; } = new(TimeProvider.System);

    /// <summary>How many times this node has started from this disk, and its total running hours.</summary>
    public (long Starts, long Hours) Counters { get; private set; } = StartCount.Read(folder);

    public DiskTrust Trust { get; } = new();

    internal void CountStart() => SaveCounters(Counters.Starts + 1, Counters.Hours);

    internal void CountHour()
    {
        if (Trust.IsVerified)
        {
            SaveCounters(Counters.Starts, Counters.Hours + 1);
        }
    }

    /// <summary>Records that the instances' data folders are in use now.</summary>
    /// <param name="nowMs">The cluster time.</param>
    /// <param name="minIntervalMs">Minimum time between two writes of the timestamp to disk.</param>
    internal void RecordHomesInUse(long nowMs, long minIntervalMs)
    {
        lock (_homesLock)
        {
            // Do not update the timestamp until peers have verified the disk, because a new timestamp would hide that the disk
            // was restored from an old image. Treat a small backward jump in time as clock skew, and ignore it.
            if (!Trust.IsVerified || (nowMs < _homesMs + minIntervalMs && nowMs > _homesMs - MaxSkewMs))
            {
                return;
            }

            try
            {
                HomesLastUsedFile.Write(Folder, nowMs);
                _homesMs = nowMs;
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                Logger.LogWarning("Could not write the last-used time of the instances' data folders: {Reason}", failure.Message);
                HomesLastUsedFile.Forget(Folder);
            }
        }
    }

    private const long MaxSkewMs = 60_000;

    private readonly Lock _homesLock = new();
    private long _homesMs;

    /// <summary>Saves the counters. A failed write is only logged, so that a full disk does not stop the node.</summary>
    private void SaveCounters(long starts, long hours)
    {
        try
        {
            StartCount.Write(Folder, starts, hours);
            Counters = (starts, hours);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Logger.LogWarning("Could not write this node's start and uptime counters: {Reason}", failure.Message);
        }
    }

    /// <summary>Holds the state store if it was opened early during startup.</summary>
    internal StatePreloader? Preloader { get; init; }

    /// <summary>Opens the state store. The caller must dispose it.</summary>
    internal Task<StateStore> OpenStateAsync() => Preloader?.Take() ?? Task.FromResult(StateStore.Open(Folder.Path));

    /// <summary>Replaces the node's credentials after a certificate renewal.</summary>
    public void UpdateIdentity(NodeIdentity identity) => _identity = identity;

    /// <summary>Recovery instructions for when the log or the state can no longer be trusted.</summary>
    public string HowToRejoin => ResyncAdvice.HowTo(Folder.Path);
}
