using System.IO.Hashing;
using System.Text;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Backup.Moments;

/// <summary>
/// Repeatedly synchronizes a copy with a source folder. Files that have been unchanged for a long time are hard-linked, so the
/// time and space needed depend only on recent writes. Changes are detected by ctime.
/// </summary>
/// <param name="source">The folder that the instance writes to.</param>
/// <param name="copy">An empty private folder, preferably on the same file system.</param>
/// <param name="now">The local machine's time, which file timestamps use.</param>
/// <param name="readAt">Files with a later ctime count as recently written, regardless of their mtime. Null if unknown.</param>
internal sealed class TreeCopy(string source, string copy, DateTimeOffset now, DateTimeOffset? readAt)
{
    /// <summary>
    /// Files unchanged for this long are hard-linked. A database writes to its active files more often than this.
    /// </summary>
    private static readonly TimeSpan Rest = TimeSpan.FromDays(7);

    /// <summary>
    /// Disk space reserved for the node's log and state. On a large disk, a tenth is reserved for the workloads instead.
    /// </summary>
    private const long SpareBytes = 256L << 20;

    /// <summary>Estimated memory use per tracked file.</summary>
    private const int BytesOfEntry = 600;

    private const long NanosPerMilli = 1_000_000;

    /// <summary>The kernel's clock for file timestamps lags slightly.</summary>
    private const long MarginMs = 100;

    private readonly long _restedSince = (now - Rest).ToUnixTimeMilliseconds() * NanosPerMilli;
    private readonly long _readAt = readAt?.ToUnixTimeMilliseconds() * NanosPerMilli ?? long.MaxValue;
    private readonly Known _root = new() { Inside = [] };

    // Copied files by device and inode, so that hard links in the source become hard links in the copy.
    private readonly Dictionary<(uint Device, ulong Inode), (string Path, Known Known)> _several = [];

    // Changes before this time were flushed before the last pass read them, so any later write updates the ctime.
    private long _flushed;
    private long _room;

    // Use at most a quarter of the memory, because the workloads need the rest.
    private readonly long _mostEntries = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 / BytesOfEntry;
    private long _entries;

    /// <summary>The <see cref="Identities"/> of the previous backup, which copied files must not have again.</summary>
    public IReadOnlySet<ulong> SavedIdentities { get; init; } = new HashSet<ulong>();

    /// <param name="isStill">Whether writes are blocked. If not, the disk is flushed first, because writes to a memory-mapped
    /// file update its timestamps again only after a flush.</param>
    /// <param name="cancel">Aborts the update; the next call continues it.</param>
    /// <exception cref="IOException">A file cannot be copied, or there is not enough space.</exception>
    public void Update(bool isStill, CancellationToken cancel)
    {
        var began = (DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - MarginMs) * NanosPerMilli;
        if (!isStill)
        {
            DurableFile.FlushAll(source);
        }

        _several.Clear();
        _entries = 0;
        var disk = new DriveInfo(copy);
        _room = disk.AvailableFreeSpace - Math.Max(SpareBytes, disk.TotalSize / 10);
        using var from = DiskFolder.Open(source);
        using var to = DiskFolder.Open(copy);
        new Round(this, to, cancel).Folder(from, to, _root, "");
        _flushed = isStill ? _flushed : began;
    }

    /// <summary>
    /// Returns whether a hard-linked file was modified after the last update, which makes the copy inconsistent.
    /// </summary>
    public bool HasLeak()
    {
        using var root = DiskFolder.Open(copy);
        return HasLeak(root, _root);
    }

    /// <summary>
    /// A hash of path and inode for each file of the copy. Restic skips a file whose path, inode, size and modification time are
    /// those in the previous backup. File systems reuse inodes, and a mapped write can leave size and time unchanged.
    /// </summary>
    /// <returns>The hashes, and whether a copied file has one of <see cref="SavedIdentities"/>, so restic might skip it.</returns>
    public (IReadOnlySet<ulong> All, bool HasReused) Identities()
    {
        var all = new HashSet<ulong>();
        var hasReused = false;
        Add(_root, "");
        return (all, hasReused);

        void Add(Known folder, string path)
        {
            foreach (var (name, entry) in folder.Inside)
            {
                if (entry.IsFolder)
                {
                    Add(entry, $"{path}{name}/");
                    continue;
                }

                var identity = Identity(path + name, entry.Content is null ? entry.Seen.Inode : entry.CopyInode);
                all.Add(identity);
                hasReused |= entry.Content is not null && SavedIdentities.Contains(identity);
            }
        }
    }

