using Microsoft.Extensions.Logging;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Peers.Places;
using Pryvd.Store;

namespace Pryvd.Sessions;

/// <summary>What a session is made from.</summary>
public sealed class SessionParts(DataFolder folder, NodeIdentity identity, PeerBook peers, OwnAddress own, string datacenter, TimeProvider clock, ILogger logger)
{
    private volatile NodeIdentity _identity = identity;

    public DataFolder Folder { get; } = folder;

    public NodeIdentity Identity => _identity;

    public PeerBook Peers { get; } = peers;

    /// <summary>Where peers reach this node.</summary>
    public OwnAddress Own { get; } = own;

    /// <summary>Where this node is, as it says itself.</summary>
    public string Datacenter { get; } = datacenter;

    public TimeProvider Clock { get; } = clock;

    public ILogger Logger { get; } = logger;

    /// <summary>Of this daemon: no other one has it.</summary>
    public string Run { get; init; } = "";

    /// <summary>How often this node has gone on with this disk, and for how many hours in all.</summary>
    public (long Starts, long Hours) Counted { get; private set; } = StartCount.Read(folder);

    public DiskTrust Trust { get; } = new();

    /// <summary>It goes on once more.</summary>
    internal void CountStart() => Count(Counted.Starts + 1, Counted.Hours);

    /// <summary>It has gone on for one more hour.</summary>
    internal void CountHour()
    {
        if (Trust.IsVerified)
        {
            Count(Counted.Starts, Counted.Hours + 1);
        }
    }

    /// <summary>The homes are in use now.</summary>
    /// <param name="nowMs">The cluster's time.</param>
    /// <param name="eachMs">It need not be noted if that was done less long ago.</param>
    internal void UseHomes(long nowMs, long eachMs)
    {
        lock (_homes)
        {
            // An unverified disk must keep showing its real age. A small step back is clock skew between two nodes.
            if (!Trust.IsVerified || (nowMs < _homesMs + eachMs && nowMs > _homesMs - MaxSkewMs))
            {
                return;
            }

            try
            {
                HomesTime.Write(Folder, nowMs);
                _homesMs = nowMs;
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                Logger.LogWarning("It could not be noted beside the homes that they are in use: {Reason}", failure.Message);
                HomesTime.Forget(Folder);
            }
        }
    }

    private const long MaxSkewMs = 60_000;

    private readonly Lock _homes = new();
    private long _homesMs;

    /// <summary>A disk that is full keeps nobody from going on.</summary>
    private void Count(long starts, long hours)
    {
        try
        {
            StartCount.Write(Folder, starts, hours);
            Counted = (starts, hours);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Logger.LogWarning("It could not be noted that this node goes on: {Reason}", failure.Message);
        }
    }

    /// <summary>The state, where it was opened already.</summary>
    internal StateAhead? Ahead { get; init; }

    /// <summary>Who gets the state closes it.</summary>
    internal Task<StateStore> OpenStateAsync() => Ahead?.Take() ?? Task.FromResult(StateStore.Open(Folder.Path));

    /// <summary>The certificate was renewed.</summary>
    public void Renewed(NodeIdentity identity) => _identity = identity;

    /// <summary>What to do when log or state cannot be relied on any more.</summary>
    public string HowToRejoin => StateAnew.HowTo(Folder.Path);
}
