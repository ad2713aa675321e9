using System.Diagnostics;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Records which files a snapshot transfer has read since the manifest was saved. After an interruption, the next attempt skips
/// these files. A long transfer therefore finishes even if the connection keeps breaking.
/// </summary>
internal sealed class ReadJournal(string file, string bootId) : IDisposable
{
    private const int BufferBytes = 64 << 10;

    private static readonly TimeSpan FlushInterval = TimeSpan.FromSeconds(1);

    private BinaryWriter? _writer;
    private long _flushedAt;
    private bool _hasFailed;

    /// <summary>Returns the manifest with the files from this journal added, or null if the journal is empty.</summary>
    public TreeEntry? Replay(TreeEntry manifest)
    {
        var files = new List<(string[] Names, TreeEntry Entry)>();
        try
        {
            using var reader = new BinaryReader(new BufferedStream(File.OpenRead(file), BufferBytes));
            for (var isValid = reader.ReadString() == bootId; isValid; )
            {
                files.Add((reader.ReadString().Split('/'), Manifests.Read(reader, ManifestDetail.Local)));
            }
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException or FormatException)
        {
            // The file is missing or was read to its end. Use the entries read so far.
        }

        return files.Count == 0 ? null : Merge(manifest, files, depth: 0);
    }

    /// <summary>Records that a file has been read. The first call discards the previous transfer's records.</summary>
    public void Add(string path, TreeEntry entry)
    {
        try
        {
            if (!_hasFailed && entry.Changed != 0)
            {
                Write(path, entry);
            }
        }
        catch (IOException)
        {
            // Ignore the error. The journal is optional, and snapshots must work on a full disk.
            _hasFailed = true;
        }
    }

    public void Dispose()
    {
        try
        {
            _writer?.Dispose();
        }
        catch (IOException)
        {
            _hasFailed = true;
        }

        _writer = null;
    }

    private static TreeEntry Merge(TreeEntry folder, IEnumerable<(string[] Names, TreeEntry Entry)> files, int depth)
    {
        var children = folder.Children.ToDictionary(child => child.Name, StringComparer.Ordinal);
        foreach (var group in files.GroupBy(one => one.Names[depth], StringComparer.Ordinal))
        {
            if (group.Last().Names.Length == depth + 1)
            {
                children[group.Key] = group.Last().Entry;
                continue;
            }

            var inner = children.GetValueOrDefault(group.Key) is { IsFolder: true } known ? known : Manifests.Empty;
            var below = group.Where(one => one.Names.Length > depth + 1);
            children[group.Key] = Merge(inner with { Name = group.Key }, below, depth + 1);
        }

        // Clear the change time, so that the next scan lists the folder again.
        return folder with
        {
            Changed = 0,
            Children = [.. children.Values.OrderBy(child => child.Name, StringComparer.Ordinal)],
        };
    }

    private void Write(string path, TreeEntry entry)
    {
        if (_writer is null)
        {
            var options = PrivateFile.WriteOptions(FileMode.Create, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            _writer = new BinaryWriter(new BufferedStream(new FileStream(file, options), BufferBytes));
            _writer.Write(bootId);
        }

        _writer.Write(path);
        Manifests.Write(_writer, entry, ManifestDetail.Local);
        if (Stopwatch.GetElapsedTime(_flushedAt) > FlushInterval)
        {
            _writer.Flush();
            _flushedAt = Stopwatch.GetTimestamp();
        }
    }
}
