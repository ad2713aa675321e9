using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Reads the file in which podman keeps a container's output. A line is "TIME STREAM TAG TEXT", and the tag P means that the
/// text continues in the stream's next line. podman rotates the file by replacing it.
/// </summary>
internal sealed class PodmanLogFile(string path, SafeFileHandle file, bool isTerminal) : IDisposable
{
    // podman splits a long line into entries of 8 KiB.
    private const int BufferBytes = 64 << 10;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private SafeFileHandle _file = file;
    private long _offset;

    /// <summary>Returns null if the log belongs to another engine, or if this process cannot read it.</summary>
    public static PodmanLogFile? Open(string path, bool isTerminal) =>
        Path.GetFileName(path) == "ctr.log" && TryOpen(path) is { } file ? new PodmanLogFile(path, file, isTerminal) : null;

    /// <summary>Passes the next entries to the handler. Returns false if there is nothing new.</summary>
    /// <exception cref="EngineException">The file cannot be read.</exception>
    public bool Read(EntryHandler take)
    {
        try
        {
            // The check comes before the read, so that the last entries of a replaced file are not missed.
            var isReplaced = !FileStat.FromHandle(_file).IsSameFile(FileStat.FromPath(path));
            return ReadLines(take) || (isReplaced && Reopen());
        }
        catch (IOException failure)
        {
            throw new EngineException($"Cannot read the container's output from {path}: {failure.Message}");
        }
    }

    public void Dispose() => _file.Dispose();

    private static SafeFileHandle? TryOpen(string path)
    {
        try
        {
            return File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private bool Reopen()
    {
        if (TryOpen(path) is not { } next)
        {
            return false;
        }

        _file.Dispose();
        (_file, _offset) = (next, 0);
        return true;
    }

    private bool ReadLines(EntryHandler take)
    {
        if (RandomAccess.GetLength(_file) < _offset)
        {
            // An administrator has emptied the file.
            _offset = 0;
        }

        var length = RandomAccess.Read(_file, _buffer, _offset);
        var rest = _buffer.AsSpan(0, length);
        while (rest.IndexOf((byte)'\n') is >= 0 and var end)
        {
            TakeLine(rest[..(end + 1)], take);
            rest = rest[(end + 1)..];
        }

        // An unfinished line is read again, unless it is too long to be an entry.
        var consumed = rest.Length == BufferBytes ? length : length - rest.Length;
        _offset += consumed;
        return consumed > 0;
    }

    private void TakeLine(Span<byte> line, EntryHandler take)
    {
        var time = line[..(line.IndexOf((byte)' ') + 1)];
        var rest = line[time.Length..];
        var isError = rest.StartsWith("stderr "u8);
        var headerBytes = "stdout F "u8.Length;

        // A full disk can leave a damaged line.
        if (rest.Length <= headerBytes || !(isError || rest.StartsWith("stdout "u8)) || !IsTimestamp(time[..^1]))
        {
            return;
        }

        var isPartial = rest[headerBytes - 2] == 'P';
        var entry = line[headerBytes..];
        time.CopyTo(entry);
        if (isPartial)
        {
            entry = entry[..^1];
        }
        else if (isTerminal && entry.EndsWith("\r\n"u8))
        {
            entry = entry[..^1];
            entry[^1] = (byte)'\n';
        }

        take(isError ? "stderr" : "stdout", entry);
    }

    private static bool IsTimestamp(ReadOnlySpan<byte> text) =>
        DateTimeOffset.TryParse(Encoding.ASCII.GetString(text), CultureInfo.InvariantCulture, out _);
}
