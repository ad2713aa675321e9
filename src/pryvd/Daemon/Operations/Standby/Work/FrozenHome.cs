using System.Globalization;
using System.IO.Pipelines;
using System.Text;

namespace Pryvd.Operations.Work;

/// <summary>A handle for an instance on another node that is paused while its files are listed and copied.</summary>
internal sealed class FrozenHome(string node, Pipe up, Task<SourceResult> remote)
{
    private const int BufferBytes = 256 << 10;

    /// <summary>
    /// Maximum length of the record that ends a file list. The record consists of a prefix, a space, an exit code and a null
    /// byte.
    /// </summary>
    private const int MaxTrailerBytes = 8;

    private static readonly byte[] TrailerPrefix = Encoding.ASCII.GetBytes($"{HomeSourceCommands.EndOfEntries} ");

    /// <summary>
    /// Pauses the instance's processes on the source node, and returns once the list of the instance's files has been received.
    /// </summary>
    /// <param name="source">The node that stores the instance's data folder.</param>
    /// <param name="file">The file to which the list of the instance's files is written.</param>
    /// <param name="cancel">Resumes the processes.</param>
    /// <exception cref="WorkException">The processes cannot be paused, or the files cannot be listed.</exception>
    public static async Task<FrozenHome> PauseAsync(IHomeSource source, string file, CancellationToken cancel)
    {
        var (up, down) = (new Pipe(), new Pipe());
        var remote = source.ConnectAsync(HomeSourceCommands.PausedEntries, up.Reader.AsStream(), down.Writer.AsStream(), cancel);
        var frozen = new FrozenHome(source.Name, up, remote);
        try
        {
            await ReadAsync(down.Reader.AsStream(), file, cancel);
            RemoveTrailer(file, source.Name, isLive: false);
            return frozen;
        }
        catch
        {
            await frozen.AbandonAsync();
            throw;
        }
    }

    /// <summary>Resumes the processes.</summary>
    /// <returns>How long the instance was paused, in milliseconds.</returns>
    /// <exception cref="WorkException">The processes did not stay paused for the whole time.</exception>
    public async Task<int> ResumeAsync()
    {
        await up.Writer.CompleteAsync();
        var end = await remote;
        return end.Exit is { ExitCode: 0 } exit && int.TryParse(exit.LastWords, CultureInfo.InvariantCulture, out var ms)
            ? ms
            : throw new WorkException(DescribeFailure(end));
    }

    /// <summary>
    /// Resumes the processes after a failure. Errors are ignored, because the original failure is more informative.
    /// </summary>
    public async Task AbandonAsync()
    {
        await up.Writer.CompleteAsync();
        await ((Task)remote).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Validates the trailer record at the end of a file list, which holds the listing's exit code, and removes that record.
    /// </summary>
    /// <param name="node">The node that sent the list.</param>
    /// <param name="isLive">Whether files may have vanished while the list was created.</param>
    /// <exception cref="WorkException">The list is incomplete.</exception>
    public static void RemoveTrailer(string file, string node, bool isLive)
    {
        using var list = File.Open(file, FileMode.Open);
        if (FindTrailer(list) is not { } end || (end.Code != 0 && !isLive))
        {
            throw new WorkException($"the data files on {node} could not be listed");
        }

        list.SetLength(end.At);
    }

    private static async Task ReadAsync(Stream from, string file, CancellationToken cancel)
    {
        await using var to = File.Create(file);
        var buffer = new byte[BufferBytes];
        for (int read; FindTrailer(to) is null && (read = await from.ReadAsync(buffer, cancel)) > 0; )
        {
            await to.WriteAsync(buffer.AsMemory(0, read), cancel);
        }
    }

    /// <summary>
    /// Returns the offset and exit code of the list's trailer record, or null if the trailer has not arrived yet. Records are
    /// null-terminated, so a file name cannot be mistaken for the trailer.
    /// </summary>
    private static (long At, int Code)? FindTrailer(FileStream list)
    {
        var (length, buffer) = (list.Length, new byte[MaxTrailerBytes + 1]);
        var from = Math.Max(0, length - buffer.Length);
        list.Position = from;
        var tail = buffer.AsSpan(0, list.ReadAtLeast(buffer, (int)(length - from), throwOnEndOfStream: false));
        list.Position = length;
        var at = tail.Length == 0 || tail[^1] != 0 ? -1 : tail[..^1].LastIndexOf((byte)0) + 1;
        return at < 0 || (at == 0 && from > 0) || !tail[at..].StartsWith(TrailerPrefix)
            ? null
            : (from + at, int.Parse(tail[(at + TrailerPrefix.Length)..^1], CultureInfo.InvariantCulture));
    }

    private string DescribeFailure(SourceResult end)
    {
        if (end.Failure is { } lost)
        {
            return Rpc.ConnectionFailure.Reason(lost);
        }

        return end.Exit is { LastWords.Length: > 0 } exit ? exit.LastWords : $"node {node} gave no reason";
    }
}
