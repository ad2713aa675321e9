using System.Globalization;
using System.Runtime.InteropServices;
using Pryv.Internal.V1;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Isolation;

/// <summary>
/// Builds the file system view for an isolated clone of a component that runs without containers. The machine's files are
/// read-only, and its devices cannot be opened. The folders for sockets and temporary files are empty and private, and the data of other components is hidden.
/// </summary>
internal static class PrivateMounts
{
    private const string RuntimeFolder = "/run";
    private const int PathOnly = 0x200000;

    private const nuint Bind = 0x1000;
    private const nuint Recursive = 0x4000;
    private const nuint Slave = 0x80000;

    /// <summary>
    /// The system call number of mount_setattr, which is the same on all architectures. The call exists since Linux 5.12.
    /// </summary>
    private const nint SetMountAttributes = 442;
    private const nint CurrentFolder = -100;
    private const nint AtRecursive = 0x8000;
    private const ulong ReadOnlyAttribute = 1;
    private const ulong NoDevicesAttribute = 4;

    private const UnixFileMode Traversable = (UnixFileMode)0b111_101_101;
    private const UnixFileMode WritableByAll = (UnixFileMode)0b1_111_111_111;

    private static readonly string[] TemporaryFolders = ["/tmp", "/var/tmp", "/dev/shm", RuntimeFolder];

    /// <summary>The devices that every container has. A mount of /dev/ptmx itself would not find its terminals.</summary>
    private static readonly (string Source, string Target)[] VirtualDevices =
    [
        .. "null zero full random urandom tty pts".Split(' ').Select(name => ($"/dev/{name}", $"/dev/{name}")),
        ("/dev/pts/ptmx", "/dev/ptmx"),
    ];

    /// <summary>Changes the mounts of the calling thread, which must have called <see cref="Namespaces.Create"/>.</summary>
    /// <exception cref="GuardException">The kernel refused to change the mounts.</exception>
    public static void Apply(GuardIsolation isolation)
    {
        if (new FileInfo("/proc/thread-self/ns/mnt").LinkTarget == new FileInfo("/proc/self/ns/mnt").LinkTarget)
        {
            throw new InvalidOperationException("The thread is not in a private mount namespace.");
        }

        Namespaces.Require(Mount(null, "/", null, Slave | Recursive, null), "detach the clone's mounts from the machine");

        // Open the folders that must stay visible before other mounts hide them. They include pryvd's program folder, because the
        // .NET runtime loads code from it on demand.
        var visible = Open([isolation.DataFolder, AppContext.BaseDirectory]);
        var writable = Open(isolation.Writable);
        var runtimeFolders = Directory.Exists(RuntimeFolder) ? Directory.GetDirectories(RuntimeFolder) : [];
        try
        {
            SetReadOnly("/", isReadOnly: true, AtRecursive);
            SetReadOnly("/proc", isReadOnly: false, 0);
            CloseDevices();

            // These folders use memory that no process is charged for.
            Cover(TemporaryFolders, "mode=1777,size=10%");
            Array.ForEach(runtimeFolders, folder => CreateFolder(folder, WritableByAll));
            visible.ForEach(Reveal);
            Cover(isolation.Hidden, "mode=0755");
            foreach (var folder in writable)
            {
                Reveal(folder);
                SetReadOnly(folder.Path, isReadOnly: false, 0);
            }
        }
        finally
        {
            visible.Concat(writable).ToList().ForEach(folder => _ = Sys.Close(folder.File));
        }
    }

    /// <summary>A read-only mount does not prevent writing to a device.</summary>
    private static void CloseDevices()
    {
        SetAttribute("/", NoDevicesAttribute, isSet: true, AtRecursive, "close the devices");
        foreach (var (source, target) in VirtualDevices.Where(device => Path.Exists(device.Source) && Path.Exists(device.Target)))
        {
            Namespaces.Require(Mount(source, target, null, Bind | Recursive, null), $"mount {target}");
            SetAttribute(target, NoDevicesAttribute, isSet: false, AtRecursive, $"allow {target}");
        }
    }

    /// <summary>Opens each of the given folders, skipping any that do not exist.</summary>
    private static List<(string Path, int File)> Open(IEnumerable<string> folders) =>
        [
            .. folders
                .Select(folder =>
                    (Path: Path.TrimEndingDirectorySeparator(folder), File: Sys.Open(folder, PathOnly | Sys.CloseOnExec, 0))
                )
                .Where(folder => folder.File >= 0),
        ];

    private static void Cover(IEnumerable<string> folders, string options)
    {
        foreach (var folder in folders.Where(Directory.Exists))
        {
            Namespaces.Require(Mount("tmpfs", folder, "tmpfs", 0, options), $"hide {folder}");
        }
    }

    private static void Reveal((string Path, int File) folder)
    {
        CreateFolder(folder.Path, Traversable);
        var source = string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{folder.File}");
        Namespaces.Require(Mount(source, folder.Path, null, Bind | Recursive, null), $"mount {folder.Path}");
    }

    private static void CreateFolder(string folder, UnixFileMode mode)
    {
        if (!Directory.Exists(folder))
        {
            CreateFolder(Path.GetDirectoryName(folder)!, Traversable);
            Directory.CreateDirectory(folder);
            File.SetUnixFileMode(folder, mode);
        }
    }

    private static void SetReadOnly(string path, bool isReadOnly, nint flags) =>
        SetAttribute(path, ReadOnlyAttribute, isReadOnly, flags, $"change the write protection of {path}");

    private static void SetAttribute(string path, ulong attribute, bool isSet, nint flags, string action)
    {
        ulong[] attributes = isSet ? [attribute, 0, 0, 0] : [0, attribute, 0, 0];
        Namespaces.Require(
            SystemCall(SetMountAttributes, CurrentFolder, path, flags, attributes, attributes.Length * sizeof(ulong)),
            $"{action}, which needs Linux 5.12"
        );
    }

    [DllImport("libc", EntryPoint = "mount", SetLastError = true)]
    private static extern int Mount(
        [MarshalAs(UnmanagedType.LPUTF8Str)] string? source,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string target,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string? type,
        nuint flags,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string? options
    );

    [DllImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static extern nint SystemCall(
        nint number,
        nint folder,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string path,
        nint flags,
        ulong[] attributes,
        nint size
    );
}
