using System.Formats.Tar;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;
using Pryvd.Model.Copies;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Exec;

/// <summary>
/// Unpacks a tar archive into a folder of a running service. The new entries of each existing folder wait in a private folder within
/// it, which is on the same mount, and are renamed only when the whole archive has arrived.
/// </summary>
internal sealed class FolderUnpacker(DiskFolder root, ContainerFiles? container, TextWriter notes)
{
    private const uint SetIdBits = 0xc00;
    private const uint OwnerBits = 0x1c0;

    private readonly string _staging = $".pryvd-{Path.GetRandomFileName()}";
    private readonly bool _isRoot = Libc.EffectiveUser() == 0;

    /// <summary>The existing folders that have a staging folder.</summary>
    private readonly List<string[]> _parents = [];

    /// <summary>Where each entry of the archive is now, and its owner.</summary>
    private readonly Dictionary<string, (string[] Names, (uint User, uint Group) Owner)> _entries = [];

    private readonly Stack<(string[] Names, TarEntry Entry, (uint, uint) Owner)> _newFolders = [];
    private readonly (uint, uint)? _requestedOwner = container is { RequestedUser.Length: > 0 }
        ? container.FindUser(container.RequestedUser)
        : null;
    private readonly (uint, uint) _serviceOwner = container?.FindUser(container.ServiceUser) ?? (0, 0);

    /// <summary>Whether the owners in the archive are those of this service. Otherwise they mean nothing here.</summary>
    public bool KeepsOwners { get; init; }

    public CancellationToken Cancel { get; init; }

    public void Run(Stream input)
    {
        _entries[""] = ([], OwnerWithin(DiskFolder.StatHandle(root.Handle)));
        try
        {
            using var reader = new TarReader(input, leaveOpen: true);
            while (reader.GetNextEntry() is { } entry)
            {
                Cancel.ThrowIfCancellationRequested();
                Stage(entry);
            }

            foreach (var (names, entry, owner) in _newFolders)
            {
                using var folder = Open(names);
                SetMetadata(folder.Handle, entry, owner);
            }

            _parents.ForEach(Commit);
        }
        finally
        {
            foreach (var names in _parents)
            {
                using var parent = Open(names);
                Delete(parent, _staging);
            }
        }
    }

    private static string[] NamesOf(string path) =>
        HomePath.IsValid(path)
            ? HomePath.Split(CopyProcess.ToDiskName(TarOutput.RequireText(path)))
            : throw new InvalidDataException($"the name '{path}' is invalid");

    private static void Delete(DiskFolder parent, string name)
    {
        using var folder = CopyProcess.OpenFolder(parent, name);
        folder?.Names().ToList().ForEach(child => Delete(folder, child));
        parent.Remove(name, isFolder: folder is not null);
    }

    /// <summary>An image that starts as root often serves as the user that owns its folders.</summary>
    private (uint, uint) OwnerWithin(DiskEntry folder) =>
        folder.User == 0 && _serviceOwner != (0, 0) ? _serviceOwner : (folder.User, folder.Group);

    private (string[] Names, (uint User, uint Group) Owner) Find(string[] names) =>
        _entries.TryGetValue(string.Join('/', names), out var found)
            ? found
            : throw new InvalidDataException($"the archive lacks {CopyProcess.ToText(string.Join('/', names))}");

    private void Stage(TarEntry entry)
    {
        if (NamesOf(entry.Name) is not [.. var above, var name] names)
        {
            return;
        }

        if (
            entry.EntryType
            is not (TarEntryType.Directory or TarEntryType.RegularFile or TarEntryType.SymbolicLink or TarEntryType.HardLink)
        )
        {
            notes.WriteLine($"note: {entry.Name} is no ordinary file, and was skipped.");
            return;
        }

        var (place, owner) = Find(above);
        using var parent = Open(place);
        var existing = parent.Stat(name);
        if (name == HomePath.MarkerName && existing is { IsFolder: false } && entry.EntryType != TarEntryType.Directory)
        {
            // The client cannot tell which paths lead to the data folder.
            notes.WriteLine($"note: {name} is pryvd's marker of a data folder, and was not replaced.");
            return;
        }

        if (existing is not null && existing.IsFolder != (entry.EntryType == TarEntryType.Directory))
        {
            throw new IOException($"{entry.Name} is a folder on one side, and a file or a link on the other");
        }

        if (existing is { IsFolder: true })
        {
            _entries[string.Join('/', names)] = ([.. place, name], OwnerWithin(existing));
            return;
        }

        if (existing is not null)
        {
            RequireNoMount(parent, name, entry.Name);
            owner = OwnerWithin(existing);
        }

        if (!place.Contains(_staging))
        {
            PrepareStaging(parent, place, entry.Name);
            place = [.. place, _staging];
        }

        var hasOwner = KeepsOwners && entry is not PosixTarEntry { UserName: TarOutput.InheritedOwner };
        owner = _requestedOwner ?? (hasOwner ? ((uint)entry.Uid, (uint)entry.Gid) : owner);
        Create(entry, [.. place, name], owner);
        _entries[string.Join('/', names)] = ([.. place, name], owner);
    }

