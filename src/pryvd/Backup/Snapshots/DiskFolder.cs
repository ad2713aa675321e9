using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Backup.Snapshots;

/// <summary>
/// An open directory. File names need not be UTF-8, so they are represented as strings with one character per byte.
/// </summary>
internal sealed class DiskFolder : IDisposable
{
    // Field offsets in struct dirent.
    private const int LengthOffset = 16;
    private const int NameOffset = 19;

    private const int MaxLinkTargetBytes = 4_096;

    /// <summary>ELOOP, which is returned for a symbolic link that must not be followed.</summary>
    private const int TooManyLinks = 40;
    private const int RemoveFolder = 0x200;
    private const int WriteNew = 0x2 | 0x40 | 0x80;

    // O_NONBLOCK. Without it, opening a named pipe would wait for a writer.
    private const int NonBlocking = 0x800;
    private const uint OwnerOnly = 0b110_000_000;
    private const uint OwnerOnlyFolder = 0b111_000_000;
    private static readonly byte[] Itself = NameOf(".");

    private readonly SafeFileHandle _handle;

    private DiskFolder(SafeFileHandle handle) => _handle = handle;

    public SafeFileHandle Handle => _handle;

    /// <exception cref="IOException">The directory cannot be opened.</exception>
    public static DiskFolder Open(string path) =>
        Libc.Open(path, Libc.CloseOnExec) is { IsInvalid: false } handle
            ? new DiskFolder(handle)
            : throw new IOException($"{path} could not be opened: {Libc.LastError()}.");

    /// <summary>Opens a subdirectory. Returns null if it no longer exists.</summary>
    public DiskFolder? OpenFolder(string name)
    {
        var handle = DiskCalls.Open(_handle, NameOf(name), Libc.CloseOnExec | Libc.NoFollow | NonBlocking, 0);
        return handle.IsInvalid ? Missing(name, (DiskFolder?)null) : new DiskFolder(handle);
    }

    /// <summary>Returns null if the entry does not exist.</summary>
    public DiskEntry? Stat(string name)
    {
        var record = new byte[DiskEntry.RecordBytes];
        return DiskCalls.Stat(_handle, NameOf(name), Libc.SymlinkNoFollow, DiskEntry.BasicStatsMask, record) == 0
            ? DiskEntry.Read(record)
            : Missing(name, (DiskEntry?)null);
    }

    /// <summary>Returns the metadata of an open file or directory.</summary>
    public static DiskEntry StatHandle(SafeFileHandle open)
    {
        const int emptyPath = 0x1000;
        var record = new byte[DiskEntry.RecordBytes];
        return DiskCalls.Stat(open, [0], emptyPath, DiskEntry.BasicStatsMask, record) == 0
            ? DiskEntry.Read(record)
            : throw new IOException($"Could not read the metadata of an open file: {Libc.LastError()}.");
    }

    public IReadOnlyList<string> Names()
    {
        var again = DiskCalls.Open(_handle, Itself, Libc.CloseOnExec, 0);
        var list = again.IsInvalid ? 0 : DiskCalls.OpenDir((int)again.DangerousGetHandle());
        if (list == 0)
        {
            throw new IOException($"A folder could not be read: {Libc.LastError()}.");
        }

        // The directory stream now owns the descriptor and closes it.
        again.SetHandleAsInvalid();
        var names = new List<string>();
        while (DiskCalls.ReadDir(list) is var entry and not 0)
        {
            var bytes = new byte[Marshal.ReadInt16(entry, LengthOffset) - NameOffset];
            Marshal.Copy(entry + NameOffset, bytes, 0, bytes.Length);
            names.Add(Encoding.Latin1.GetString(bytes, 0, Array.IndexOf(bytes, (byte)0)));
        }

        _ = DiskCalls.CloseDir(list);
        return names.FindAll(name => name is not ("." or ".."));
    }

    /// <summary>Opens a file for reading. Returns null if it no longer exists.</summary>
    public SafeFileHandle? Read(string name)
    {
        var file = DiskCalls.Open(_handle, NameOf(name), Libc.CloseOnExec | Libc.NoFollow | NonBlocking, 0);
        return file.IsInvalid ? Missing(name, (SafeFileHandle?)null) : file;
    }

    /// <param name="isNew">Whether to create the file.</param>
    public SafeFileHandle Write(string name, bool isNew) =>
        DiskCalls.Open(_handle, NameOf(name), Libc.CloseOnExec | Libc.NoFollow | (isNew ? WriteNew : Libc.ReadWrite), OwnerOnly)
            is { IsInvalid: false } file
            ? file
            : throw Failure(name);

    /// <summary>Creates a hard link to the file in another directory.</summary>
    /// <returns>False if that is impossible, for example across file systems or without hard link support.</returns>
    public bool TryLink(string name, DiskFolder to, string newName) =>
        DiskCalls.Link(_handle, NameOf(name), to._handle, NameOf(newName), 0) == 0;

    public void MakeFolder(string name) => Require(DiskCalls.MakeFolder(_handle, NameOf(name), OwnerOnlyFolder), name);

    /// <summary>Recreates a symbolic link or special file from another directory.</summary>
    public void MakeLike(string name, DiskFolder other, DiskEntry stat)
    {
        var target = new byte[MaxLinkTargetBytes];
        if (!stat.IsLink)
        {
            Require(DiskCalls.MakeNode(_handle, NameOf(name), stat.Mode, 0), name);
        }
        else if (DiskCalls.ReadLink(other._handle, NameOf(name), target, MaxLinkTargetBytes - 1) > 0)
        {
            Require(DiskCalls.MakeLink(target, _handle, NameOf(name)), name);
        }

        Require(DiskCalls.ChangeOwner(_handle, NameOf(name), stat.User, stat.Group, Libc.SymlinkNoFollow), name);
    }

    public void Remove(string name, bool isFolder) =>
        Require(DiskCalls.Remove(_handle, NameOf(name), isFolder ? RemoveFolder : 0), name);

    public void Dispose() => _handle.Dispose();

    private static byte[] NameOf(string name) => [.. Encoding.Latin1.GetBytes(name), 0];

    private static void Require(int result, string name)
    {
        if (result != 0)
        {
            throw Failure(name);
        }
    }

    private static T? Missing<T>(string name, T? none) =>
        Marshal.GetLastPInvokeError() is Libc.NoSuchFile or Libc.NotFolder or TooManyLinks ? none : throw Failure(name);

    private static IOException Failure(string name) =>
        new($"{Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(name))} could not be copied: {Libc.LastError()}.");
}
