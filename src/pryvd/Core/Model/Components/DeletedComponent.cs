using Pryv.Consensus;

namespace Pryvd.Model.Components;

/// <summary>
/// The record of a deleted component, kept so that it can be restored and so that a new component of the same name continues its
/// version numbers.
/// </summary>
/// <param name="Version">The component's last version.</param>
/// <param name="Deleted">Index of the command that removed the component.</param>
public sealed record DeletedComponent(string Name, long Version, LogIndex Deleted)
{
    /// <summary>Whether the component was stopped when it was deleted. A stopped component is restored as stopped.</summary>
    public bool Stopped { get; init; }

    /// <summary>
    /// Cluster time until which the data and versions are retained. 0 if they are retained forever or were purged.
    /// </summary>
    public long ExpiresMs { get; init; }

    /// <summary>Log index at which the component's data was purged, or 0. See <see cref="Component.EmptyFrom"/>.</summary>
    public long EmptyFrom { get; init; }

    /// <inheritdoc cref="Component.SparedFrom"/>
    public long SparedFrom { get; init; }

    public DataRetention DataRetention
    {
        get
        {
            if (EmptyFrom >= Deleted.Value)
            {
                return DataRetention.Purged;
            }

            return ExpiresMs > 0 ? DataRetention.Expires : DataRetention.Stays;
        }
    }
}

/// <summary>The retention policy for the data and versions of a deleted component.</summary>
public enum DataRetention
{
    /// <summary>
    /// The data is kept until an operator deletes it. It is never deleted without notice.
    /// </summary>
    Stays,

    /// <summary>The data is kept for a limited time, during which the component can be restored.</summary>
    Expires,

    Purged,
}
