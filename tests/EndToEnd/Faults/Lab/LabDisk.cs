using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;
using EndToEnd.Harness;
using Microsoft.Win32.SafeHandles;

namespace EndToEnd.Faults.Lab;

/// <summary>A disk on a loop device that a test can fill up or cut off from power.</summary>
public sealed class LabDisk : IDisposable
{
    // EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH discards everything that was not flushed.
    private const nuint Shutdown = 0x8004587D;
    private const uint DropUnflushed = 2;
    private const int NoSpace = 28;

    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-disk-").FullName;

    /// <param name="megabytes">The size of the disk.</param>
    /// <param name="inodes">The maximum number of files, or 0 for the default for this size.</param>
    /// <param name="fileSystem">ext4, xfs or btrfs. Inode limits and power cuts need ext4.</param>
    public LabDisk(int megabytes, int inodes = 0, string fileSystem = "ext4")
    {
        Directory.CreateDirectory(Mount);
        using (var image = File.Create(Image))
        {
            image.SetLength((long)megabytes << 20);
        }

        string[] files = inodes > 0 ? ["-N", Text(inodes)] : [];

        // Small disks would get blocks of 1 KiB. On those, SQLite dies of SIGBUS if its shared memory grows while they are full.
        string[] options =
            fileSystem == "ext4"
                ? ["-b", "4096", "-J", "size=4", "-m", "0", "-E", "lazy_itable_init=0,lazy_journal_init=0", .. files]
                : [];
        Shell.Run($"mkfs.{fileSystem}", ["-q", .. options, Image]);
        PlugIn();
    }

    public Habitat Habitat => new() { Disk = Mount };

    public string Mount => Path.Combine(_folder, "mnt");

    private string Image => Path.Combine(_folder, "image");

    private string Ballast => Path.Combine(Mount, "ballast");

    /// <summary>Makes all further I/O fail and discards everything that was not flushed.</summary>
    public void CutPower()
    {
        var flag = DropUnflushed;
        using var mount = OpenFolder(Mount);
        if (Control(mount, Shutdown, ref flag) != 0)
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError(), $"cutting the power of {Mount}");
        }
    }

    /// <summary>
    /// Remounts the disk, which then has the contents that would survive a power cut. No daemon may be using it.
    /// </summary>
    public void Restart()
    {
        Shell.Run("umount", Mount);

        // Mount a copy of the image, because another mount namespace may have inherited the old, shut-down mount and keep it
        // forever.
        Shell.Run("cp", "--sparse=always", Image, Image + ".new");
        File.Move(Image + ".new", Image, overwrite: true);
        PlugIn();
    }

    /// <summary>Uses up all free space.</summary>
    public void Fill()
    {
        Shell.TryRun("dd", "if=/dev/zero", $"of={Ballast}", "bs=64k");
        Shell.TryRun("dd", "if=/dev/zero", $"of={Ballast}2", "bs=512");
    }

    public long FreeMegabytes => new DriveInfo(Mount).AvailableFreeSpace >> 20;

    /// <summary>The number of files that can still be created.</summary>
    public int FreeInodes => int.Parse(Shell.Run("stat", "-f", "-c", "%d", Mount), CultureInfo.InvariantCulture);

    /// <summary>Fills the disk until this much free space is left.</summary>
    public void LeaveMegabytes(int megabytes) =>
        Shell.Run("fallocate", "-l", Text(new DriveInfo(Mount).AvailableFreeSpace - ((long)megabytes << 20)), Ballast);

    /// <summary>Creates empty files until only this many inodes are free.</summary>
    public void LeaveInodes(int count)
    {
        var surplus = FreeInodes - count;
        Directory.CreateDirectory(Ballast + "3");
        try
        {
            for (var i = 1; i < surplus; i++)
            {
                File.WriteAllBytes(Path.Combine(Ballast + "3", Text(i)), []);
            }
        }
        catch (IOException failure) when (failure.HResult == NoSpace && count == 0)
        {
            // A running daemon has taken some inodes since they were counted.
        }
    }

    public void FreeSpace()
    {
        File.Delete(Ballast);
        File.Delete(Ballast + "2");
        if (Directory.Exists(Ballast + "3"))
        {
            Directory.Delete(Ballast + "3", recursive: true);
        }
    }

    public void Dispose()
    {
        Shell.Run("umount", Mount);
        Directory.Delete(_folder, recursive: true);
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private void PlugIn() => Shell.Run("mount", "-o", "loop", Image, Mount);

    private static SafeFileHandle OpenFolder(string path)
    {
        var descriptor = Open(path, 0);
        return descriptor >= 0
            ? new SafeFileHandle(descriptor, ownsHandle: true)
            : throw new Win32Exception(Marshal.GetLastPInvokeError(), $"opening {path}");
    }

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static extern int Control(SafeFileHandle file, nuint request, ref uint argument);
}