    private static ulong Identity(string path, ulong inode) => XxHash3.HashToUInt64(Encoding.Latin1.GetBytes(path), (long)inode);

    private bool Rests(DiskEntry seen) => seen.Written < _restedSince;

    private static bool HasLeak(DiskFolder folder, Known known)
    {
        foreach (var (name, entry) in known.Inside)
        {
            if (!entry.IsFolder)
            {
                if (entry is { Content: null, Seen.IsFile: true } && IsOther(folder.Look(name), entry.Seen))
                {
                    return true;
                }

                continue;
            }

            using var inside = folder.Enter(name);
            if (inside is null || HasLeak(inside, entry))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// A new ctime with a different link count is not a modification: the source was only deleted, and the copy keeps the
    /// content.
    /// </summary>
    private static bool IsOther(DiskEntry? now, DiskEntry seen) => now is null || now.Written != seen.Written || (now.Changed != seen.Changed && now.Links == seen.Links);

    /// <summary>One file or folder in the copy.</summary>
    private sealed class Known
    {
        private static readonly Dictionary<string, Known> Nothing = [];

        public DiskEntry Seen { get; set; } = null!;

        public Dictionary<string, Known> Inside { get; init; } = Nothing;

        public bool IsFolder => Inside != Nothing;

        /// <summary>Null if the entry is a hard link to the source.</summary>
        public CopiedContent? Content { get; init; }

        /// <summary>The inode of the copied file, if there is <see cref="Content"/>.</summary>
        public ulong CopyInode { get; init; }
    }

    private sealed class Round(TreeCopy tree, DiskFolder root, CancellationToken cancel)
    {
        public void Folder(DiskFolder from, DiskFolder to, Known known, string path)
        {
            var names = from.Names();
            foreach (var gone in known.Inside.Keys.Except(names).ToList())
            {
                Remove(to, known, gone);
            }

            foreach (var name in names)
            {
                cancel.ThrowIfCancellationRequested();
                if (++tree._entries > tree._mostEntries)
                {
                    throw new IOException($"it has more than {tree._mostEntries} files, and this machine has too little memory for a copy of so many");
                }

                if (from.Look(name) is not { } seen || !(seen.IsFolder ? Inner(from, to, known, name, path) : File(from, to, known, name, seen, path)))
                {
                    Remove(to, known, name);
                }
            }

            Attributes.Copy(from.Handle, to.Handle, DiskFolder.LookAt(from.Handle));
        }

        /// <returns>False if the source folder no longer exists.</returns>
        private bool Inner(DiskFolder from, DiskFolder to, Known known, string name, string path)
        {
            if (known.Inside.GetValueOrDefault(name) is not { IsFolder: true } inner)
            {
                Remove(to, known, name);
                to.MakeFolder(name);
                known.Inside[name] = inner = new Known { Inside = [] };
            }

            using var inside = from.Enter(name);
            using var copied = to.Enter(name);
            if (inside is null || !DiskFolder.LookAt(inside.Handle).IsFolder)
            {
                return false;
            }

            Folder(inside, copied!, inner, $"{path}{name}/");
            return true;
        }

        /// <returns>False if the source file no longer exists.</returns>
        private bool File(DiskFolder from, DiskFolder to, Known known, string name, DiskEntry seen, string path)
        {
            var former = known.Inside.GetValueOrDefault(name);
            var inode = (seen.Device, seen.Inode);
            if (seen.Links > 1 && tree._several.TryGetValue(inode, out var first) && (former == first.Known || IsNamed(first, to, known, name)))
            {
                return true;
            }

            if (!IsSame(former, seen) && !(IsOwn(former, seen) ? Update(from, to, name, former!) : Make(from, to, known, name, seen, path)))
            {
                return false;
            }

            tree._several[inode] = (path + name, known.Inside[name]);
            return true;
        }

        private bool IsSame(Known? former, DiskEntry seen) =>
            former is { IsFolder: false } && former.Seen.IsOfSame(seen) && former.Seen.Changed == seen.Changed && (former.Content is null || seen.Changed < tree._flushed);

        private static bool IsOwn(Known? former, DiskEntry seen) => former is { Content: not null } && former.Seen.IsOfSame(seen);

        /// <summary>Creates a hard link to a file that is already in the copy.</summary>
        private bool IsNamed((string Path, Known Known) first, DiskFolder to, Known known, string name)
        {
            Remove(to, known, name);
            if (!root.TryLink(first.Path, to, name))
            {
                return false;
            }

            known.Inside[name] = first.Known;
            if (first.Known.Content is null)
            {
                first.Known.Seen = to.Look(name)!;
            }

            return true;
        }

        /// <returns>False if the source file no longer exists.</returns>
        private bool Make(DiskFolder from, DiskFolder to, Known known, string name, DiskEntry seen, string path)
        {
            var wasThere = known.Inside.GetValueOrDefault(name)?.Seen?.IsOfSame(seen) == true;
            Remove(to, known, name);
            if ((!seen.IsFile || (!wasThere && tree.Rests(seen) && seen.Changed < tree._readAt)) && from.TryLink(name, to, name))
            {
                // The source may have been replaced in the meantime, so check the linked file again.
                if (to.Look(name) is { } linked && (!linked.IsFile || tree.Rests(linked)))
                {
                    known.Inside[name] = new Known { Seen = linked };
                    return true;
                }

                to.Remove(name, isFolder: false);
            }

            if (seen.IsFile)
            {
                known.Inside[name] = new Known { Seen = seen, Content = new CopiedContent(), CopyInode = Create(to, name, path) };
                return Update(from, to, name, known.Inside[name]);
            }

            to.MakeLike(name, from, seen);
            known.Inside[name] = new Known { Seen = seen };
            return true;
        }

        /// <returns>False if the source file no longer exists.</returns>
        private bool Update(DiskFolder from, DiskFolder to, string name, Known known)
        {
            using var file = from.Read(name);
            if (file is null || DiskFolder.LookAt(file) is not { IsFile: true } seen)
            {
                return false;
            }

            // The file counts as changed until it has been copied completely.
            known.Seen = seen with { Changed = 0 };
            using var target = to.Write(name, isNew: false);
            known.Content!.Update(file, target, seen, Reserve, cancel);
            Attributes.Copy(file, target, seen);
            known.Seen = seen;
            return true;
        }

        /// <summary>Creates an empty file with another inode than the previous backup has at this path, and returns the inode.</summary>
        private ulong Create(DiskFolder to, string name, string path)
        {
            using var first = to.Write(name, isNew: true);
            var inode = DiskFolder.LookAt(first).Inode;
            if (!tree.SavedIdentities.Contains(Identity(path + name, inode)))
            {
                return inode;
            }

            // The first file is still open, so its inode cannot be reused.
            to.Remove(name, isFolder: false);
            using var second = to.Write(name, isNew: true);
            return DiskFolder.LookAt(second).Inode;
        }

        private void Reserve(long bytes)
        {
            tree._room -= bytes;
            if (tree._room < 0)
            {
                throw new IOException($"there is not enough space on its disk to copy the recently written files; {Quantities.Show(-tree._room)} more are needed");
            }
        }

        private static void Remove(DiskFolder folder, Known known, string name)
        {
            if (!known.Inside.Remove(name, out var entry))
            {
                return;
            }

            if (entry.IsFolder)
            {
                using var inside = folder.Enter(name)!;
                foreach (var inner in entry.Inside.Keys.ToList())
                {
                    Remove(inside, entry, inner);
                }
            }

            folder.Remove(name, entry.IsFolder);
        }
    }
}
