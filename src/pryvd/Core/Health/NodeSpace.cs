using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Health;

/// <summary>The space on a node's disks, and the data of mirrored instances that is stored there.</summary>
/// <param name="Disk">The disk of the data folders.</param>
/// <param name="Data">For each instance, its data folder or the copy from which a standby would start.</param>
internal sealed record NodeSpace(DiskSpace Disk, ImmutableDictionary<InstanceId, StoredData> Data)
{
    /// <summary>The components whose folders are on other disks.</summary>
    public ImmutableDictionary<string, DiskSpace> ComponentDisks { get; init; } = [];

    public DiskSpace DiskOf(InstanceId instance) => ComponentDisks.GetValueOrDefault(instance.Component, Disk);
}

/// <param name="Size">Null until the data has been measured.</param>
/// <param name="HasGrown">See <see cref="DataGrowth"/>.</param>
internal sealed record StoredData(DataSize? Size, bool HasGrown = false)
{
    /// <summary>The space of a standby's history, or 0.</summary>
    public long HistoryBytes { get; init; }
}
