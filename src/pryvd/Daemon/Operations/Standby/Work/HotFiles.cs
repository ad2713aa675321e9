using System.Buffers.Binary;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Syncs large, constantly changing files, such as databases, block by block. Rsync would pause the instance for too long,
/// because it reads the whole file on each node in turn. Here this node sends its block hashes, and the source replies with the
/// blocks that differ. This repeats while the instance runs, and once more while it is paused. Rsync then skips the files as up
/// to date.
/// </summary>
internal sealed class HotFiles : IAsyncDisposable
{
    /// <summary>
    /// Name of the RPC stream that connects to a <see cref="HotSource"/> process on the source node, which sends the changed
    /// blocks.
    /// </summary>
    public const string Name = "standby-blocks";

    /// <summary>Minimum size of a file that is synchronized block by block.</summary>
    public const long MinFileBytes = 16 << 20;

    /// <summary>
    /// Block-level sync is used only if the large files add up to this many times the minimum file size. For less data, rsync is
    /// fast enough.
    /// </summary>
    private const int MinTotalFactor = 8;

    /// <summary>
    /// Maximum number of times that changed blocks are fetched while the instance is running. Fetching is repeated until it takes
    /// no longer than <see cref="TargetPassTime"/>.
    /// </summary>
    private const int MaxCatchUpPasses = 4;

    private static readonly TimeSpan TargetPassTime = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Size of a block header: file number, offset and length. Length zero ends a file; the offset is then the file's size, and
    /// the modification time follows.
    /// </summary>
    private const int HeaderBytes = 16;

    private readonly Pipe _up = new();
    private readonly Pipe _down = new();
    private readonly CancellationTokenSource _lifetime = new();
    private readonly List<string> _names;
    private readonly string _tree;
    private readonly Task<SourceResult> _remote;
    private readonly Stream _to;
    private readonly Stream _from;

    private HotFiles(IHomeSource source, string tree, List<string> names)
    {
        (_tree, _names, _to, _from) = (tree, names, _up.Writer.AsStream(), _down.Reader.AsStream());
        _remote = ConnectAsync(source);
    }

    /// <summary>
    /// Whether the changed files are large enough in total to need block-level synchronization instead of rsync.
    /// </summary>
    public static bool IsWorthUsing(string tree, IEnumerable<string> names, long minFileBytes) =>
        Find(tree, names, minFileBytes).Bytes >= MinTotalFactor * minFileBytes;

