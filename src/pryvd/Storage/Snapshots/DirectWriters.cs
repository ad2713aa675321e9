using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Finds files that may have a direct write (O_DIRECT) in flight. Such a write sets the change time when it is submitted, and
/// changes the content when the disk completes it. A flush does not wait for it. Each pass needs a new object.
/// </summary>
internal sealed class DirectWriters
{
    /// <summary>Five minutes, which is longer than the kernel's default timeouts and retries for a disk.</summary>
    private const long MaxWriteNanos = 300_000_000_000;

    /// <summary>Enough for the first two lines of a file in /proc/PID/fdinfo.</summary>
    private const int HeadBytes = 64;

    private const int AccessModeMask = 3;

    public static readonly int DirectFlag = RuntimeInformation.ProcessArchitecture is Architecture.Arm64 or Architecture.Arm
        ? 0x10000
        : 0x4000;

    private static readonly byte[] MissingAttribute = DiskFolder.NameOf("user.pryvd.none");

    private readonly long _startedNanos = FlushTimes.NowNanos();
    private HashSet<ulong>? _inodes;

    /// <summary>
    /// Whether the file changed recently and is open for direct writes. Devices are not compared, because a Btrfs snapshot has
    /// its own device number, and a false match only costs a read.
    /// </summary>
    public bool MayBeWriting(TreeEntry entry) =>
        entry.Changed > _startedNanos - MaxWriteNanos && (_inodes ??= FindInodes()).Contains(entry.Inode);

    /// <summary>
    /// Waits for synchronous direct writes, which hold the file's lock in shared mode. Removing an attribute that does not exist
    /// takes that lock exclusively and changes nothing. Asynchronous writes hold no lock.
    /// </summary>
    public static void AwaitSynchronous(SafeFileHandle file) => _ = DiskCalls.RemoveAttribute(file, MissingAttribute);

    private static HashSet<ulong> FindInodes()
    {
        var inodes = new HashSet<ulong>();
        foreach (var process in Directory.GetDirectories("/proc").Where(path => char.IsAsciiDigit(Path.GetFileName(path)[0])))
        {
            try
            {
                inodes.UnionWith(InodesOf(process));
            }
            catch (IOException)
            {
                // The process has exited, or belongs to another user.
            }
        }

        return inodes;
    }

    private static IEnumerable<ulong> InodesOf(string process)
    {
        using var infos = DiskFolder.Open($"{process}/fdinfo");
        foreach (var descriptor in infos.Names())
        {
            var flags = ReadFlags(infos, descriptor);
            if ((flags & DirectFlag) != 0 && (flags & AccessModeMask) != 0)
            {
                using var file = Libc.Open($"{process}/fd/{descriptor}", Libc.PathOnly | Libc.CloseOnExec);
                if (!file.IsInvalid)
                {
                    yield return DiskFolder.StatHandle(file).Inode;
                }
            }
        }
    }

    /// <summary>
    /// Returns the flags of an open file, or 0 if it has been closed. Every sync calls this for each open file of the machine, so
    /// it uses no stream.
    /// </summary>
    private static long ReadFlags(DiskFolder infos, string descriptor)
    {
        try
        {
            using var info = infos.Read(descriptor);
            Span<byte> head = stackalloc byte[HeadBytes];
            var text = Encoding.ASCII.GetString(head[..(info is null ? 0 : RandomAccess.Read(info, head, 0))]);
            return text.Split('\t', '\n') is ["pos:", _, "flags:", var flags, ..] ? Convert.ToInt64(flags, 8) : 0;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
