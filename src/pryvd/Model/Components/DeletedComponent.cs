using Pryv.Consensus;

namespace Pryvd.Model.Components;

/// <summary>A component that is gone, remembered so that it can be brought back, and so that one of the same name goes on counting its versions.</summary>
/// <param name="Version">The last that it had.</param>
/// <param name="Deleted">Index of the command that removed it.</param>
public sealed record DeletedComponent(string Name, long Version, LogIndex Deleted)
{
    /// <summary>Whether it was stopped. It comes back as it was.</summary>
    public bool Stopped { get; init; }

    /// <summary>Until when its data and versions stay, in the cluster's time; 0 for ever, and for what is purged.</summary>
    public long EndsMs { get; init; }

    /// <summary>As <see cref="Component.EmptyFrom"/>.</summary>
    public long EmptyFrom { get; init; }

    public LeftData LeftData => EmptyFrom >= Deleted.Value ? LeftData.Purged : EndsMs > 0 ? LeftData.Expires : LeftData.Stays;
}

/// <summary>What becomes of the data of a deleted component, and of its versions.</summary>
public enum LeftData
{
    /// <summary>It stays until somebody deletes it. So it was until 0.3, and nobody who was not told otherwise loses anything.</summary>
    Stays,

    /// <summary>It stays for a time, within which the component can be brought back.</summary>
    Expires,

    Purged,
}
