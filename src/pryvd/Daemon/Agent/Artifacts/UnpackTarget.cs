namespace Pryvd.Agent.Artifacts;

/// <summary>
/// The folder into which an archive is unpacked. Names are validated before anything is written, and symbolic links are created
/// last, so that nothing is written through a link. Only files, folders and links that stay inside the folder are allowed.
/// </summary>
internal sealed class UnpackTarget(string folder, UnpackLimits limits, long packedBytes)
{
    private const int MaxDepth = 64;
    private const int MaxPath = 2_048;
    private const int MaxName = 255;

    private const UnixFileMode FolderMode =
        UnixFileMode.UserRead
        | UnixFileMode.UserWrite
        | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead
        | UnixFileMode.GroupExecute
        | UnixFileMode.OtherRead
        | UnixFileMode.OtherExecute;

    /// <summary>Only the owner may write. Set-user-id and sticky bits are dropped.</summary>
    private const UnixFileMode FileModes = FolderMode & ~UnixFileMode.UserWrite;

    private readonly Dictionary<string, Kind> _created = new(StringComparer.Ordinal);
    private readonly List<(string Path, string Target)> _links = [];
    private readonly ArtifactSpaceCheck _freeSpace = new(folder);
    private readonly byte[] _buffer = new byte[128 << 10];
    private readonly long _maxBytes = limits.BytesFor(packedBytes);
    private long _bytes;
    private int _entries;

    private enum Kind
    {
        Folder,
        File,
        Link,
    }

    public void Folder(string name)
    {
        Count(name);
        if (Relative(name) is { Length: > 0 } path)
        {
            CreateFolders(path, name);
        }
    }

    public void File(string name, Stream content, UnixFileMode mode)
    {
        Count(name);
        var path = AddEntry(name, Kind.File);
        Copy(content, path, mode, name);
    }

    /// <summary>Unpacks a hard link as a copy of the earlier file that it points to.</summary>
    public void HardLink(string name, string target, UnixFileMode mode)
    {
        Count(name);
        var source = Relative(target);
        if (_created.GetValueOrDefault(source, Kind.Folder) != Kind.File || source == Relative(name))
        {
            throw Rejected(
                name,
                $"the entry is a hard link to '{Sanitize(target)}', which is not an earlier file in the archive"
            );
        }

        var path = AddEntry(name, Kind.File);
        using var content = System.IO.File.OpenRead(Path.Combine(folder, source));
        Copy(content, path, mode, name);
    }

    public void Link(string name, string target)
    {
        Count(name);
        var path = AddEntry(name, Kind.Link);
        RequireInside(name, path, target);
        _links.Add((path, target));
    }

    /// <summary>Creates the symbolic links. Call after the last entry.</summary>
    public void Finish()
    {
        foreach (var (path, target) in _links)
        {
            System.IO.File.CreateSymbolicLink(Path.Combine(folder, path), target);
        }
    }

    public static ArtifactException Rejected(string name, string reason) =>
        new($"The archive was rejected at entry '{Sanitize(name)}': {reason}. Fix the archive and try again.", isPermanent: true);

    private void Count(string name)
    {
        if (++_entries > limits.Entries)
        {
            throw Rejected(name, $"the archive has more than {limits.Entries} entries");
        }
    }

    /// <summary>
    /// Validates an entry name and returns its path relative to the folder. The path is empty for the folder itself.
    /// </summary>
    private static string Relative(string name)
    {
        if (name.StartsWith('/') || name.Contains('\\', StringComparison.Ordinal) || name.Any(char.IsControl))
        {
            throw Rejected(name, "the entry's name is absolute, or contains a backslash or a control character");
        }

        var segments = name.Split('/', StringSplitOptions.RemoveEmptyEntries).Where(p => p != ".").ToList();
        if (segments.Contains(".."))
        {
            throw Rejected(name, "the entry's path points outside the target folder");
        }

        return
            segments.Count > MaxDepth
            || name.Length > MaxPath
            || segments.Any(p => System.Text.Encoding.UTF8.GetByteCount(p) > MaxName)
            ? throw Rejected(
                name,
                $"the entry's name is longer than {MaxPath} characters, deeper than {MaxDepth} folders, or has a path "
                    + $"segment of more than {MaxName} bytes"
            )
            : string.Join('/', segments);
    }

    private string AddEntry(string name, Kind kind)
    {
        var path = Relative(name);
        var exists = _created.TryGetValue(path, out var existingKind);
        if (path.Length == 0 || (exists && (kind, existingKind) != (Kind.File, Kind.File)))
        {
            throw Rejected(name, path.Length == 0 ? "the entry has no name" : "another entry has the same name");
        }

        if (exists)
        {
            // A tar archive can contain the same file more than once. The last entry wins.
            System.IO.File.Delete(Path.Combine(folder, path));
        }

        if (path.LastIndexOf('/') is var slash and > 0)
        {
            CreateFolders(path[..slash], name);
        }

        _created[path] = kind;
        return path;
    }

    private void CreateFolders(string path, string name)
    {
        for (var end = path.IndexOf('/', StringComparison.Ordinal); ; end = path.IndexOf('/', end + 1))
        {
            var part = end < 0 ? path : path[..end];
            if (!_created.TryAdd(part, Kind.Folder) && _created[part] != Kind.Folder)
            {
                throw Rejected(
                    name,
                    $"'{Sanitize(part)}' is used as a folder, but an earlier entry with that name is not a folder"
                );
            }

            Directory.CreateDirectory(Path.Combine(folder, part), FolderMode);
            if (end < 0)
            {
                return;
            }
        }
    }

    /// <summary>
    /// Rejects a symbolic link that could point outside the unpacked folder. ".." may appear only at the start of the target, and
    /// the link's parent must not be a link. With these two rules, a chain of links cannot escape either.
    /// </summary>
    private static void RequireInside(string name, string path, string target)
    {
        var segments = target.Split('/', StringSplitOptions.RemoveEmptyEntries).Where(p => p != ".").ToList();
        var parentSteps = segments.TakeWhile(p => p == "..").Count();
        if (
            target.Length is 0 or > MaxPath
            || target.StartsWith('/')
            || target.Any(char.IsControl)
            || parentSteps > path.Count(c => c == '/')
            || segments.Skip(parentSteps).Contains("..")
        )
        {
            throw Rejected(
                name,
                $"the entry is a link to '{Sanitize(target)}', which points outside the target folder or has '..' in the middle"
            );
        }
    }

    private void Copy(Stream content, string path, UnixFileMode mode, string name)
    {
        using var file = new FileStream(
            Path.Combine(folder, path),
            new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.Write,
                UnixCreateMode = (mode & FileModes) | UnixFileMode.UserRead | UnixFileMode.UserWrite,
            }
        );
        for (int read; (read = content.Read(_buffer)) > 0; )
        {
            _bytes += read;
            if (_bytes > _maxBytes)
            {
                throw Rejected(name, $"the archive unpacks to more than {_maxBytes} bytes from {packedBytes} packed bytes");
            }

            _freeSpace.BeforeWrite(read);
            file.Write(_buffer, 0, read);
        }
    }

    private static string Sanitize(string name) =>
        string.Concat(Model.Clip.To(name, 120).Select(c => char.IsControl(c) ? '?' : c));
}
