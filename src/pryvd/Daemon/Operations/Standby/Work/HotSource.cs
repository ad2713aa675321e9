using System.Text;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Sends the changed blocks of large files to <see cref="HotFiles"/>. Runs as a process on the node that has the data. It
/// receives the block hashes of the standby copy and, on each request, sends the blocks that differ.
/// </summary>
/// <param name="home">The folder to read. Links that lead outside the folder are not followed.</param>
/// <param name="from">The stream of requests from the standby node.</param>
/// <param name="to">Output to the standby node.</param>
internal sealed class HotSource(string home, Stream from, Stream to)
{
    /// <summary>The hidden CLI subcommand that sends the changed blocks.</summary>
    public const string Verb = "changed-blocks";

    /// <summary>
    /// The environment variable that contains the path of the data folder. A variable is used so that the path cannot be parsed
    /// as an option.
    /// </summary>
    public const string Variable = "PRYVD_HOME_TO_READ";

    /// <summary>The value sent in place of a file number to mark the end of a list.</summary>
    public const int End = -1;

    private const int BufferBytes = 1 << 20;
    private const int MaxPathBytes = 4_096;

    /// <summary>Maximum number of block hashes per file, enough for a 2 TiB file.</summary>
    private const int MaxHashes = 1 << 28;

    private readonly Lock _gate = new();

    /// <exception cref="IOException">The other end has disconnected.</exception>
    public void Run(CancellationToken cancel)
    {
        using var reader = new BinaryReader(new BufferedStream(from, BufferBytes));
        using var writer = new BinaryWriter(new BufferedStream(to, BufferBytes));
        var files = new List<(string Path, ulong[] Known)>();
        for (int length; (length = reader.ReadInt32()) != End; )
        {
            files.Add((Encoding.Latin1.GetString(reader.ReadBytes(CheckLength(length, MaxPathBytes))), ReadHashes(reader)));
        }

        writer.Write(End);
        writer.Flush();
        using var root = DiskFolder.Open(home);
        foreach (var requested in ReadRequests(reader))
        {
            requested.ForEach(number => files[number] = (files[number].Path, Send(writer, root, number, files[number], cancel)));
            writer.Write(End);
            writer.Flush();
        }
    }

    /// <summary>Reads requests until the other node closes the stream.</summary>
    private static IEnumerable<List<int>> ReadRequests(BinaryReader reader)
    {
        while (true)
        {
            int count;
            try
            {
                count = reader.ReadInt32();
            }
            catch (EndOfStreamException)
            {
                yield break;
            }

            yield return [.. Enumerable.Range(0, count).Select(_ => reader.ReadInt32())];
        }
    }

    private static int CheckLength(int length, int max) =>
        length >= 0 && length <= max ? length : throw new InvalidDataException($"{length} exceeds the maximum of {max}.");

    private static ulong[] ReadHashes(BinaryReader reader)
    {
        var hashes = new ulong[CheckLength(reader.ReadInt32(), MaxHashes)];
        for (var number = 0; number < hashes.Length; number++)
        {
            hashes[number] = reader.ReadUInt64();
        }

        return hashes;
    }

    /// <summary>
    /// Sends the changed blocks of one file. A path that is no longer a regular file with a single link is skipped and left to
    /// rsync.
    /// </summary>
    /// <returns>The block hashes that the standby node's file will have once it has applied the sent blocks.</returns>
    private ulong[] Send(
        BinaryWriter writer,
        DiskFolder root,
        int number,
        (string Path, ulong[] Known) copy,
        CancellationToken cancel
    )
    {
        using var file = root.OpenBelow(copy.Path.Split('/'));
        if (file is null || DiskFolder.StatHandle(file) is not { IsFile: true, Links: 1 } stat)
        {
            return copy.Known;
        }

        var hashes = FileBlocks.Compare(
            file,
            stat.Length,
            copy.Known,
            (at, blocks) =>
            {
                lock (_gate)
                {
                    writer.Write(number);
                    writer.Write(at);
                    writer.Write(blocks.Length);
                    writer.Write(blocks.Span);
                }
            },
            cancel
        );

        // A file's last message carries its length and modification time.
        writer.Write(number);
        writer.Write(stat.Length);
        writer.Write(0);
        writer.Write(stat.Written);
        return hashes;
    }
}