    /// <summary>Sends the local block hashes to the source node and fetches the blocks that differ.</summary>
    /// <param name="source">The node that stores the instance's data.</param>
    /// <param name="tree">The local directory tree to update.</param>
    /// <param name="names">The names of recently changed files, with each byte of a name stored as one character.</param>
    /// <param name="minFileBytes">Smaller files are left to rsync.</param>
    /// <returns>Null if block-level synchronization is not worthwhile or not possible. Rsync then copies everything.</returns>
    public static async Task<HotFiles?> StartAsync(
        IHomeSource source,
        string tree,
        IEnumerable<string> names,
        long minFileBytes,
        CancellationToken cancel
    )
    {
        var (hot, bytes) = Find(tree, names, minFileBytes);
        if (bytes < MinTotalFactor * minFileBytes)
        {
            return null;
        }

        var files = new HotFiles(source, tree, hot);
        try
        {
            await files.SendHashesAsync(cancel);
            await files.CatchUpAsync(cancel);
            return files;
        }
        catch (IOException)
        {
            await files.DisposeAsync();
            return null;
        }
        catch
        {
            await files.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Connects to the source node. Closes the pipe when the remote process exits, so that writers do not block.
    /// </summary>
    private async Task<SourceResult> ConnectAsync(IHomeSource source)
    {
        var read = _up.Reader.AsStream();
        await using (read)
        {
            return await source.ConnectAsync(Name, read, _down.Writer.AsStream(), _lifetime.Token);
        }
    }

    private async Task CatchUpAsync(CancellationToken cancel)
    {
        var all = _names.ToHashSet(StringComparer.Ordinal);
        for (var (passes, took) = (0, TimeSpan.MaxValue); passes < MaxCatchUpPasses && took > TargetPassTime; passes++)
        {
            var startedAt = Stopwatch.GetTimestamp();
            await UpdateAsync(all, cancel);
            took = Stopwatch.GetElapsedTime(startedAt);
        }
    }

    /// <summary>Fetches the changed blocks from the source node. Concurrent writes on the source node may be missed.</summary>
    /// <param name="changed">The names of all changed files.</param>
    public async Task UpdateAsync(IReadOnlySet<string> changed, CancellationToken cancel)
    {
        var numbers = Enumerable.Range(0, _names.Count).Where(number => changed.Contains(_names[number])).ToArray();
        if (numbers.Length == 0)
        {
            return;
        }

        using var root = DiskFolder.Open(_tree);
        var open = new Dictionary<int, SafeFileHandle?>();
        try
        {
            int[] request = [numbers.Length, .. numbers];
            await _to.WriteAsync(MemoryMarshal.AsBytes(request.AsSpan()).ToArray(), cancel);
            await _to.FlushAsync(cancel);
            var header = new byte[HeaderBytes];
            while (await ReadInt32Async(header, cancel) is var number and not HotSource.End)
            {
                await _from.ReadExactlyAsync(header.AsMemory(sizeof(int)), cancel);
                if (!open.TryGetValue(number, out var file))
                {
                    open[number] = file = root.OpenBelow(_names[number].Split('/'), forWriting: true);
                }

                await ApplyRecordAsync(
                    file,
                    BinaryPrimitives.ReadInt64LittleEndian(header.AsSpan(sizeof(int))),
                    BinaryPrimitives.ReadInt32LittleEndian(header.AsSpan(sizeof(int) + sizeof(long))),
                    cancel
                );
            }
        }
        catch (IOException)
        {
            // Ignore the error. An incomplete file has a different timestamp than the source file, so rsync will copy the file.
        }
        finally
        {
            open.Values.ToList().ForEach(file => file?.Dispose());
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _lifetime.CancelAsync();
        await _up.Writer.CompleteAsync();
        await _down.Reader.CompleteAsync();
        await ((Task)_remote).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _lifetime.Dispose();
    }

    private static (List<string> Names, long Bytes) Find(string tree, IEnumerable<string> names, long minFileBytes)
    {
        using var root = DiskFolder.Open(tree);
        var (found, bytes) = (new List<string>(), 0L);
        foreach (var name in names)
        {
            using var file = root.OpenBelow(name.Split('/'));
            if (file is not null && DiskFolder.StatHandle(file) is { IsFile: true, Links: 1 } stat && stat.Length >= minFileBytes)
            {
                found.Add(name);
                bytes += stat.Length;
            }
        }

        return (found, bytes);
    }

    private async Task SendHashesAsync(CancellationToken cancel)
    {
        using var root = DiskFolder.Open(_tree);
        foreach (var name in _names)
        {
            using var file = root.OpenBelow(name.Split('/')) ?? throw new IOException($"{name} no longer exists.");
            var hashes = await Task.Run(() => FileBlocks.Hash(file, cancel), cancel);
            var path = Encoding.Latin1.GetBytes(name);
            await _to.WriteAsync(
                (byte[])[.. BitConverter.GetBytes(path.Length), .. path, .. BitConverter.GetBytes(hashes.Length)],
                cancel
            );
            await _to.WriteAsync(MemoryMarshal.AsBytes(hashes.AsSpan()).ToArray(), cancel);
        }

        await _to.WriteAsync(BitConverter.GetBytes(HotSource.End), cancel);
        await _to.FlushAsync(cancel);
        _ = await ReadInt32Async(new byte[sizeof(int)], cancel);
    }

    private async Task<int> ReadInt32Async(byte[] buffer, CancellationToken cancel)
    {
        await _from.ReadExactlyAsync(buffer.AsMemory(0, sizeof(int)), cancel);
        return BinaryPrimitives.ReadInt32LittleEndian(buffer);
    }

    /// <param name="file">The local file to update, or null if it no longer exists.</param>
    /// <param name="at">
    /// The offset of the block in the file. The last record of a file has a block length of zero, and this value is then the
    /// file's size.
    /// </param>
    /// <param name="length">The length of the block.</param>
    private async Task ApplyRecordAsync(SafeFileHandle? file, long at, int length, CancellationToken cancel)
    {
        const long nanosPerSecond = 1_000_000_000;
        var content = new byte[length == 0 ? sizeof(long) : length];
        await _from.ReadExactlyAsync(content, cancel);
        if (file is null)
        {
            return;
        }

        if (length > 0)
        {
            FileBlocks.Write(file, content, at);
            return;
        }

        // Set the length only if it differs. Setting the length clears special permission bits, and rsync restores those bits
        // only for changed files.
        if (RandomAccess.GetLength(file) != at)
        {
            RandomAccess.SetLength(file, at);
        }

        var (seconds, nanos) = Math.DivRem(BinaryPrimitives.ReadInt64LittleEndian(content), nanosPerSecond);
        if (DiskCalls.SetTimes(file, [seconds, nanos, seconds, nanos]) != 0)
        {
            throw new IOException("The modification time of a copied file could not be set.");
        }
    }
}
