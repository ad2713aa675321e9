using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Sender;

/// <summary>A file that the kernel or a catch-up refers to. <see cref="NodeTable.Gate"/> guards its properties.</summary>
internal sealed class Node(ulong number, FileId id, FileKind kind, long bornNs)
{
    /// <summary>The thread that has asked for the attributes since the last change. It needs no lock.</summary>
    public uint AttributeReader;

    private RangeLock? _content;

    /// <summary>The node id of the FUSE protocol. It is never reused.</summary>
    public ulong Number => number;

    public FileId Id => id;

    public FileKind Kind => kind;

    /// <inheritdoc cref="FileStatus.BornNs"/>
    public long BornNs => bornNs;

    /// <summary>The start of the last period of the change log that has the folders above this file. It needs no lock.</summary>
    public long AnnouncedIn { get; set; }

    /// <summary>Held from a change of the file until that change is queued. Taken before the lock of the table.</summary>
    public RangeLock Content => LazyInitializer.EnsureInitialized(ref _content, () => new RangeLock());

    /// <summary>The known names. A file with hard links may have others that nothing has looked up.</summary>
    public List<(Node Parent, string Name)> Names { get; } = new(1);

    /// <summary>The known entries of a folder. Null for other files.</summary>
    public Dictionary<string, Node>? Entries { get; } = kind.IsFolder ? new(StringComparer.Ordinal) : null;

    /// <summary>How many references the kernel has.</summary>
    public ulong Lookups { get; set; }

    /// <summary>How many references a catch-up has. They do not keep a deleted file.</summary>
    public int Holds { get; set; }

    /// <summary>Whether the file has had several names. Never set for a folder.</summary>
    public bool HasLinks { get; set; }

    /// <summary>Set while all entries of a folder must stay in the table.</summary>
    public bool KeepsEntries { get; set; }

    public Descriptor? File { get; set; }

    /// <summary>The same file, opened with O_DIRECT.</summary>
    public Descriptor? DirectFile { get; set; }

    public bool HasAllEntries { get; set; }

    public bool HasAllNames { get; set; }

    /// <summary>Whether the file was opened with O_TMPFILE and has not been linked, so that its name exists only on the standby.</summary>
    public bool IsUnnamed { get; set; }

    /// <summary>Null until it is needed.</summary>
    public bool? HasDefaultAcl { get; set; }

    /// <summary>Whether the file is known to have no capabilities. Guarded by <see cref="Content"/>.</summary>
    public bool LacksCapabilities { get; set; }

    /// <summary>The end of the stream at the file's last change.</summary>
    public long ChangedAt { get; set; }

    /// <summary>Whether a change of the file or of a folder's entries has begun since it entered the table.</summary>
    public bool WasChanged => ChangedAt != 0 || AnnouncedIn != 0;

    /// <summary>Whether the file was deleted, and has a name only in the trash of the history.</summary>
    public bool IsTrashed { get; set; }

    /// <summary>Programs tell by the number of links that an open file was deleted.</summary>
    public FileStatus WithoutTrash(FileStatus status) => IsTrashed ? status with { Links = 0 } : status;
}
