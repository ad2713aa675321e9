using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Hosting;

/// <summary>
/// The SHA-256 of the files in one folder, on a client or on a node. A file is read again unless its <see cref="FileStamp"/> proves
/// that it is unchanged. The cache holds no names, and losing it only costs time.
/// </summary>
internal sealed class FileHashes
{
    private const int BufferBytes = 256 << 10;

    /// <summary>How long the clock of a file system can stand still, if it has fractions of a second and if it has not.</summary>
    private const long FineTickNanos = 100_000_000;
    private const long CoarseTickNanos = 2 * FileStamp.NanosPerSecond;

    private readonly string? _cachePath;
    private readonly Dictionary<Key, Digest> _stored = [];
    private readonly Dictionary<Key, Digest> _current = [];
    private bool _hasNew;

    /// <param name="cachePath">Null keeps nothing for the next command.</param>
    public FileHashes(string? cachePath)
    {
        _cachePath = cachePath;
        foreach (var entry in MemoryMarshal.Cast<byte, Entry>(Load(cachePath)))
        {
            _stored[entry.Key] = entry.Hash;
        }
    }

    /// <summary>Returns the hash in hexadecimal digits, or null if the file must be read.</summary>
    /// <param name="name">The path within the folder.</param>
    public string? Find(string name, FileStamp? stamp)
    {
        if (stamp is null)
        {
            return null;
        }

        var key = KeyOf(name, stamp.Value);
        if (!_current.TryGetValue(key, out var hash) && !_stored.TryGetValue(key, out hash))
        {
            return null;
        }

        _current[key] = hash;
        return Convert.ToHexStringLower(hash);
    }

    /// <summary>Hashes a file, and remembers the result if every later write will change the file's stamp.</summary>
    public string Read(string name, SafeFileHandle file)
    {
        var stamp = _cachePath is null ? null : FileStamp.FromHandle(file);
        var isSettled = stamp is { } found && IsPast(found.Changed) && ExposeMappedWrites(file);
        using var sha256 = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        for (var offset = 0L; RandomAccess.Read(file, buffer, offset) is > 0 and var read; offset += read)
        {
            sha256.AppendData(buffer, 0, read);
        }

        ArrayPool<byte>.Shared.Return(buffer);
        var hash = Convert.ToHexStringLower(sha256.GetHashAndReset());
        if (isSettled)
        {
            Add(name, stamp!.Value, hash);
        }

        return hash;
    }

    /// <summary>Remembers a file that the caller has just put in place. A write would replace its earlier modification time.</summary>
    public void Remember(string name, FileStamp? stamp, string hash)
    {
        if (stamp is { } known && known.Written < known.Changed && Find(name, known) is null)
        {
            Add(name, known, hash);
        }
    }

    /// <summary>Stores the hashes that were used, and forgets all others.</summary>
    public void Save()
    {
        if (_cachePath is null || (!_hasNew && _current.Count == _stored.Count))
        {
            return;
        }

        var entries = _current.Select(item => new Entry(item.Key, item.Value)).ToArray();
        var content = MemoryMarshal.AsBytes(entries.AsSpan());
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        try
        {
            // The checksum makes a torn file count as an empty one.
            Directory.CreateDirectory(Path.GetDirectoryName(_cachePath)!);
            using var file = new FileStream(_cachePath, options);
            file.Write(SHA256.HashData(content));
            file.Write(content);
            _hasNew = false;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The next command reads the files again.
        }
    }

    private static ReadOnlySpan<byte> Load(string? path)
    {
        try
        {
            var stored = File.Exists(path) ? File.ReadAllBytes(path) : [];
            var content = stored.AsSpan(Math.Min(stored.Length, SHA256.HashSizeInBytes));
            return stored.AsSpan().StartsWith(SHA256.HashData(content)) ? content : [];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>A second write within the same tick of the file system's clock would get the same change time.</summary>
    private static bool IsPast(long changed)
    {
        var now = (TimeProvider.System.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;
        return now - changed > (changed % FileStamp.NanosPerSecond == 0 ? CoarseTickNanos : 0) + FineTickNanos;
    }

    /// <summary>
    /// A write to a mapped page changes the stamp only if the page is clean, so this starts the writeback of the file. A file in
    /// memory has no writeback, and is trusted only if no program has it open for writing, which a read lease tells.
    /// </summary>
    private static bool ExposeMappedWrites(SafeFileHandle file)
    {
        const uint waitAndWrite = 3;
        const int setSignal = 10;
        const int ignoredSignal = 23;
        const int setLease = 1_024;
        const int readLease = 0;
        const int noLease = 2;
        if (!OperatingSystem.IsLinux())
        {
            return true;
        }

        if (FileSystem.KindOf(file) != FileSystemKind.Memory)
        {
            return SyncRange(file, 0, 0, waitAndWrite) == 0;
        }

        var descriptor = (int)file.DangerousGetHandle();
        return Libc.Control(descriptor, setSignal, ignoredSignal) == 0
            && Libc.Control(descriptor, setLease, readLease) == 0
            && Libc.Control(descriptor, setLease, noLease) == 0;
    }

    /// <summary>Some file systems have no inodes, so the key includes the FNV-1a hash of the name.</summary>
    private static Key KeyOf(string name, FileStamp stamp)
    {
        var hash = 0xcbf29ce484222325;
        foreach (var letter in name)
        {
            hash = (hash ^ letter) * 0x100000001b3;
        }

        return new Key(hash, stamp);
    }

    private void Add(string name, FileStamp stamp, string hash)
    {
        var digest = default(Digest);
        Convert.FromHexString(hash).CopyTo((Span<byte>)digest);
        _current[KeyOf(name, stamp)] = digest;
        _hasNew = true;
    }

    [SupportedOSPlatform("linux")]
    [DllImport("libc", EntryPoint = "sync_file_range")]
    private static extern int SyncRange(SafeFileHandle file, long offset, long length, uint flags);

    private readonly record struct Key(ulong Name, FileStamp Stamp);

    private readonly record struct Entry(Key Key, Digest Hash);

    [InlineArray(SHA256.HashSizeInBytes)]
    private struct Digest
    {
        private byte _first;
    }
}
