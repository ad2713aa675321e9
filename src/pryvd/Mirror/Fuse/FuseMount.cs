using System.Runtime.InteropServices;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Fuse;

/// <summary>A FUSE mount and its connection to the kernel.</summary>
internal sealed unsafe class FuseMount
{
    public const int MaxTransferBytes = 256 << 10;
    public const int HeaderBytes = 16;

    private const int Detach = 2;
    private const long NoSuidDevExec = 0b1110;
    private static readonly TimeSpan WritebackInterval = TimeSpan.FromSeconds(1);

    private readonly Descriptor _device = Descriptor.OpenPath("/dev/fuse", Posix.ReadWrite);
    private readonly ManualResetEventSlim _unmounted = new();
    private readonly string _folder;
    private readonly bool _hasDevice;

    private FuseMount(string folder, long flags, string access, LoopDevice? device = null)
    {
        const long noAccessTimes = 1_024;
        (_folder, _hasDevice) = (folder, device is not null);
        var (source, type) = device is null ? ("pryvd", "fuse.pryvd") : (device.Path, "fuseblk.pryvd");
        var options = Posix.Text(
            $"fd={_device.Number},rootmode=40000,user_id={Posix.geteuid()},group_id={Posix.getegid()},{access},max_read={MaxTransferBytes}"
        );
        if (Posix.mount(Posix.Text(source), Posix.Text(folder), Posix.Text(type), (nuint)(flags | noAccessTimes), options) != 0)
        {
            var failure = new PosixException(Posix.LastError, "mount");
            CloseDevice();
            throw failure;
        }

        Device = Descriptor.FindCachedId(folder)?.Device ?? 0;
    }

    /// <summary>The device number that programs see, with the major number in the lower half.</summary>
    public ulong Device { get; }

    /// <summary>Whether the folder's path leads to this mount.</summary>
    public bool IsInPlace => !_unmounted.IsSet && Descriptor.FindCachedId(_folder)?.Device == Device;

    /// <summary>The thread whose calls of syncfs need only the kernel's writeback.</summary>
    public uint WritebackThread { get; private set; }

    private string DeviceName => $"{(uint)Device}:{Device >> 32}";

    /// <param name="disk">The file system below, whose restrictions the mount keeps.</param>
    public static FuseMount Over(string folder, DiskStatus disk)
    {
        using var device = LoopDevice.TryCreate();
        var mount = new FuseMount(folder, disk.Flags & NoSuidDevExec, "allow_other,default_permissions", device);
        mount.LiftDirtyLimit();
        return mount;
    }

    /// <summary>Returns a read-only mount that no other user can enter.</summary>
    public static FuseMount ForViews(string folder)
    {
        const long readOnly = 1;
        return new FuseMount(folder, readOnly | NoSuidDevExec, "default_permissions");
    }

    /// <summary>Unmounts the file system of a sender that has died. A working mount stays.</summary>
    public static void RemoveDead(string folder)
    {
        try
        {
            using var root = Descriptor.OpenPath(folder, Posix.PathOnly);
            root.StatDisk();
        }
        catch (PosixException failure) when (failure.Error is Errno.Aborted or Errno.NotConnected)
        {
            Posix.Check(Posix.umount2(Posix.Text(folder), Detach), "umount");
        }
    }

    /// <summary>Programs that still use the mount get errors once this process has exited.</summary>
    public void Unmount()
    {
        lock (_unmounted)
        {
            if (!_unmounted.IsSet)
            {
                Posix.Check(Posix.umount2(Posix.Text(_folder), Detach), "umount");
                _unmounted.Set();
            }
        }
    }

    /// <summary>Whether a process, usually of a container, has mounted a part of this file system at another path.</summary>
    public bool IsBoundElsewhere()
    {
        var own = PointsOf("/proc/self").Take(1).ToList();
        return Directory.EnumerateDirectories("/proc").SelectMany(PointsOf).Except(own).Any();
    }

    /// <summary>Returns false while a program has a file or its working directory in the mount.</summary>
    public bool TryUnmount()
    {
        lock (_unmounted)
        {
            if (IsInPlace && Posix.umount2(Posix.Text(_folder), flags: 0) != 0 && Posix.LastError == Errno.Busy)
            {
                return false;
            }

            _unmounted.Set();
            return true;
        }
    }

