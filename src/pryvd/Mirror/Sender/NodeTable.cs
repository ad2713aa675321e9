using System.Collections.Concurrent;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// The names of the files in use, and a bounded cache of their descriptors. Methods without a lock of their own require
/// <see cref="Gate"/>.
/// </summary>
internal sealed class NodeTable
{
    private const int MaxCachedFiles = 1_024;

    private readonly ConcurrentDictionary<ulong, Node> _byNumber = new();
    private readonly Dictionary<FileId, Node> _byId = [];
    private readonly Queue<Node> _opened = [];
    private ulong _lastNumber;

    /// <summary>Counts changes of names, so that a lookup can read the disk without the lock.</summary>
    private long _version;

    /// <summary>The number of callers that need every file in the table.</summary>
    private int _pins;

    /// <summary>Whether a file was changed and has left the table, so that its next node does not know of that.</summary>
    private bool _hasForgottenChange;

    public NodeTable(Descriptor root)
    {
        Root = Add(root.Stat(), new FileKind(FileType.Folder));
        Root.File = root;
    }

    /// <summary>Also held while a change is queued, which gives all changes one order.</summary>
    public Lock Gate { get; } = new();

    public Node Root { get; }

    public required ChangeLog Log { get; init; }

    /// <summary>Set after a promotion, if the tree has a history.</summary>
    public UndoWriter? Undo { get; set; }

    /// <summary>Set during a catch-up, and for a while after its connection has ended.</summary>
    public CatchUpPlan? Plan { get; set; }

    /// <summary>Set once the disk has what was written before this process started.</summary>
    public bool HasFlushedEarlierWrites { get; set; }

    public Node this[ulong number] =>
        _byNumber.TryGetValue(number, out var node) ? node : throw new PosixException(Errno.Stale, "lookup");

    /// <summary>
    /// Whether a flush of the file would have nothing to write. It would still wait for the disk, and PostgreSQL flushes all its files
    /// after a failover.
    /// </summary>
    public bool IsOnDisk(Node node)
    {
        using var table = Gate.EnterScope();
        return HasFlushedEarlierWrites && !_hasForgottenChange && !node.WasChanged;
    }

    /// <summary>Returns null if the file has no known name.</summary>
    public string? PathOf(Node node)
    {
        var length = -1;
        for (var current = node; current != Root; current = current.Names[0].Parent)
        {
            if (current.Names.Count == 0)
            {
                return null;
            }

            length += current.Names[0].Name.Length + 1;
        }

        return string.Create(Math.Max(length, 0), node, static (path, current) =>
        {
            path.Fill('/');
            for (var end = path.Length; end > 0; current = current.Names[0].Parent)
            {
                var name = current.Names[0].Name;
                name.CopyTo(path[(end - name.Length)..]);
                end -= name.Length + 1;
            }
        });
    }

    /// <summary>Tells the change log that a file is about to change. An empty range stands for its metadata or its entries.</summary>
    public void Announce(ChangeLog.Intent intent, Node node, Descriptor file, long start = 0, long end = 0)
    {
        if (node.AnnouncedIn == intent.PeriodStart)
        {
            intent.Change(node, file, start, end);
            return;
        }

        var (status, folders) = (file.Stat(), new List<Node>());
        bool hasUnknownNames;
        lock (Gate)
        {
            hasUnknownNames = !node.Kind.IsFolder && node.WithoutTrash(status).Links > node.Names.Count;
            foreach (var first in node.Kind.IsFolder ? [node] : node.Names.Select(name => name.Parent))
            {
                for (var folder = first; folder.Names.Count > 0; folder = folder.Names[0].Parent)
                {
                    folders.Add(folder);
                }
            }
        }

        intent.ChangeFirst(node, status, folders, hasUnknownNames, start, end);
        node.AnnouncedIn = intent.PeriodStart;
    }

