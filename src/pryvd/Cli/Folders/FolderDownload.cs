using Pryvd.Cli.Client;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>The archive of a pull, which lacks the files that this machine already has.</summary>
/// <param name="staged">Where the archive is unpacked.</param>
/// <param name="known">The local files of each pulled folder.</param>
internal sealed class FolderDownload(string staged, List<Dictionary<string, LocalFile>> known)
{
    /// <summary>All live paths, each with the index of its folder before it.</summary>
    private Dictionary<string, ListedFile> _metadata = [];

    public bool HasContent { get; private set; }

    public byte[] FormatKnown()
    {
        var files =
            from folder in known.Index()
            from file in folder.Item
            where MountedFile.IsFile(file.Value.Fingerprint)
            select ($"{folder.Index}{file.Key}", new ListedFile(file.Value.Fingerprint) { Length = file.Value.Bytes });
        return FileListing.Format(files.ToDictionary());
    }

    public async Task ExtractAsync(FileArchive archive, Stream input)
    {
        await archive.ExtractAsync(input, "", staged);
        var unchanged = Path.Combine(staged, FileListing.UnchangedEntry);
        var hasList = File.Exists(unchanged);
        if (hasList)
        {
            await using var list = File.OpenRead(unchanged);
            _metadata = FileListing.Read(list);
        }

        HasContent = archive.Files > (hasList ? 1 : 0);
        foreach (var (path, entry) in archive.Unpacked)
        {
            _metadata[ComposeFolder.ToComposePath(path).TrimStart('/')] = new ListedFile("")
            {
                Mode = entry.Mode,
                User = (uint)entry.Uid,
                Group = (uint)entry.Gid,
            };
        }
    }

    public DownloadedFolder FolderAt(int index)
    {
        var name = $"{index}";
        var metadata = _metadata
            .Where(item => FileListing.IsWithin(item.Key, name))
            .ToDictionary(item => item.Key[name.Length..], item => item.Value);
        return new DownloadedFolder(Path.Combine(staged, name), metadata, known[index]);
    }
}

/// <param name="Path">The unpacked folder or file.</param>
/// <param name="Metadata">The owner and the mode of each live path. A path that was not unpacked has its known content.</param>
/// <param name="Known">The local files as they were before the download.</param>
internal sealed record DownloadedFolder(
    string Path,
    Dictionary<string, ListedFile> Metadata,
    Dictionary<string, LocalFile> Known
);
