namespace Pryvd.Model.Copies;

/// <summary>The cluster's record of an instance's mirror.</summary>
/// <param name="Epoch">Rises with each change, so that a delayed request has no effect.</param>
/// <param name="Stream">The id of the sender that made the last change, or 0 if the instance's writes are not mirrored.</param>
/// <param name="InSync">Whether the standby follows the sender, and has every write whose flush has returned.</param>
public readonly record struct StandbySync(long Epoch, long Stream, bool InSync)
{
    public bool IsMirrored => Stream != 0;

    /// <summary>
    /// While the standby is behind: the sender with which it was last in sync, if no write has been confirmed without the standby
    /// since. Otherwise 0.
    /// </summary>
    public long IntactStream { get; init; }

    /// <summary>The cluster time at which the last standby left sync. 0 while one is in sync, or if that time is unknown.</summary>
    public long BehindMs { get; init; }

    /// <summary>The node that is to replace a standby that is in sync. Any other change of this record ends that handover.</summary>
    public NodeId? Next { get; init; }

    /// <summary>Whether the standby has also received each write that had returned before the instance sent anything.</summary>
    public bool IsGated { get; init; }

    /// <summary>Whether the sender has asked to be in sync, which waits until the instance's lifted lease is short again.</summary>
    public bool AwaitsLease { get; init; }

    /// <summary>
    /// Whether the cluster was recovered without the instance's node. That node may have recorded a change that no survivor knows.
    /// </summary>
    public bool MayBeOutdated { get; init; }

    /// <summary>Whether a failover to the standby would lose no confirmed write.</summary>
    public bool HasAllWrites => InSync || IntactStream != 0;

    /// <summary>Whether a standby that has this sender's stream has every confirmed write.</summary>
    public bool IsCompleteWith(long stream) => HasAllWrites && stream != 0 && (stream == Stream || stream == IntactStream);

    /// <summary>Returns the record after the data, its node or its standby has changed.</summary>
    public StandbySync Invalidated() =>
        IsMirrored ? new StandbySync(Epoch + 1, Stream, InSync: false) { BehindMs = BehindMs } : this;
}