    private static void RequireNoMount(DiskFolder parent, string name, string path)
    {
        using var file = DiskCalls.Open(
            parent.Handle,
            DiskFolder.NameOf(name),
            Libc.PathOnly | Libc.NoFollow | Libc.CloseOnExec,
            0
        );
        if (!file.IsInvalid && ContainerFiles.MountIdOf(file) != ContainerFiles.MountIdOf(parent.Handle))
        {
            throw new IOException($"{path} is a mounted file, and cannot be replaced. Change it in the project, and deploy that");
        }
    }

    private void PrepareStaging(DiskFolder parent, string[] place, string path)
    {
        if (parent.Stat(_staging) is not null)
        {
            return;
        }

        container?.RequireWritable(parent, path);
        if (DiskCalls.MakeFolder(parent.Handle, DiskFolder.NameOf(_staging), OwnerBits) != 0)
        {
            throw new DiskException(path, Libc.LastError());
        }

        _parents.Add(place);
    }

    private void Create(TarEntry entry, string[] names, (uint User, uint Group) owner)
    {
        using var folder = Open(names[..^1]);
        var name = names[^1];
        switch (entry.EntryType)
        {
            case TarEntryType.Directory:
                folder.MakeFolder(name);
                _newFolders.Push((names, entry, owner));
                break;
            case TarEntryType.SymbolicLink:
                folder.MakeLink(name, CopyProcess.ToDiskName(TarOutput.RequireText(entry.LinkName)));
                SetOwner(folder.Handle, name, entry, owner);
                break;
            case TarEntryType.HardLink:
                var first = Find(NamesOf(entry.LinkName)).Names;
                using (var source = Open([.. first.SkipLast(1)]))
                {
                    if (!first.Contains(_staging) || !source.TryLink(first[^1], folder, name))
                    {
                        throw new IOException($"{entry.Name} cannot be linked to {entry.LinkName}");
                    }
                }

                break;
            default:
                using (var file = new FileStream(folder.Write(name, isNew: true), FileAccess.Write, bufferSize: 0))
                {
                    entry.DataStream?.CopyTo(file);
                    SetMetadata(file.SafeFileHandle, entry, owner);
                }

                break;
        }
    }

    /// <summary>Uses the descriptor, because the container could put a link to a file of the node in the place of a name.</summary>
    private void SetMetadata(SafeFileHandle file, TarEntry entry, (uint, uint) owner)
    {
        var mode = (uint)entry.Mode;
        if (entry.EntryType != TarEntryType.Directory)
        {
            mode &= KeepsOwners ? mode : ~SetIdBits;
        }
        else if (!_isRoot)
        {
            // Only root can rename a folder that it may not write to.
            mode |= OwnerBits;
        }

        SetOwner(file, "", entry, owner);
        File.SetUnixFileMode(file, (UnixFileMode)mode);
        File.SetLastWriteTimeUtc(file, entry.ModificationTime.UtcDateTime);
    }

    /// <param name="name">An entry of the folder, or empty for the open file itself.</param>
    private void SetOwner(SafeFileHandle at, string name, TarEntry entry, (uint User, uint Group) owner)
    {
        const int emptyPath = 0x1000;
        if (
            _isRoot
            && DiskCalls.ChangeOwner(at, DiskFolder.NameOf(name), owner.User, owner.Group, emptyPath | Libc.SymlinkNoFollow) != 0
        )
        {
            throw new DiskException(entry.Name, Libc.LastError());
        }
    }

    private void Commit(string[] names)
    {
        using var parent = Open(names);
        using var staging = Open([.. names, _staging]);
        foreach (var name in staging.Names())
        {
            if (DiskCalls.Rename(staging.Handle, DiskFolder.NameOf(name), parent.Handle, DiskFolder.NameOf(name)) != 0)
            {
                throw new DiskException(
                    CopyProcess.ToText(name),
                    $"{Libc.LastError()}. Other files may already have been replaced"
                );
            }
        }
    }

    private DiskFolder Open(string[] names)
    {
        var folder = root.OpenFolder(".") ?? throw new IOException("the folder was deleted during the copy");
        foreach (var name in names)
        {
            using var parent = folder;
            folder = CopyProcess.OpenFolder(parent, name)
                ?? throw new IOException($"the folder {CopyProcess.ToText(name)} was changed during the copy");
        }

        return folder;
    }
}
