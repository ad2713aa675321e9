namespace Simulation.Data;

/// <summary>The content of a folder at one moment. It stands in for a copy, for restic and for the image of a disk.</summary>
internal sealed class FolderImage
{
    private readonly List<(string Name, byte[]? Content)> _entries = [];

    public FolderImage(string folder)
    {
        if (!Directory.Exists(folder))
        {
            return;
        }

        var options = new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };
        foreach (var entry in new DirectoryInfo(folder).EnumerateFileSystemInfos("*", options))
        {
            var content = entry is FileInfo ? File.ReadAllBytes(entry.FullName) : null;
            _entries.Add((Path.GetRelativePath(folder, entry.FullName), content));
        }
    }

    /// <summary>Replaces whatever the folder contains.</summary>
    public void WriteTo(string folder)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }

        Directory.CreateDirectory(folder);
        foreach (var (name, content) in _entries)
        {
            if (content is null)
            {
                Directory.CreateDirectory(Path.Combine(folder, name));
            }
            else
            {
                File.WriteAllBytes(Path.Combine(folder, name), content);
            }
        }
    }
}
