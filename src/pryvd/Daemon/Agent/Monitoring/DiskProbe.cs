using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Agent.Monitoring;

/// <summary>Writes and flushes one block on each disk with data folders.</summary>
internal sealed class DiskProbe
{
    private const string FileName = ".probe";
    private const long MinFreeBytes = 8 << 20;
    private const int NoSpace = 28;
    private const int QuotaExceeded = 122;

    private static readonly byte[] Block = new byte[4_096];

    private string _folder = "";
    private DiskCounters _counters = DiskCounters.None;
    private long _completedWrites;

    /// <param name="components">The folders in <paramref name="homes"/> that may be on other disks.</param>
    public NodeWarning? Run(string homes, IEnumerable<string> components)
    {
        try
        {
            var (probed, mounts) = (new HashSet<ulong>(), MountTable.Read());
            foreach (var folder in components.Distinct().Prepend(homes))
            {
                _folder = folder;
                if (FileStat.FromPath($"{folder}/.") is not { } stat || !probed.Add(stat.Device))
                {
                    continue;
                }

                _counters = DiskCounters.For(stat.Device, mounts.FileSystemOf(folder));
                if (!TryWrite(folder))
                {
                    return Full();
                }
            }

            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.HResult is NoSpace or QuotaExceeded ? Full() : Failed("returns errors");
        }
    }

    /// <summary>A disk that still completes other writes is slow, and not dead.</summary>
    public NodeWarning? FindHang()
    {
        var before = _completedWrites;
        _completedWrites = _counters.ReadCompletedWrites();
        return _completedWrites == before ? Failed("hangs") : null;
    }

    /// <returns>False if the disk is full.</returns>
    private static bool TryWrite(string folder)
    {
        if (FileSystem.SpaceOf(folder) is { FreeBytes: < MinFreeBytes } or { Files: > 0, FreeFiles: 0 })
        {
            return false;
        }

        using var file = File.OpenHandle($"{folder}/{FileName}", FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.Write(file, Block, 0);
        DurableFile.Flush(file, folder);
        return true;
    }

    private NodeWarning Full() => MachineProbes.CreateFault(MachineFaults.Space, $"the disk of {_folder} is full");

    private NodeWarning Failed(string how) =>
        MachineProbes.CreateFault(MachineFaults.Disk, $"the disk of {_folder} {how}. Check 'journalctl -k' there");
}
