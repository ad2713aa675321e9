using System.Globalization;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;

namespace Pryvd.Hosting;

/// <summary>
/// A file lock (flock), which the kernel releases when the owning process exits for any reason. The file contains the owner's
/// pid, as information for operators. The file is never deleted, because two processes could then lock different files with the
/// same name.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class LockFile : IDisposable
{
    private const int ExclusiveNow = 2 | 4;
    private const int Unlock = 8;
    private const int OwnerWritesGroupReads = 0x1a0;
    private const int MaxPidLength = 20;

    private readonly FileStream _file;

    private LockFile(FileStream file) => _file = file;

    /// <summary>Acquires the lock, or returns null with the pid of the holder (0 if the holder has not written it yet).</summary>
    /// <exception cref="IOException">The file cannot be created or locked.</exception>
    public static LockFile? TryAcquire(string path, out int holder)
    {
        var file = Open(path);
        try
        {
            if (Libc.Lock(file.SafeFileHandle, ExclusiveNow) == 0)
            {
                holder = Environment.ProcessId;
                return WithPid(file);
            }

            ThrowUnlessContended(path);
            holder = ReadPid(file);
        }
        catch (IOException)
        {
            file.Dispose();
            throw;
        }

        file.Dispose();
        return null;
    }

    public void Dispose()
    {
        // Closing the file is not enough: a child process that another thread is starting shares the lock until its exec.
        if (_file.CanRead)
        {
            _ = Libc.Lock(_file.SafeFileHandle, Unlock);
        }

        _file.Dispose();
    }

    // Opens the file through libc, because .NET acquires a shared lock on every file that it opens. Close-on-exec prevents child
    // processes from inheriting the lock.
    private static FileStream Open(string path)
    {
        var handle = Libc.OpenOrCreate(path, Libc.ReadWrite | Libc.CreateIfMissing | Libc.CloseOnExec, OwnerWritesGroupReads);
        return handle.IsInvalid
            ? throw new IOException($"{path} could not be opened: {Libc.LastError()}.")
            : new FileStream(handle, FileAccess.ReadWrite, bufferSize: 0);
    }

    private static void ThrowUnlessContended(string path)
    {
        if (Marshal.GetLastPInvokeError() != Libc.WouldBlock)
        {
            throw new IOException($"{path} could not be locked: {Libc.LastError()}.");
        }
    }

    private static LockFile WithPid(FileStream file)
    {
        // Overwrite the old pid first and truncate the file afterwards. If the file were truncated first, the write could fail on
        // a full disk.
        var pid = Encoding.ASCII.GetBytes($"{Environment.ProcessId}\n");
        DiskReserve.RetryIfFull(() =>
        {
            file.Position = 0;
            file.Write(pid);
        });
        file.SetLength(pid.Length);
        return new LockFile(file);
    }

    private static int ReadPid(FileStream file)
    {
        var text = new byte[MaxPidLength];
        var length = file.Read(text);
        var written = Encoding.ASCII.GetString(text, 0, length).TrimEnd();
        return int.TryParse(written, NumberStyles.None, CultureInfo.InvariantCulture, out var pid) ? pid : 0;
    }
}
