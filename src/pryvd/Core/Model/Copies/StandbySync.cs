namespace Pryvd.Model.Copies;

/// <summary>The cluster's record of an instance's mirror.</summary>
/// <param name="Epoch">Rises with each change, so that a delayed request has no effect.</param>
/// <param name="Stream">The id of the sender that made the last change, or 0 if the instance's writes are not mirrored.</param>
/// <param name="InSync">Whether the standby has every write whose flush has returned.</param>
public readonly record struct StandbySync(long Epoch, long Stream, bool InSync)
{
    public bool IsMirrored => Stream != 0;

    /// <summary>Returns the record after the data, its node or its standby has changed.</summary>
    public StandbySync Invalidated() => IsMirrored ? new(Epoch + 1, Stream, InSync: false) : this;
}
