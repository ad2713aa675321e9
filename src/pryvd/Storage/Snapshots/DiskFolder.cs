using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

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

    /// <summary>ENXIO, which is returned for a socket. One may have taken the place of a file since the scan.</summary>
    private const int NoSuchDevice = 6;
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
        Span<byte> record = stackalloc byte[DiskEntry.RecordBytes];
        return DiskCalls.Stat(_handle, NameOf(name), Libc.SymlinkNoFollow, DiskEntry.BasicStatsMask, ref record[0]) == 0
            ? DiskEntry.Read(record)
            : Missing(name, (DiskEntry?)null);
    }

    /// <summary>Returns the metadata of an open file or directory.</summary>
    public static DiskEntry StatHandle(SafeFileHandle open)
    {
        const int emptyPath = 0x1000;
        Span<byte> record = stackalloc byte[DiskEntry.RecordBytes];
        return DiskCalls.Stat(open, [0], emptyPath, DiskEntry.BasicStatsMask, ref record[0]) == 0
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

        // readdir returns null both at the end and on failure. Only the error number tells them apart.
        var error = Marshal.GetLastPInvokeError();
        _ = DiskCalls.CloseDir(list);
        if (error is not (0 or Libc.NoSuchFile))
        {
            throw new IOException($"A folder could not be read: {Marshal.GetPInvokeErrorMessage(error)}.");
        }

        return names.FindAll(name => name is not ("." or ".."));
    }

    /// <summary>Opens a file for reading. Returns null if it no longer exists.</summary>
    public SafeFileHandle? Read(string name)
    {
        var file = DiskCalls.Open(_handle, NameOf(name), Libc.CloseOnExec | Libc.NoFollow | NonBlocking, 0);
        return file.IsInvalid ? Missing(name, (SafeFileHandle?)null) : file;
    }

    /// <summary>Opens a file below this folder. Neither a link nor '..' can lead outside the folder.</summary>
    /// <param name="names">The path segments, ending with the file name.</param>
    /// <param name="forWriting">Whether to open the file for writing as well.</param>
    /// <returns>Null if there is no such file.</returns>
    public SafeFileHandle? OpenBelow(ReadOnlySpan<string> names, bool forWriting = false)
    {
        if (names[0] is "" or "." or "..")
        {
            return names.Length > 1 && names[0] == "." ? OpenBelow(names[1..], forWriting) : null;
        }

        if (names.Length == 1)
        {
            if (Stat(names[0]) is not { IsFile: true })
            {
                return null;
            }

            return forWriting ? Write(names[0], isNew: false) : Read(names[0]);
        }

        using var inner = OpenFolder(names[0]);
        return inner?.OpenBelow(names[1..], forWriting);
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

    /// <summary>Returns the target of a symbolic link, or an empty string if the link no longer exists.</summary>
    public string ReadLink(string name)
    {
        const int notLink = 22;
        var target = new byte[MaxLinkTargetBytes];
        var length = DiskCalls.ReadLink(_handle, NameOf(name), target, target.Length);
        if (length >= 0)
        {
            return Encoding.Latin1.GetString(target, 0, (int)length);
        }

        return Marshal.GetLastPInvokeError() == notLink ? "" : Missing(name, "")!;
    }

    public void MakeLink(string name, string target) => Require(DiskCalls.MakeLink(NameOf(target), _handle, NameOf(name)), name);

    /// <summary>Creates a named pipe, socket or device.</summary>
    public void MakeNode(string name, uint kind, ulong device) =>
        Require(DiskCalls.MakeNode(_handle, NameOf(name), kind | OwnerOnly, device), name);

    public void Rename(string name, string newName) =>
        Require(DiskCalls.Rename(_handle, NameOf(name), _handle, NameOf(newName)), name);

    public void Remove(string name, bool isFolder) =>
        Require(DiskCalls.Remove(_handle, NameOf(name), isFolder ? RemoveFolder : 0), name);

    public void Dispose() => _handle.Dispose();

    /// <summary>Returns the null-terminated bytes of a name.</summary>
    public static byte[] NameOf(string name)
    {
        var bytes = new byte[name.Length + 1];
        Encoding.Latin1.GetBytes(name, bytes);
        return bytes;
    }

    private static void Require(int result, string name)
    {
        if (result != 0)
        {
            throw Failure(name);
        }
    }

    private static T? Missing<T>(string name, T? none) =>
        Marshal.GetLastPInvokeError() is Libc.NoSuchFile or Libc.NotFolder or TooManyLinks or NoSuchDevice
            ? none
            : throw Failure(name);

    private static DiskException Failure(string name) =>
        new(Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(name)), Libc.LastError());
}

/// <summary>A file operation failed.</summary>
/// <param name="name">The name of the file.</param>
/// <param name="reason">The system's error message.</param>
internal sealed class DiskException(string name, string reason) : IOException($"{name} could not be copied: {reason}.")
{
    private const int InputOutputError = 5;

    /// <summary>Whether the error is EIO, which a bad sector or a failed checksum causes.</summary>
    public static bool IsDamage(IOException failure) => failure.HResult == InputOutputError;

    /// <summary>The error message without the file name. File names can reveal the names of users.</summary>
    public string AnonymousMessage => $"a file could not be copied: {reason}";
}
