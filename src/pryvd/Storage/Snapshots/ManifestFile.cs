using System.IO.Hashing;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>A manifest that was read from a file.</summary>
/// <param name="Id">A random id that changes each time the manifest is saved.</param>
internal sealed record StoredManifest(string Id, TreeEntry Root)
{
    /// <summary>The Btrfs subvolume and its generation that the manifest describes, if they were recorded.</summary>
    public (Guid Subvolume, long Generation)? Version { get; init; }
}

/// <summary>
/// Stores a manifest so that the cost of a sync does not grow with the size of large files. Their hashes are kept in segments,
/// which are read only when needed. Saving appends the new segments and the tree, and then points the header at them.
/// </summary>
internal sealed class ManifestFile
{
    private const string Format = "pryvd manifest 3";
    private const int HeaderBytes = 256;
    private const int IdLength = 16;
    private const long LargeFileBytes = 4 << 20;
    private const int SegmentChunks = 128;
    private const long SegmentBytes = (long)SegmentChunks * BlockSet.ChunkBytes;

    private static readonly ManifestDetail[] StoredDigests = [ManifestDetail.Content, ManifestDetail.Portable];

    private readonly string _path;
    private readonly SafeFileHandle _file;

    /// <summary>The segments in the file, by hash.</summary>
    private readonly Dictionary<ulong, Section> _stored = [];

    /// <summary>The segments of the manifest that is being saved.</summary>
    private readonly HashSet<Section> _used = [];

    private ManifestFile(string path, SafeFileHandle file) => (_path, _file) = (path, file);

    public static bool IsLarge(TreeEntry entry) => entry is { Kind: DiskEntry.FileKind, Length: >= LargeFileBytes };

    /// <summary>
    /// Loads a manifest. Returns null if the file is missing, is damaged or was written before the last reboot. Change times
    /// cannot be trusted after a reboot, because a power failure may have lost file contents.
    /// </summary>
    public static StoredManifest? Load(string path, string bootId)
    {
        // The file stays open for as long as the manifest may need its segments.
        var store = new ManifestFile(path, Libc.Open(path, Libc.CloseOnExec));
        try
        {
            using var reader = store.Read(store.ReadHeader(bootId).Tree);
            var manifest = new StoredManifest(reader.ReadString(), Manifests.Read(reader, ManifestDetail.Local, store));
            Array.ForEach(StoredDigests, detail => Manifests.SetDigest(manifest.Root, detail, reader.ReadString()));
            return reader.BaseStream.Position < reader.BaseStream.Length
                ? manifest with
                {
                    Version = (Guid.Parse(reader.ReadString()), reader.ReadInt64()),
                }
                : manifest;
        }
        catch (Exception failure) when (IsUnusable(failure))
        {
            store._file.Dispose();
            return null;
        }
    }

    /// <summary>
    /// Saves a manifest without flushing it to disk. A failure is harmless, because it only makes the next scan read more files.
    /// </summary>
    /// <returns>The new <see cref="StoredManifest.Id"/>, or null if the file could not be written.</returns>
    public static string? TrySave(string path, string bootId, TreeEntry root, (Guid Subvolume, long Generation)? version = null)
    {
        var manifest = new StoredManifest(RandomNumberGenerator.GetHexString(IdLength), root) { Version = version };
        var temporary = $"{path}.tmp";
        try
        {
            using var existing = Libc.Open(path, Libc.ReadWrite | Libc.CloseOnExec);
            if (!new ManifestFile(path, existing).TryAppend(bootId, manifest))
            {
                var options = PrivateFile.WriteOptions(FileMode.Create, UnixFileMode.UserRead | UnixFileMode.UserWrite);
                using (var created = new FileStream(temporary, options))
                {
                    new ManifestFile(temporary, created.SafeFileHandle).Write(bootId, manifest);
                }

                File.Move(temporary, path, overwrite: true);
            }

            return manifest.Id;
        }
        catch (IOException)
        {
            File.Delete(temporary);
            return null;
        }
    }

    /// <summary>Stores the segments that the file lacks, and writes the location of each segment.</summary>
    public void WriteHashes(BinaryWriter writer, ulong[]?[] hashes)
    {
        foreach (var segment in hashes.Chunk(SegmentChunks))
        {
            var bytes = Serialize(content => Manifests.WriteHashes(content, segment));
            if (!_stored.TryGetValue(XxHash3.HashToUInt64(bytes), out var section))
            {
                section = Append(bytes);
                _stored[section.Hash] = section;
            }

            _used.Add(section);
            section.Write(writer);
        }
    }

