using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Agent.Traffic;

/// <summary>
/// Reads new lines of a log that a program of any user writes, from where it was, over rotation by renaming and by truncation. What was read of
/// a large file is deleted, so that it needs no rotation.
/// </summary>
internal sealed class AccessLog(string path, LogPlace place) : IDisposable
{
    /// <summary>Above this size it is emptied once it was read.</summary>
    public const long LargeBytes = 64 << 20;

    /// <summary>A longer line is skipped.</summary>
    public const int LongestLine = 64 << 10;

    /// <summary>At most so much is read at once; the rest comes the next time.</summary>
    public const int MostAtOnce = 16 << 20;

    private readonly byte[] _buffer = new byte[LongestLine];
    private SafeFileHandle? _file;
    private FileFacts? _opened;

    /// <summary>The folder of the instance. What is above it belongs to the machine.</summary>
    public string Folder { get; init; } = Path.GetDirectoryName(path)!;

    /// <summary>The end of the last whole line that was read.</summary>
    public LogPlace Place { get; private set; } = place;

    /// <param name="take">Gets each line without its end.</param>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public void Read(Action<ReadOnlyMemory<byte>> take)
    {
        if (_file is null && !Open(path) && (Place.Inode == 0 || !Open(path + ".1")))
        {
            // Neither the file of before nor the one that logrotate makes of it: a new one.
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
            // Renamed, and read to its end: the next one begins the next time.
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

    /// <summary>Opens the file if it is the one of <see cref="Place"/>, or any when that is none.</summary>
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

    /// <returns>Whether nothing is left but perhaps half a line.</returns>
    private bool ReadLines(SafeFileHandle file, Action<ReadOnlyMemory<byte>> take)
    {
        // Somebody emptied it.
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

            // Without any end of line in it, it belongs to a line that is too long: its rest is no JSON either.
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

    /// <summary>Folders on the way can be links, too. The kernel says where the file really is.</summary>
    private bool IsInFolder()
    {
        using var folder = Libc.Open(Folder, Libc.OnlyLook | Libc.CloseOnExec);
        return !folder.IsInvalid && PlaceOf(_file!).StartsWith($"{PlaceOf(folder)}/", StringComparison.Ordinal);
    }

    private static string PlaceOf(SafeFileHandle file) => new FileInfo($"/proc/self/fd/{file.DangerousGetHandle()}").LinkTarget ?? "";

    /// <summary>Its name leads to this very file, which has no other name: nothing else is emptied by way of a link.</summary>
    private void Empty()
    {
        using var file = File.OpenHandle($"/proc/self/fd/{_file!.DangerousGetHandle()}", FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        RandomAccess.SetLength(file, 0);
        Place = Place with { Offset = 0 };
    }
}

/// <summary>How far a log was read.</summary>
/// <param name="Inode">Which file; 0 for none yet.</param>
/// <param name="Offset">In bytes.</param>
internal readonly record struct LogPlace(ulong Inode, long Offset);
