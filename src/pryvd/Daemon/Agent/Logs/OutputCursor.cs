using Pryvd.Guard.Output;

namespace Pryvd.Agent.Logs;

/// <summary>
/// Reads an instance's log output in complete lines, starting at a given position and continuing across log rotations. The file
/// that is being read stays open, so its lines can still be read if the file is deleted.
/// </summary>
internal sealed class OutputCursor : IDisposable
{
    /// <summary>Large enough for the longest log line that the guard process writes, including its prefix.</summary>
    public const int MinBufferBytes = LineSplitter.MaxLineBytes + 256;

    private readonly LogFiles _files;
    private FileStream? _file;
    private long _number;
    private long _offset;

    /// <param name="after">The position to resume after, or null to read all retained lines.</param>
    public OutputCursor(string folder, OutputPosition? after)
    {
        _files = new LogFiles(folder);
        IsLost = after is not null && !_files.Has(after);
        (_number, _offset) = after is null || IsLost ? (0, 0) : (after.File - 1, after.Offset);
    }

    /// <summary>
    /// Whether the lines after the requested position were already deleted. Reading then starts at the oldest remaining line.
    /// </summary>
    public bool IsLost { get; }

    public long RemainingBytes => _file is null ? 0 : _files.BytesAfter(_file, _offset);

    public void GoToLast(int lines)
    {
        Dispose();
        (_number, _offset) = _files.StartOf(lines);
    }

    /// <summary>Reads as many lines as fit into the buffer.</summary>
    /// <param name="buffer">At least <see cref="MinBufferBytes"/> bytes.</param>
    /// <param name="line">Receives each line and the file offset of its end.</param>
    /// <returns>The number of bytes read and the position after them, or null if no lines are available.</returns>
    public (int Bytes, OutputPosition After)? Next(byte[] buffer, Action<ReadOnlySpan<byte>, long> line)
    {
        while ((_file ??= _files.OpenAfter(_number)) is { } file)
        {
            var isRotated = LogFiles.IsRotated(file);
            var length = RandomAccess.Read(file.SafeFileHandle, buffer, _offset);
            var completeBytes = buffer.AsSpan(0, length).LastIndexOf((byte)'\n') + 1;

            // A full buffer without a newline is treated as one line. This happens only if the file was modified externally,
            // because the guard process never writes lines this long.
            completeBytes = completeBytes == 0 && length == buffer.Length ? length : completeBytes;
            if (completeBytes > 0)
            {
                SplitLines(buffer.AsSpan(0, completeBytes), line);
                _offset += completeBytes;
                return (completeBytes, new OutputPosition(_files.FinalNumberOf(file), _offset, OutputPosition.HeadOf(file)));
            }

            if (!isRotated)
            {
                return null;
            }

            (_number, _offset) = (Math.Max(_number, LogFiles.NumberOf(file)), 0);
            Dispose();
        }

        return null;
    }

    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }

    private void SplitLines(ReadOnlySpan<byte> lines, Action<ReadOnlySpan<byte>, long> line)
    {
        for (var start = 0; start < lines.Length; )
        {
            var end = lines[start..].IndexOf((byte)'\n') is >= 0 and var length ? start + length : lines.Length;
            line(lines[start..end], _offset + end);
            start = end + 1;
        }
    }
}
