using Pryvd.Model.Copies;

namespace Pryvd.Hosting;

/// <summary>
/// The space that the data in a folder can use. For a folder on <see cref="SnapshotStorage"/>, that includes the space by which
/// the storage can grow.
/// </summary>
internal sealed class DataDisk(string folder)
{
    private readonly DriveInfo _own = new(folder);

    private readonly DriveInfo? _below =
        OperatingSystem.IsLinux() && SnapshotStorage.Containing(folder) is { } storage ? new DriveInfo(storage.Files) : null;

    public string Name => folder;

    public long TotalSize => (_below ?? _own).TotalSize;

    public long AvailableFreeSpace =>
        _own.AvailableFreeSpace + Math.Max(0, (_below?.AvailableFreeSpace ?? 0) - StorageSpace.DiskReserveBytes);
}
