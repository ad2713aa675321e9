using System.Text;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Compares the contents of copied files with their originals, because rsync's exit code does not prove that they are equal.
/// Verified files are remembered by their inode and ctime on the source node, so each version of a file is read once.
/// </summary>
/// <param name="driver">Runs programs. If null, they run as children of this process.</param>
/// <param name="folder">The folder with the copied files.</param>
/// <param name="checkedList">The file that lists the verified files. Temporary files are created next to it.</param>
/// <param name="source">The node that stores the originals.</param>
internal sealed class ContentCheck(IDriver? driver, string folder, string checkedList, SourceReader source)
{
    /// <summary>
    /// The name of the RPC stream through which the source node sends file digests (<see cref="FileDigests"/>).
    /// </summary>
    public const string Stream = "home-digests";

    // A script that selects the files that are not verified yet. $1 is the source node's file list, and $2 is the list of
    // verified files. $3 is written as the first record of the resulting request.
    private const string SelectUnchecked = """
        touch "$2"
        sort -z -C "$1" || sort -z -o "$1" "$1"
        sort -z -u "$2" >"$2.sorted"
        comm -z -12 "$1" "$2.sorted" >"$2"
        printf '%s\0' "$3" >"$2.request"
        comm -z -23 "$1" "$2.sorted" >>"$2.request"
        rm "$2.sorted"
        """;

    /// <summary>
    /// Access and modification times (seconds and nanoseconds each) that no source file has. Setting them on a copied file makes
    /// rsync read the file again.
    /// </summary>
    private static readonly long[] StaleTimes = [987_654, 321_000_000, 987_654, 321_000_000];

    private static readonly TimeSpan SelectTimeout = TimeSpan.FromHours(12);

    /// <inheritdoc cref="HomeCopy.Excludes"/>
    public IReadOnlyList<string> Without { get; init; } = [];

    private string Request => $"{checkedList}.request";

    private string Answers => $"{checkedList}.answers";

    /// <summary>Fetches from the source node the digests of all files that have not been verified yet.</summary>
    /// <param name="list">The source node's file list, created before the files were copied.</param>
    /// <param name="isLive">Whether the files may have changed since they were listed.</param>
    /// <param name="retryTimeout">How long to retry after a lost connection.</param>
    /// <returns>False if the source node's pryvd version cannot compute digests.</returns>
    /// <exception cref="WorkException">The source node is unreachable or cannot read a file.</exception>
    public async Task<bool> FetchAsync(string list, bool isLive, TimeSpan retryTimeout, CancellationToken cancel)
    {
        var mode = isLive ? FileDigests.Live : FileDigests.Stopped;
        await SelectAsync(list, mode, cancel);
        if (new FileInfo(Request).Length == mode.Length + 1)
        {
            await File.WriteAllBytesAsync(Answers, [], cancel);
            return true;
        }

        var end = await source.RequestAsync(
            Stream,
            () => File.OpenRead(Request),
            () => File.Create(Answers),
            retryTimeout,
            cancel
        );
        if (end is { ExitCode: not 0 })
        {
            throw new WorkException($"the files on {source.Name} could not be read to verify the copy: {end.LastWords}");
        }

        return end is not null;
    }

    /// <summary>
    /// Compares the copied files with the fetched digests. Files that differ are marked, so that the next rsync pass transfers
    /// them again.
    /// </summary>
    public Task<CheckResult> CompareAsync(CancellationToken cancel) => Task.Run(() => Compare(cancel), cancel);

    private CheckResult Compare(CancellationToken cancel)
    {
        var result = new CheckResult(0, 0);
        using var root = DiskFolder.Open(folder);
        using var answers = new FileStream(Answers, FileMode.Open, FileAccess.Read, FileShare.None, 0, FileOptions.DeleteOnClose);
        using var equal = new FileStream(checkedList, FileMode.Append);
        foreach (var answer in FileDigests.ReadRecords(answers))
        {
            if (answer.Split(' ', 4) is not [var digest, _, _, var path] || IsExcluded(path))
            {
                continue;
            }

            var names = path.Split('/');
            using var file = root.OpenBelow(names);
            if (file is null)
            {
                result = result with { Missing = result.Missing + 1 };
            }
            else if (FileDigests.Compute(file, cancel.ThrowIfCancellationRequested) != digest)
            {
                Invalidate(root, names);
                result = result with { Different = result.Different + 1 };
            }
            else
            {
                FileDigests.WriteRecord(equal, answer[(digest.Length + 1)..]);
            }
        }

        File.Delete(Request);
        return result;
    }

    /// <summary>
    /// Whether the path is skipped during verification. The file that identifies the data folder (its marker file) is always
    /// skipped, because the daemon on the source node may rewrite it at any time.
    /// </summary>
    private bool IsExcluded(string path)
    {
        var name = Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(path)) + "/";
        return path == $"./{HomeMarker.FileName}"
            || Without.Any(other => name.StartsWith($".{other}/", StringComparison.Ordinal));
    }

    /// <summary>
    /// Marks a file so that rsync copies it again. A hard-linked file is deleted instead, because rsync would also overwrite the
    /// other links.
    /// </summary>
    private static void Invalidate(DiskFolder folder, ReadOnlySpan<string> names)
    {
        if (names.Length > 1)
        {
            using var inner = folder.OpenFolder(names[0]);
            Invalidate(inner ?? throw new IOException("A folder of the copy vanished while it was verified."), names[1..]);
            return;
        }

        using var file = folder.Read(names[0]);
        if (file is not null && (DiskFolder.StatHandle(file).Links > 1 || DiskCalls.SetTimes(file, StaleTimes) != 0))
        {
            folder.Remove(names[0], isFolder: false);
        }
    }

    private async Task SelectAsync(string list, string mode, CancellationToken cancel)
    {
        var environment = new Dictionary<string, string>
        {
            ["PATH"] = Rsync.SearchPath,
            ["LC_ALL"] = "C",
            ["TMPDIR"] = Path.GetDirectoryName(checkedList)!,
        };
        var command = new BoundedCommand(["/bin/sh", "-ec", SelectUnchecked, "sh", list, checkedList, mode], environment, "/")
        {
            Driver = driver,
            Timeout = SelectTimeout,
            MaxOutput = 500,
            IncludesStderr = true,
        };
        var end = await command.RunAsync(cancel);
        if (end.ExitCode != 0)
        {
            throw new WorkException($"the files to verify in {folder} could not be listed: {end.Output.Trim()}");
        }
    }
}

/// <summary>The result of comparing copied files with their originals.</summary>
/// <param name="Different">Number of files whose contents differ.</param>
/// <param name="Missing">Number of files that are missing at the destination.</param>
internal sealed record CheckResult(long Different, long Missing)
{
    /// <summary>Checks that all copied files match their originals.</summary>
    /// <exception cref="WorkException">Some files differ or are missing.</exception>
    public void RequireEqual(string source)
    {
        if (Different + Missing > 0)
        {
            // The message omits file paths, because they may contain user names and the message is stored on all nodes.
            throw new WorkException(
                $"the copy differs from the data on {source}, although copying reported success "
                    + $"(files with different contents: {Different}, missing files: {Missing}). Check the disk and the rsync installation on this node"
            );
        }
    }
}
