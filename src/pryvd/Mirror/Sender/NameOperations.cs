using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Creates, renames and removes files. The disk, the table and the stream change together, under the table's lock.</summary>
internal sealed class NameOperations(NodeTable nodes, Outbox outbox)
{
    private const uint NoReplace = 1;
    private const uint Exchange = 2;

    /// <summary>Leaves a device file with the number 0 under the old name. Overlay file systems hide lower files that way.</summary>
    private const uint Whiteout = 4;

    private readonly NameStream _stream = new(nodes, outbox);

    /// <summary>The file belongs to the user as whom the thread acts, so a crash never leaves it owned by root.</summary>
    /// <param name="name">Null for O_TMPFILE.</param>
    public Node Create(Node parent, string? name, FileKind kind, uint mode, uint umask, out FileStatus status)
    {
        using var intent = nodes.Log.Begin();
        Announce(intent, parent);
        lock (nodes.Gate)
        {
            RequireUnreserved(parent, name ?? "");
            using var folder = name is null ? nodes.OpenForChange(parent) : nodes.OpenForChange(parent, name);
            var inheritsAcl = parent.HasDefaultAcl ??= folder.GetAttribute(ExtendedAttributes.DefaultAcl) is not null;
            using var file = CreateFile(folder, name, kind, (inheritsAcl ? mode : mode & ~umask) & FileStatus.PermissionMask);
            status = file.Stat();
            var node = AddCreated(parent, name, kind, file, status);
            Touch(parent, folder);
            intent.Create(node);
            return node;
        }
    }

    public FileStatus Link(Node node, Node parent, string name)
    {
        using var file = nodes.Open(node);
        using var intent = nodes.Log.Begin();
        Announce(intent, parent);
        using (EnterWithName(node, file))
        {
            RequireUnreserved(parent, name);
            if (node.Names.Count == 0)
            {
                throw new PosixException(Errno.NoEntry, "link");
            }

            using var folder = nodes.OpenForChange(parent, name);
            AnnounceName(intent, node, parent, name);
            folder.Link(name, file);
            _stream.Link(node, parent, name);
            nodes.Attach(parent, name, node);
            node.Lookups++;
            node.ChangedAt = outbox.End;
            RemoveUnnamed(node);
            Touch(parent, folder);
            return file.Stat();
        }
    }

    public void Remove(Node parent, string name, bool isFolder)
    {
        using var intent = nodes.Log.Begin();
        Announce(intent, parent);
        lock (nodes.Gate)
        {
            var node = Find(parent, name) ?? throw new PosixException(Errno.NoEntry, "unlink");
            using var folder = nodes.OpenForChange(parent, name);
            using var staysOpen = nodes.Open(node);
            nodes.RemoveName(node, folder, name, isGone =>
            {
                if (!isGone)
                {
                    folder.Remove(name, isFolder);
                }
            });
            _stream.Remove(node, parent, name);
            nodes.Detach(parent, name);
            nodes.DropIfUnused(node);
            Touch(parent, folder);
        }
    }

    /// <returns>The renamed file, and the one that had the new name.</returns>
    public (Node Moved, Node? Other) Rename(Node parent, string name, Node newParent, string newName, uint flags)
    {
        if (flags != Exchange && (flags & ~(NoReplace | Whiteout)) != 0)
        {
            throw new PosixException(Errno.Invalid, "rename");
        }

        using var intent = nodes.Log.Begin();
        Announce(intent, parent);
        Announce(intent, newParent);
        lock (nodes.Gate)
        {
            RequireUnreserved(newParent, newName);
            var node = Find(parent, name) ?? throw new PosixException(Errno.NoEntry, "rename");
            var other = Find(newParent, newName);

            // ZFS before 2.2 rejects this flag. The lock makes the check as good.
            if (other is not null && (flags & NoReplace) != 0)
            {
                throw new PosixException(Errno.Exists, "rename");
            }

            using var folder = nodes.OpenForChange(parent, name);
            using var newFolder = nodes.OpenForChange(newParent, newName);
            using var staysOpen = other is null ? null : nodes.Open(other);

            // XFS changes the modification time of a folder that is exchanged.
            using var exchanged = flags == Exchange && node.Kind.IsFolder ? nodes.OpenForChange(node) : null;
            using var otherExchanged = flags == Exchange && other is { Kind.IsFolder: true } ? nodes.OpenForChange(other) : null;
            AnnounceName(intent, node, newParent, newName);
            if (flags == Exchange && other is not null)
            {
                AnnounceName(intent, other, parent, name);
            }

            try
            {
                if (other is null || other == node || flags == Exchange)
                {
                    folder.Rename(name, newFolder, newName, flags & ~NoReplace);
                }
                else
                {
                    nodes.RemoveName(other, newFolder, newName, _ => folder.Rename(name, newFolder, newName, flags));
                }
            }
            catch (PosixException)
            {
                // ext4 undoes a whiteout by writing the old entry again, which changes the folder's time.
                Touch(parent, folder);
                throw;
            }

            if (other == node)
            {
                return (node, other);
            }

            _stream.Rename(node, (parent, name), other, (newParent, newName), exchanges: flags == Exchange);
            node.ChangedAt = outbox.End;
            if (other is not null)
            {
                other.ChangedAt = node.ChangedAt;
                Touch(other, otherExchanged);
                nodes.DropIfUnused(other);
            }

            if ((flags & Whiteout) != 0)
            {
                using var whiteout = folder.Open(name, Posix.PathOnly);
                var status = whiteout.Stat();
                Forget(AddCreated(parent, name, new FileKind(status.Type), whiteout, status), 1);
            }

            Touch(node, exchanged);
            Touch(parent, folder);
            Touch(newParent, newFolder);
            return (node, other);
        }
    }