    /// <summary>Opens a file whose metadata or content in the given range is about to change.</summary>
    public Descriptor OpenForChange(Node node, long start = 0, long end = 0)
    {
        var file = Open(node);
        Undo?.BeforeChange(node, file, start, end);
        return file;
    }

    /// <summary>Opens a folder in which a name is about to change.</summary>
    public Descriptor OpenForChange(Node node, string name)
    {
        var folder = Open(node);
        Undo?.BeforeChange(node, folder, name);
        return folder;
    }

    /// <summary>Runs a call that takes a name from a file. If that is its last name, the history may keep the file.</summary>
    /// <param name="remove">Is told whether the name is gone already.</param>
    public void RemoveName(Node node, Descriptor folder, string name, Action<bool> remove)
    {
        using var file = node.Kind.IsFolder ? OpenForChange(node) : Open(node);
        node.IsTrashed = Undo?.TryTrash(node, file, folder, name) == true;
        try
        {
            remove(node.IsTrashed && node.Kind.IsFolder);
            node.HasAllNames |= node.IsTrashed;
        }
        catch (PosixException) when (node.IsTrashed)
        {
            Undo!.Untrash(node, folder, name);
            node.IsTrashed = false;
            throw;
        }
    }

    public Descriptor Open(Node node) => TryOpen(node) ?? throw new PosixException(Errno.Stale, "open");

    /// <summary>Returns null if the file was deleted and is not in use.</summary>
    public Descriptor? TryOpen(Node node)
    {
        lock (Gate)
        {
            if (node.File is null && node.Names.Count > 0)
            {
                var closed = new Stack<Node>();
                for (var current = node; current.File is null; current = current.Names[0].Parent)
                {
                    closed.Push(current);
                }

                foreach (var next in closed)
                {
                    Cache(next, OpenByName(next));
                }
            }

            return node.File?.Share();
        }
    }

    public Descriptor OpenDirect(Node node)
    {
        lock (Gate)
        {
            using var file = Open(node);
            try
            {
                node.DirectFile ??= file.Reopen(Posix.ReadWrite | Posix.Direct);
            }
            catch (PosixException)
            {
                // Not every file system has direct I/O, and an immutable file cannot be opened for writing.
                node.DirectFile = file.Share();
            }

            return node.DirectFile.Share();
        }
    }

    /// <param name="references">How many references the kernel gets.</param>
    public Node? Lookup(Node parent, string name, uint references, out FileStatus status)
    {
        using var folder = TryOpen(parent);
        var version = Volatile.Read(ref _version);
        var found = folder?.Find(name);
        lock (Gate)
        {
            found = version == _version ? found : folder?.Find(name);
            status = found.GetValueOrDefault();
            if (found is null)
            {
                return null;
            }

            if (!parent.Entries!.TryGetValue(name, out var node))
            {
                node = _byId.GetValueOrDefault(status.Id) ?? Add(status, folder!.KindOf(name, status));
                parent.Entries[name] = node;
                node.Names.Add((parent, name));
            }

            node.Lookups += references;
            node.HasLinks |= !node.Kind.IsFolder && status.Links > 1;
            return node;
        }
    }

    /// <summary>Adds a file that was just created, with one reference for the kernel.</summary>
    public Node AddCreated(in FileStatus status, FileKind kind, Descriptor file)
    {
        var node = Add(status, kind);
        (node.Lookups, node.HasAllNames, node.HasAllEntries) = (1, true, _pins > 0);
        node.LacksCapabilities = true;
        Undo?.OnCreated(node);
        Cache(node, file.Share());
        return node;
    }

    public void Attach(Node parent, string name, Node node)
    {
        _version++;
        parent.Entries![name] = node;
        node.Names.Add((parent, name));
    }

    /// <summary>A file that loses its last name must be open, and then stays open until the kernel forgets it.</summary>
    public void Detach(Node parent, string name)
    {
        _version++;
        parent.Entries!.Remove(name, out var node);
        node!.Names.Remove((parent, name));
    }