    /// <summary>Waits for the next request, and returns its length. Returns 0 after the file system was unmounted.</summary>
    public int Receive(byte* buffer, int size)
    {
        while (true)
        {
            var length = Posix.read(_device.Number, buffer, size);
            if (length >= 0)
            {
                return (int)length;
            }

            if (Posix.LastError is not (Errno.Interrupted or Errno.Again or Errno.NoEntry))
            {
                return Posix.LastError == Errno.NoDevice ? 0 : throw new PosixException(Posix.LastError, "reading /dev/fuse");
            }
        }
    }

    /// <param name="reply">Begins with space for the header.</param>
    public void Reply(ulong unique, Errno error, Span<byte> reply)
    {
        var length = error == Errno.None ? reply.Length : HeaderBytes;
        MemoryMarshal.Write(reply, new OutHeader(length, -(int)error, unique));
        Send(reply[..length]);
    }

    public void InvalidateAttributes(ulong node) => InvalidatePages(node, offset: -1, length: 0);

    /// <summary>Also invalidates the attributes. A negative offset keeps all pages.</summary>
    public void InvalidatePages(ulong node, long offset, long length)
    {
        const int invalidateInode = 2;
        Span<byte> message = stackalloc byte[HeaderBytes + (3 * sizeof(long))];
        MemoryMarshal.Write(message, new OutHeader(message.Length, invalidateInode, Unique: 0));
        MemoryMarshal.AsBytes<long>([(long)node, offset, length]).CopyTo(message[HeaderBytes..]);
        Send(message);
    }

    /// <summary>No thread may use the mount any more.</summary>
    public void CloseDevice() => _device.Dispose();

    /// <summary>Writes to mapped files reach the mirror only at writeback, which the kernel would delay for half a minute.</summary>
    public void StartWriteback()
    {
        const int cloneFiles = 0x400;
        var isSeparate = new ManualResetEventSlim();
        Threads.Start("writeback", () =>
        {
            // If the process is killed while this thread waits for the mount, only closing the device ends that wait.
            // The thread therefore gets a descriptor table of its own, without the device.
            Posix.Check(Posix.unshare(cloneFiles), "unshare");
            _ = Posix.close(_device.Number);
            WritebackThread = Posix.ThreadId;
            isSeparate.Set();
            var path = Posix.Text(_folder);
            while (!_unmounted.Wait(WritebackInterval))
            {
                // A failed writeback is reported to the program that flushes the file.
                var root = Posix.openat(Posix.CurrentFolder, path, Posix.Folder, 0);
                _ = (Posix.syncfs(root), Posix.close(root));
            }
        });
        isSeparate.Wait();
    }

    private void Send(ReadOnlySpan<byte> message)
    {
        fixed (byte* start = message)
        {
            // The request or the file no longer exists if the file system was unmounted meanwhile.
            if (
                Posix.write(_device.Number, start, message.Length) < 0
                && Posix.LastError is not (Errno.NoEntry or Errno.NoDevice)
            )
            {
                MirrorLog.Write($"The kernel rejected a reply: {Posix.LastError}.");
            }
        }
    }

    private IEnumerable<string> PointsOf(string process)
    {
        try
        {
            var mounts = File.ReadAllLines($"{process}/mountinfo").Select(line => line.Split(' '));
            return mounts.Where(fields => fields[2] == DeviceName).Select(fields => fields[4]);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The process has ended, or the folder is not that of a process.
            return [];
        }
    }

    /// <summary>The kernel distrusts FUSE, and stops a program whenever a few of its mapped pages wait for writeback.</summary>
    private void LiftDirtyLimit()
    {
        var folder = $"/sys/class/bdi/{DeviceName}{(_hasDevice ? "-fuseblk" : "")}";
        try
        {
            foreach (var (name, value) in new[] { ("max_ratio", "100"), ("strict_limit", "0") })
            {
                using var setting = Descriptor.OpenPath($"{folder}/{name}", Posix.ReadWrite);
                setting.Write(Posix.Text(value).AsSpan(..^1), 0);
            }
        }
        catch (PosixException failure)
        {
            MirrorLog.Write(
                $"Writes to mapped files are slow. Their limit can be lifted by root from Linux 6.2 on: {failure.Message}."
            );
        }
    }
}