    /// <summary>Queues a record that describes a file without changing it, under the file's current path.</summary>
    public void AppendIfNamed(Node node, Change change)
    {
        lock (nodes.Gate)
        {
            _stream.Append(node, change);
        }
    }

    /// <summary>Queues a change of a file. The caller holds the table's lock.</summary>
    public void AppendChange(Node node, in Change change)
    {
        _stream.Append(node, change);
        node.ChangedAt = outbox.End;
    }

    /// <summary>Releases references of the kernel.</summary>
    public void Forget(Node node, ulong count)
    {
        Descriptor? file;
        lock (nodes.Gate)
        {
            node.Lookups -= Math.Min(count, node.Lookups);
            if (node.Lookups > 0)
            {
                return;
            }

            file = node.File?.Share();
            RemoveUnnamed(node);
            nodes.DropIfUnused(node);
        }

        // Closing a deleted file frees its blocks, which takes too long to hold the lock.
        file?.Dispose();
    }

    /// <summary>
    /// Takes the table's lock at a moment when the file has a known name, or has none at all. A program can delete the name that
    /// it opened while a hard link remains, and only a search finds that link.
    /// </summary>
    public Lock.Scope EnterWithName(Node node, Descriptor file)
    {
        var scope = nodes.Gate.EnterScope();
        if (node.Names.Count > 0 || node.HasAllNames || node.Kind.IsFolder)
        {
            return scope;
        }

        scope.Dispose();
        if (file.Stat().Links > 0)
        {
            nodes.FindAllNames(node);
        }

        return nodes.Gate.EnterScope();
    }

    private static Descriptor CreateFile(Descriptor folder, string? name, FileKind kind, uint permissions)
    {
        if (name is null)
        {
            return folder.Open(".", Posix.ReadWrite | Posix.Unnamed, permissions);
        }

        if (kind.IsRegular)
        {
            return folder.Open(name, Posix.ReadWrite | Posix.Create | Posix.Exclusive, permissions);
        }

        folder.Make(name, kind, permissions);
        try
        {
            return folder.Open(name, kind.Type);
        }
        catch (PosixException)
        {
            folder.Remove(name, kind.IsFolder);
            throw;
        }
    }

    /// <summary>Enters a new file into the table and the stream, with one reference.</summary>
    private Node AddCreated(Node parent, string? name, FileKind kind, Descriptor file, in FileStatus status)
    {
        var node = nodes.AddCreated(status, kind, file);
        node.IsUnnamed = name is null;
        nodes.Attach(node.IsUnnamed ? nodes.Root : parent, name ?? $"{TreePath.UnnamedPrefix}{node.Number}", node);
        var metadata = parent.HasDefaultAcl == false ? Metadata.WithoutAttributes(status) : Metadata.From(file);
        AppendChange(node, Change.Create("", kind, metadata.WithBirthTime(status)));
        return node;
    }

    private void Announce(ChangeLog.Intent intent, Node node)
    {
        if (node.AnnouncedIn != intent.PeriodStart)
        {
            using var file = nodes.Open(node);
            nodes.Announce(intent, node, file);
        }
    }

    private void AnnounceName(ChangeLog.Intent intent, Node node, Node parent, string name)
    {
        Announce(intent, node);
        intent.Name(node, TreePath.Join(nodes.PathOf(parent)!, name));

        // A later period may know the file only under its previous folders.
        if (!intent.IsCurrent)
        {
            using var later = nodes.Log.Begin();
            Announce(later, parent);
        }
    }

    private void RequireUnreserved(Node parent, string name)
    {
        if (parent == nodes.Root && TreePath.IsUnnamed(name))
        {
            throw new PosixException(Errno.Invalid, "create");
        }
    }

    private void RemoveUnnamed(Node node)
    {
        if (node.IsUnnamed)
        {
            node.IsUnnamed = false;
            _stream.Remove(node, nodes.Root, node.Names[0].Name);
            nodes.Detach(nodes.Root, node.Names[0].Name);
        }
    }

    private Node? Find(Node parent, string name) =>
        parent.Entries!.GetValueOrDefault(name) ?? nodes.Lookup(parent, name, references: 0, out _);

    private void Touch(Node node, Descriptor? folder)
    {
        if (folder is not null)
        {
            _stream.Append(node, new Change(ChangeKind.Touch) { Modified = folder.Stat().Modified });
        }
    }
}
