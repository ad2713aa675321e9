using System.IO.Hashing;
using System.Runtime.InteropServices;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Changes;

/// <summary>
/// The content of one tree that may have changed during some time, and the folders that lead to any change. Times are those of
/// the file system, in nanoseconds.
/// </summary>
/// <param name="bornFrom">Files that were created from this time on are wholly changed, and need no entry.</param>
internal sealed class ChangeSet(long bornFrom)
{
    /// <summary>The key that stands for every folder. It is the hash of no valid path.</summary>
    public static readonly ulong AllFolders = KeyOf("/");

    /// <summary>The keys are inode numbers, and the hashes of paths that have received an existing file or folder.</summary>
    private readonly Dictionary<ulong, ChangedRanges> _entries = [];

    /// <summary>The times at which no sender was mounted.</summary>
    private readonly List<(long From, long To)> _gaps = [];

    public long BornFrom { get; private set; } = bornFrom;

    /// <summary>The number of entries and chunks.</summary>
    public int Count { get; private set; }

    public bool HasGaps => _gaps.Count > 0;

    public static ulong KeyOf(string path) => XxHash3.HashToUInt64(MemoryMarshal.AsBytes(path.AsSpan()));

    public static ChangeSet Decode(ref ByteReader reader)
    {
        var set = new ChangeSet(reader.Read<long>());
        set._gaps.AddRange(reader.ReadList((ref item) => (item.Read<long>(), item.Read<long>())));
        foreach (var (key, ranges) in reader.ReadList((ref item) => (item.Read<ulong>(), ChangedRanges.Decode(ref item))))
        {
            set.Extend(key, entry => entry.Add(ranges));
        }

        return set;
    }

    public ByteWriter Encode(ByteWriter writer) =>
        writer
            .Write(BornFrom)
            .WriteList(_gaps, gap => writer.Write(gap.From).Write(gap.To))
            .WriteList(_entries, entry => entry.Value.Encode(writer.Write(entry.Key)));

    public ChangedRanges? Find(ulong key) => _entries.GetValueOrDefault(key);

    /// <summary>Whether a rename or a link may have put other files at this path or below it.</summary>
    public bool IsReplaced(string path) => _entries.Count > 0 && _entries.ContainsKey(KeyOf(path));

    public bool IsWhollyChanged(in FileStatus status) => status.BornNs >= BornFrom || IsChangedInGap(status);

    public bool MayHaveChangedBelow(in FileStatus folder) =>
        _entries.ContainsKey(folder.Inode) || _entries.ContainsKey(AllFolders) || IsWhollyChanged(folder);

    public bool IsChangedInGap(in FileStatus status)
    {
        var changed = status.Changed.TotalNanoseconds;
        return _gaps.Exists(gap => changed >= gap.From && changed <= gap.To);
    }

    public void AddGap(long from, long to) => _gaps.Add((from, to));

    public void AddGaps(ChangeSet other) => _gaps.AddRange([.. other._gaps.Except(_gaps)]);

    public ChangedRanges Add(ulong key, long start, long end) => Extend(key, entry => entry.Add(start, end));

    public void Add(ChangeSet other)
    {
        BornFrom = Math.Min(BornFrom, other.BornFrom);
        AddGaps(other);
        foreach (var (key, ranges) in other._entries)
        {
            Extend(key, entry => entry.Add(ranges));
        }
    }

    private ChangedRanges Extend(ulong key, Action<ChangedRanges> extend)
    {
        Count -= Find(key)?.Count ?? 0;
        var entry = CollectionsMarshal.GetValueRefOrAddDefault(_entries, key, out _) ??= new ChangedRanges();
        extend(entry);
        Count += entry.Count;
        return entry;
    }
}
