using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Agent.Traffic;

/// <summary>
/// Tails a log file from a saved position, and follows log rotation by rename or truncation. The writer may run as any Unix user.
/// A large file is truncated after reading, so no external rotation is needed.
/// </summary>
internal sealed class AccessLog(string path, AccessLogPosition position) : IDisposable
{
    /// <summary>A file above this size is truncated once it was read completely.</summary>
    public const long TruncateAtBytes = 64 << 20;

    /// <summary>Longer lines are skipped.</summary>
    public const int MaxLineBytes = 64 << 10;

    /// <summary>Maximum number of bytes read per call. The next call reads the rest.</summary>
    public const int MaxBytesPerRead = 16 << 20;

    private readonly byte[] _buffer = new byte[MaxLineBytes];
    private SafeFileHandle? _file;
    private FileStat? _opened;

    /// <summary>The instance's folder. A log file outside this folder is never truncated.</summary>
    public string Folder { get; init; } = Path.GetDirectoryName(path)!;

    /// <summary>The end of the last complete line that was read.</summary>
    public AccessLogPosition Position { get; private set; } = position;

    /// <param name="onLine">Receives each line without its newline.</param>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public void Read(Action<ReadOnlyMemory<byte>> onLine)
    {
        if (_file is null && !Open(path) && (Position.Inode == 0 || !Open(path + ".1")))
        {
            // Starts reading the new log file, because the previous file no longer exists under its original or its rotated name.
            Position = default;
            if (!Open(path))
            {
                return;
            }
        }

        var isDone = ReadLines(_file!, onLine);
        var current = FileStat.FromPath(path);
        if (isDone && !_opened!.IsSameFile(current))
        {
            // The file was renamed and has been read to its end. The next call opens the new file.
            Dispose();
            Position = default;
        }
        else if (
            isDone
            && Position.Offset >= TruncateAtBytes
            && Position.Offset == RandomAccess.GetLength(_file!)
            && current is { IsFile: true, Links: 1 }
            && IsInFolder()
        )
        {
            Truncate();
        }
    }

    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }

    /// <summary>Opens the file if its inode matches <see cref="Position"/>, or if there is no position yet.</summary>
    private bool Open(string name)
    {
        _file = RegularFile.Open(name, stat => Position.Inode == 0 || Position.Inode == stat.Inode, followsLink: true);
        if (_file is null)
        {
            return false;
        }

        _opened = FileStat.FromHandle(_file);
        Position = Position with { Inode = _opened.Inode };
        return true;
    }

    /// <returns>True if the end of the file was reached, except possibly for an incomplete line.</returns>
    private bool ReadLines(SafeFileHandle file, Action<ReadOnlyMemory<byte>> onLine)
    {
        // Starts from the beginning if the file was truncated.
        Position = RandomAccess.GetLength(file) < Position.Offset ? Position with { Offset = 0 } : Position;
        for (var read = 0; read < MaxBytesPerRead; )
        {
            var length = RandomAccess.Read(file, _buffer, Position.Offset);
            var completeBytes = _buffer.AsSpan(0, length).LastIndexOf((byte)'\n') + 1;
            if (completeBytes == 0 && length < _buffer.Length)
            {
                return true;
            }

            SplitLines(_buffer.AsMemory(0, completeBytes), onLine);

            // A full buffer without a newline is part of an overlong line and is skipped. The rest of that line is then rejected
            // as invalid JSON.
            Position = Position with { Offset = Position.Offset + (completeBytes > 0 ? completeBytes : length) };
            read += length;
        }

        return false;
    }

    private static void SplitLines(ReadOnlyMemory<byte> lines, Action<ReadOnlyMemory<byte>> onLine)
    {
        while (lines.Length > 0)
        {
            var end = lines.Span.IndexOf((byte)'\n');
            onLine(lines[..end]);
            lines = lines[(end + 1)..];
        }
    }

    /// <summary>
    /// Checks that the open file is inside the instance's folder. Uses the real path from the kernel, because a parent folder may
    /// be a symlink.
    /// </summary>
    private bool IsInFolder()
    {
        using var folder = Libc.Open(Folder, Libc.PathOnly | Libc.CloseOnExec);
        return !folder.IsInvalid && RealPathOf(_file!).StartsWith($"{RealPathOf(folder)}/", StringComparison.Ordinal);
    }

    private static string RealPathOf(SafeFileHandle file) =>
        new FileInfo($"/proc/self/fd/{file.DangerousGetHandle()}").LinkTarget ?? "";

    /// <summary>
    /// Truncates the log file. Called only for a regular file with exactly one hard link, so that the log's writer cannot use a
    /// link to get another file truncated.
    /// </summary>
    private void Truncate()
    {
        using var file = File.OpenHandle(
            $"/proc/self/fd/{_file!.DangerousGetHandle()}",
            FileMode.Open,
            FileAccess.Write,
            FileShare.ReadWrite | FileShare.Delete
        );
        RandomAccess.SetLength(file, 0);
        Position = Position with { Offset = 0 };
    }
}

/// <summary>The read position in a log.</summary>
/// <param name="Inode">Identifies the file, or 0 if there is none yet.</param>
/// <param name="Offset">In bytes.</param>
internal readonly record struct AccessLogPosition(ulong Inode, long Offset);
