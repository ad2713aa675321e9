using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Agent.Traffic;

/// <summary>
/// Tails a log file that a process of any user writes, resuming from a saved position and following rotation by rename or
/// truncation. A large file is truncated after it was read, so it needs no rotation.
/// </summary>
internal sealed class AccessLog(string path, LogPlace place) : IDisposable
{
    /// <summary>A file above this size is truncated once it was read completely.</summary>
    public const long LargeBytes = 64 << 20;

    /// <summary>Longer lines are skipped.</summary>
    public const int LongestLine = 64 << 10;

    /// <summary>Limit for one call. The rest is read by the next call.</summary>
    public const int MostAtOnce = 16 << 20;

    private readonly byte[] _buffer = new byte[LongestLine];
    private SafeFileHandle? _file;
    private FileFacts? _opened;

    /// <summary>The instance's folder. Files outside it are never truncated.</summary>
    public string Folder { get; init; } = Path.GetDirectoryName(path)!;

    /// <summary>The end of the last complete line that was read.</summary>
    public LogPlace Place { get; private set; } = place;

    /// <summary>Reads the new lines.</summary>
    /// <param name="take">Receives each line without its newline.</param>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public void Read(Action<ReadOnlyMemory<byte>> take)
    {
        if (_file is null && !Open(path) && (Place.Inode == 0 || !Open(path + ".1")))
        {
            // The previous file was found neither at its path nor under its logrotate name, so start on the new file.
            Place = default;
            if (!Open(path))
            {
                return;
            }
        }

        var isDone = ReadLines(_file!, take);
        var there = FileFacts.OfPath(path);
        if (isDone && !_opened!.IsOfSame(there))
        {
            // The file was renamed and has been read to its end. The next call opens the new file.
            Dispose();
            Place = default;
        }
        else if (isDone && Place.Offset >= LargeBytes && Place.Offset == RandomAccess.GetLength(_file!) && there is { IsFile: true, Links: 1 } && IsInFolder())
        {
            Empty();
        }
    }

    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }

    /// <summary>Opens the file if its inode matches <see cref="Place"/>, or if there is no position yet.</summary>
    private bool Open(string name)
    {
        _file = PlainFile.Open(name, facts => Place.Inode == 0 || Place.Inode == facts.Inode, followsLink: true);
        if (_file is null)
        {
            return false;
        }

        _opened = FileFacts.Of(_file);
        Place = Place with { Inode = _opened.Inode };
        return true;
    }

    /// <returns>True if the end of the file was reached, except possibly for an incomplete line.</returns>
    private bool ReadLines(SafeFileHandle file, Action<ReadOnlyMemory<byte>> take)
    {
        // Starts from the beginning if the file was truncated.
        Place = RandomAccess.GetLength(file) < Place.Offset ? Place with { Offset = 0 } : Place;
        for (var read = 0; read < MostAtOnce;)
        {
            var length = RandomAccess.Read(file, _buffer, Place.Offset);
            var whole = _buffer.AsSpan(0, length).LastIndexOf((byte)'\n') + 1;
            if (whole == 0 && length < _buffer.Length)
            {
                return true;
            }

            Cut(_buffer.AsMemory(0, whole), take);

            // A full buffer without a newline is part of an overlong line and is skipped. The rest of that line is then rejected
            // as invalid JSON.
            Place = Place with { Offset = Place.Offset + (whole > 0 ? whole : length) };
            read += length;
        }

        return false;
    }

    private static void Cut(ReadOnlyMemory<byte> lines, Action<ReadOnlyMemory<byte>> take)
    {
        while (lines.Length > 0)
        {
            var end = lines.Span.IndexOf((byte)'\n');
            take(lines[..end]);
            lines = lines[(end + 1)..];
        }
    }

    /// <summary>Parent folders can be links too, so the real path is taken from the kernel.</summary>
    private bool IsInFolder()
    {
        using var folder = Libc.Open(Folder, Libc.OnlyLook | Libc.CloseOnExec);
        return !folder.IsInvalid && PlaceOf(_file!).StartsWith($"{PlaceOf(folder)}/", StringComparison.Ordinal);
    }

    private static string PlaceOf(SafeFileHandle file) => new FileInfo($"/proc/self/fd/{file.DangerousGetHandle()}").LinkTarget ?? "";

    /// <summary>
    /// Only called for a regular file with a single name, so that a link cannot cause another file to be truncated.
    /// </summary>
    private void Empty()
    {
        using var file = File.OpenHandle($"/proc/self/fd/{_file!.DangerousGetHandle()}", FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        RandomAccess.SetLength(file, 0);
        Place = Place with { Offset = 0 };
    }
}

/// <summary>The read position in a log.</summary>
/// <param name="Inode">Identifies the file, or 0 if there is none yet.</param>
/// <param name="Offset">In bytes.</param>
internal readonly record struct LogPlace(ulong Inode, long Offset);