    /// <summary>Drops a node that nothing refers to, and then its parents likewise.</summary>
    public void DropIfUnused(Node first)
    {
        var pending = new Stack<Node>([first]);
        while (pending.TryPop(out var node))
        {
            var isUsed =
                node == Root
                || node.Lookups > 0
                || node.Entries?.Count > 0
                || node.Names.Exists(name => _pins > 0 || node.Holds > 0 || name.Parent.KeepsEntries);
            if (isUsed || !_byNumber.TryRemove(node.Number, out _))
            {
                continue;
            }

            _byId.Remove(node.Id);
            _hasForgottenChange |= node.WasChanged && (node.Names.Count > 0 || node.HasLinks);
            Close(node);
            foreach (var (parent, name) in node.Names)
            {
                parent.Entries!.Remove(name);
                pending.Push(parent);
            }

            node.Names.Clear();
        }
    }

    /// <summary>Reads a folder while it is in use, and runs an action under the lock while the table has all its entries.</summary>
    public void WithEntries(Node folder, Action action)
    {
        lock (Gate)
        {
            folder.KeepsEntries = true;
        }

        try
        {
            using var file = TryOpen(folder);
            file?.Names().ForEach(name => Lookup(folder, name, references: 0, out _));
            using var table = Gate.EnterScope();
            action();
        }
        finally
        {
            using var table = Gate.EnterScope();
            folder.KeepsEntries = false;
            folder.Entries!.Values.ToList().ForEach(DropIfUnused);
        }
    }

    /// <summary>Reads the whole tree while it is in use, so that the table has every name of a file.</summary>
    public void FindAllNames(Node node)
    {
        lock (Gate)
        {
            _pins++;
        }

        try
        {
            for (var pending = UnreadFolders(); pending.Count > 0; pending = UnreadFolders())
            {
                while (pending.TryPop(out var folder))
                {
                    ReadEntries(folder, pending);
                }
            }

            node.HasAllNames = true;
        }
        finally
        {
            Unpin();
        }
    }

    private static Descriptor OpenByName(Node node)
    {
        var (parent, name) = node.Names[0];
        try
        {
            return parent.File!.Open(name, node.Kind.Type, Posix.ReadWrite);
        }
        catch (PosixException failure) when (failure.Error is Errno.NotPermitted or Errno.ReadOnly or Errno.TextBusy)
        {
            return parent.File!.Open(name, node.Kind.Type);
        }
    }

    private static void Close(Node node)
    {
        node.File?.Dispose();
        node.DirectFile?.Dispose();
        (node.File, node.DirectFile) = (null, null);
    }

    private Stack<Node> UnreadFolders()
    {
        lock (Gate)
        {
            return new(_byId.Values.Where(node => node is { Kind.IsFolder: true, HasAllEntries: false }));
        }
    }

    private void ReadEntries(Node folder, Stack<Node> pending)
    {
        using var file = folder.HasAllEntries ? null : TryOpen(folder);
        foreach (var name in file?.Names() ?? [])
        {
            if (Lookup(folder, name, references: 0, out _) is { Kind.IsFolder: true } inner)
            {
                pending.Push(inner);
            }
        }

        folder.HasAllEntries = true;
    }

    private void Unpin()
    {
        lock (Gate)
        {
            if (--_pins > 0)
            {
                return;
            }

            foreach (var node in _byId.Values.ToList())
            {
                node.HasAllEntries = false;
                DropIfUnused(node);
            }

            _byId.TrimExcess();
        }
    }

    private Node Add(in FileStatus status, FileKind kind)
    {
        var node = new Node(++_lastNumber, status.Id, kind, status.BornNs);
        _byNumber[node.Number] = _byId[status.Id] = node;
        return node;
    }

    private void Cache(Node node, Descriptor file)
    {
        if (_opened.Count == MaxCachedFiles && _opened.Dequeue() is { Names.Count: > 0, IsUnnamed: false } oldest)
        {
            Close(oldest);
        }

        node.File = file;
        _opened.Enqueue(node);
    }
}
