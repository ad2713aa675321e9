using Pryvd.Hosting;

namespace Pryvd.Membership;

/// <summary>
/// A temporary subfolder for staging files. Disposing deletes the subfolder. Unless <see cref="Keep"/> was called, it also
/// deletes the files that were moved to the parent folder.
/// </summary>
internal sealed class ScratchFolder : IDisposable
{
    private readonly string _parent;
    private readonly List<string> _moved = [];

    public ScratchFolder(string parent)
    {
        _parent = parent;
        Path = System.IO.Path.Combine(parent, $".pryvd-{Guid.NewGuid():N}");
        DurableFile.CreateFolder(Path);
    }

    public string Path { get; }

    /// <summary>Moves all contents into the parent folder.</summary>
    public void MoveUp()
    {
        foreach (var item in Directory.EnumerateFileSystemEntries(Path).ToList())
        {
            var target = System.IO.Path.Combine(_parent, System.IO.Path.GetFileName(item));
            Directory.Move(item, target);
            _moved.Add(target);
        }

        DurableFile.Flush(_parent);
    }

    public void Keep() => _moved.Clear();

    public void Dispose()
    {
        foreach (var item in _moved.Append(Path))
        {
            DirectoryTree.Delete(item);
        }
    }
}
