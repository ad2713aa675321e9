using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Gate;

/// <summary>
/// The end of a container's lease, in memory that the guard shares. Both processes outlive upgrades, so the layout never changes:
/// the end on CLOCK_BOOTTIME, the container's pid, and whether a gate enforces the lease.
/// </summary>
internal sealed unsafe class SharedLease : IDisposable
{
    private const int Bytes = 3 * sizeof(long);

    private readonly long* _fields;

    private SharedLease(long* fields) => _fields = fields;

    public bool IsValid => Posix.BootTimeMs < Volatile.Read(ref _fields[0]);

    /// <summary>Returns null if the path leads elsewhere by now. The guard then kills the container when its lease ends.</summary>
    public static SharedLease? TryOpen(string path, int pid)
    {
        const int readWrite = 0x3;
        const int shared = 0x1;
        try
        {
            using var found = Descriptor.OpenPath(path, Posix.PathOnly);
            if (found.Stat() is not { Type: FileType.Regular, Size: Bytes, Links: 0 })
            {
                return null;
            }

            using var file = found.Reopen(Posix.ReadWrite);
            var fields = (long*)Posix.mmap(null, Bytes, readWrite, shared, file.Number, offset: 0);
            var lease = fields == (long*)-1 ? null : new SharedLease(fields);
            if (lease is null || fields[1] == pid)
            {
                return lease;
            }

            lease.Dispose();
            return null;
        }
        catch (PosixException)
        {
            return null;
        }
    }

    /// <summary>Tells the guard that no packet leaves the container after the end, so that it need not be killed then.</summary>
    public void MarkEnforced() => Volatile.Write(ref _fields[2], 1);

    public void Dispose() => _ = Posix.munmap((byte*)_fields, Bytes);
}
