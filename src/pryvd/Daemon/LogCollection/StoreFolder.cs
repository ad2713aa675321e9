using System.Globalization;

namespace Pryvd.LogCollection;

/// <summary>
/// A folder of collected log files, named by the hour of their lines and a sequence number: <c>2026-01-31T12-0001.jsonl</c>. The
/// oldest files are deleted when they exceed the size or age limit. Not thread-safe.
/// </summary>
internal sealed class StoreFolder(string path)
{
    private const string HourFormat = "yyyy-MM-ddTHH";
    private const string Extension = ".jsonl";
    private const int MaxFileBytes = 32 << 20;
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Returns all files, oldest first.</summary>
    public IReadOnlyList<FileInfo> Files() =>
        Directory.Exists(path)
            ? [.. new DirectoryInfo(path).EnumerateFiles("*" + Extension).OrderBy(file => file.Name, StringComparer.Ordinal)]
            : [];

    public static string HourOf(FileInfo file) => file.Name[..HourFormat.Length];

    public static string HourOf(DateTimeOffset time) => time.UtcDateTime.ToString(HourFormat, CultureInfo.InvariantCulture);

    /// <summary>Appends complete lines that all belong to one hour.</summary>
    /// <returns>The path of the file.</returns>
    /// <exception cref="IOException">The write failed; some of the lines may have been written.</exception>
    public string Append(string hour, ReadOnlySpan<byte> lines)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!, OwnerOnly | UnixFileMode.UserExecute);
        Directory.CreateDirectory(path, OwnerOnly | UnixFileMode.UserExecute);
        var last = new DirectoryInfo(path)
            .EnumerateFiles($"{hour}-*{Extension}")
            .MaxBy(file => file.Name, StringComparer.Ordinal);
        var number = last is null
            ? 1
            : int.Parse(last.Name.AsSpan(hour.Length + 1, 4), CultureInfo.InvariantCulture)
                + (last.Length >= MaxFileBytes ? 1 : 0);
        var name = string.Create(CultureInfo.InvariantCulture, $"{hour}-{number:D4}{Extension}");
        using var file = new FileStream(
            Path.Combine(path, name),
            new FileStreamOptions
            {
                Mode = FileMode.OpenOrCreate,
                Access = FileAccess.ReadWrite,
                Share = FileShare.ReadWrite | FileShare.Delete,
                BufferSize = 0,
                UnixCreateMode = OwnerOnly,
            }
        );
        EndBrokenLine(file);
        file.Write(lines);
        return file.Name;
    }

    /// <summary>Deletes the oldest files.</summary>
    /// <param name="maxBytes">Maximum total size to keep.</param>
    /// <param name="since">Files older than this are deleted regardless of size.</param>
    public void Prune(long maxBytes, DateTimeOffset since)
    {
        var files = Files();
        var size = files.Sum(file => file.Length);
        foreach (var file in files.TakeWhile(file => size > maxBytes || string.CompareOrdinal(HourOf(file), HourOf(since)) < 0))
        {
            size -= file.Length;
            file.Delete();
        }
    }

    /// <summary>Terminates a partially written last line, so that it does not corrupt the next one.</summary>
    private static void EndBrokenLine(FileStream file)
    {
        if (file.Length > 0)
        {
            file.Position = file.Length - 1;
            if (file.ReadByte() != '\n')
            {
                file.WriteByte((byte)'\n');
            }
        }
    }
}
