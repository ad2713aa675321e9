using Pryvd.Guard.Output;

namespace Pryvd.Agent.Logs;

/// <summary>
/// Presents the log files of one instance as a single stream while the guard process writes and rotates them. To find the next
/// file, this class asks the kernel for the current name of the file that it has open. This works after any number of rotations.
/// </summary>
internal sealed class LogFiles(string folder)
{
    /// <summary>
    /// Opens the first log file whose rotation number is higher than the given number, or returns null if there is none yet.
    /// </summary>
    public FileStream? OpenAfter(long number)
    {
        while (true)
        {
            var older = LogFolder.Older(folder).Where(f => f.Number > number).ToList();
            if (older.Count > 0 && TryOpen(older[0].Path) is { } file)
            {
                return file;
            }

            if (older.Count == 0)
            {
                return OpenCurrent(number);
            }
        }
    }

    /// <summary>Returns the rotation number of an open log file, or 0 for the current file.</summary>
    public static long NumberOf(FileStream file)
    {
        var name = File.ResolveLinkTarget(
            $"/proc/self/fd/{file.SafeFileHandle.DangerousGetHandle()}",
            returnFinalTarget: false
        )?.Name
            ?? "";
        return long.TryParse(name.Split('.')[0], out var number) ? number : 0;
    }

    /// <summary>
    /// Returns the rotation number of an open log file. For the current file, returns the number that the next rotation will
    /// assign.
    /// </summary>
    public long FinalNumberOf(FileStream file)
    {
        // List the rotated files first, then check whether the open file was rotated. In this order, a file that is still current
        // cannot be in the list.
        var last = LogFolder.Older(folder) is { Count: > 0 } older ? older[^1].Number : 0;
        return NumberOf(file) is > 0 and var number ? number : last + 1;
    }

    /// <summary>Returns the number of bytes after the offset in an open file, plus the size of all later files.</summary>
    public long BytesAfter(FileStream file, long offset)
    {
        var number = NumberOf(file);
        var later =
            number == 0
                ? []
                : LogFolder
                    .Older(folder)
                    .Where(other => other.Number > number)
                    .Select(other => other.Path)
                    .Append(LogFolder.CurrentOf(folder));
        return file.Length
            - offset
            + later.Select(path => new FileInfo(path)).Where(other => other.Exists).Sum(other => other.Length);
    }

    /// <summary>Whether the position is still valid: its log file exists and is at least as long as the offset.</summary>
    public bool Has(OutputPosition position)
    {
        using var file = OpenAfter(position.File - 1);
        return file is not null
            && FinalNumberOf(file) == position.File
            && file.Length >= position.Offset
            && OutputPosition.HeadOf(file) == position.Head;
    }

    /// <summary>Whether the file was rotated or deleted, so that nothing more is written to it.</summary>
    public static bool IsRotated(FileStream file) =>
        NumberOf(file) > 0
        || File.ResolveLinkTarget($"/proc/self/fd/{file.SafeFileHandle.DangerousGetHandle()}", returnFinalTarget: false)?.Name
            != LogFolder.CurrentName;

    /// <summary>
    /// Finds where the last N lines of the log start. <c>After</c> is the number of the rotated file just before the one that has
    /// the first line. <c>Offset</c> is that line's byte offset. Returns (0, 0) if the log has fewer lines.
    /// </summary>
    public (long After, long Offset) StartOf(int lines)
    {
        var older = LogFolder.Older(folder);
        var files = older.Select(f => f.Path).Append(LogFolder.CurrentOf(folder)).ToList();
        var wanted = (long)lines;
        for (var i = files.Count - 1; i >= 0; i--)
        {
            using var file = TryOpen(files[i]);
            if (file is not null && LineStart(file, ref wanted) is { } offset)
            {
                return (i == 0 ? 0 : older[i - 1].Number, offset);
            }
        }

        return (0, 0);
    }

    // Opens the current log file. Handles a rotation that occurs between listing the folder and opening the file.
    private FileStream? OpenCurrent(long number)
    {
        var current = TryOpen(LogFolder.CurrentOf(folder));
        if (LogFolder.Older(folder).FirstOrDefault(f => f.Number > number) is not { Path: not null } missed)
        {
            return current;
        }

        current?.Dispose();
        return TryOpen(missed.Path);
    }

    private static FileStream? TryOpen(string path)
    {
        try
        {
            return new FileStream(
                path,
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete,
                bufferSize: 0,
                useAsync: false
            );
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Returns the offset at which the last N lines of the file start, or null if the file has fewer lines.</summary>
    private static long? LineStart(FileStream file, ref long wanted)
    {
        var buffer = new byte[64 << 10];
        for (var end = file.Length; end > 0; )
        {
            var start = Math.Max(0, end - buffer.Length);
            file.Position = start;
            var chunk = buffer.AsSpan(0, (int)(end - start));
            file.ReadExactly(chunk);
            for (var i = chunk.Length - 1; i >= 0; i--)
            {
                // The final newline ends the last line; every earlier newline starts the next line.
                if (chunk[i] == '\n' && wanted-- == 0)
                {
                    return start + i + 1;
                }
            }

            end = start;
        }

        return null;
    }
}