    public Lazy<ulong[]?[]> ReadHashes(BinaryReader reader, long length)
    {
        var sections = Section.ReadList(reader, (int)((length + SegmentBytes - 1) / SegmentBytes));
        return new Lazy<ulong[]?[]>(() => [.. sections.SelectMany(ReadSegment)]);

        ulong[]?[] ReadSegment(Section section, int number)
        {
            try
            {
                using var segment = Read(section);
                return Manifests.ReadHashes(segment, Math.Min(SegmentBytes, length - (number * SegmentBytes)));
            }
            catch (Exception failure) when (IsUnusable(failure))
            {
                File.Delete(_path);
                throw;
            }
        }
    }

    private static bool IsUnusable(Exception failure) => failure is IOException or InvalidDataException or FormatException;

    private static ReadOnlySpan<byte> Serialize(Action<BinaryWriter> write)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        write(writer);
        return bytes.GetBuffer().AsSpan(0, (int)bytes.Length);
    }

    /// <returns>False if the file is unusable, or if less than half of it could be reused.</returns>
    private bool TryAppend(string bootId, StoredManifest manifest)
    {
        try
        {
            var (index, tree) = ReadHeader(bootId);
            using var reader = Read(index);
            Section.ReadList(reader, reader.ReadInt32()).ForEach(section => _stored[section.Hash] = section);
            if (RandomAccess.GetLength(_file) > 2 * _stored.Values.Sum(section => (long)section.Length))
            {
                return false;
            }

            Write(bootId, manifest);

            // The previous tree has the names of deleted files, which may be the names of erased users.
            _ = Libc.Allocate((int)_file.DangerousGetHandle(), Libc.PunchHole, tree.Offset, tree.Length);
            return true;
        }
        catch (Exception failure) when (IsUnusable(failure))
        {
            return false;
        }
    }

    private void Write(string bootId, StoredManifest manifest)
    {
        var (tree, index) = (Append(Serialize(WriteTree)), Append(Serialize(WriteIndex)));
        RandomAccess.Write(_file, Serialize(WriteHeader), 0);

        void WriteTree(BinaryWriter writer)
        {
            writer.Write(manifest.Id);
            Manifests.Write(writer, manifest.Root, ManifestDetail.Local, this);
            Array.ForEach(StoredDigests, detail => writer.Write(Manifests.Digest(manifest.Root, detail)));
            if (manifest.Version is var (subvolume, generation))
            {
                writer.Write($"{subvolume}");
                writer.Write(generation);
            }
        }

        void WriteIndex(BinaryWriter writer)
        {
            writer.Write(_used.Count);
            _used.ToList().ForEach(section => section.Write(writer));
        }

        void WriteHeader(BinaryWriter writer)
        {
            writer.Write(Format);
            writer.Write(bootId);
            index.Write(writer);
            tree.Write(writer);
        }
    }

    private (Section Index, Section Tree) ReadHeader(string bootId)
    {
        var header = new byte[HeaderBytes];
        var length = _file.IsInvalid ? 0 : RandomAccess.Read(_file, header, 0);
        using var reader = new BinaryReader(new MemoryStream(header, 0, length));
        return reader.ReadString() == Format && reader.ReadString() == bootId
            ? (Section.Read(reader), Section.Read(reader))
            : throw new InvalidDataException("The stored list of files is outdated.");
    }

    private Section Append(ReadOnlySpan<byte> bytes)
    {
        var offset = Math.Max(HeaderBytes, RandomAccess.GetLength(_file));
        RandomAccess.Write(_file, bytes, offset);
        return new Section(offset, bytes.Length, XxHash3.HashToUInt64(bytes));
    }

    private BinaryReader Read(Section section)
    {
        var bytes = new byte[Math.Clamp(section.Length, 0, RandomAccess.GetLength(_file))];
        RandomAccess.Read(_file, bytes, Math.Max(0, section.Offset));
        return XxHash3.HashToUInt64(bytes) == section.Hash
            ? new BinaryReader(new MemoryStream(bytes))
            : throw new InvalidDataException("The stored list of files is damaged; the next attempt reads all files.");
    }

    private readonly record struct Section(long Offset, int Length, ulong Hash)
    {
        public static Section Read(BinaryReader reader) => new(reader.ReadInt64(), reader.ReadInt32(), reader.ReadUInt64());

        public static List<Section> ReadList(BinaryReader reader, int count) =>
            [.. Enumerable.Range(0, count).Select(_ => Read(reader))];

        public void Write(BinaryWriter writer)
        {
            writer.Write(Offset);
            writer.Write(Length);
            writer.Write(Hash);
        }
    }
}
