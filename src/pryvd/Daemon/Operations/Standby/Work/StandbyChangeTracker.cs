using System.Text;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Finds the files that changed since the standby copy was last synced, by comparing sorted file lists. Each list has one
/// null-terminated record per file or folder. If few files changed, rsync copies only those.
/// </summary>
internal sealed class StandbyChangeTracker(IDriver? driver, StandbyFolder folder, IHomeSource source)
{
    /// <summary>
    /// Maximum number of changed paths that are passed to rsync individually. With more paths, a full scan is faster.
    /// </summary>
    private const int MaxNames = 4_000;

    private const int BufferBytes = 64 << 10;

    /// <summary>Maximum total size of the changed path names that are kept in memory, in bytes.</summary>
    private const int MaxNameBytes = 4 << 20;

    // A script that finds the local files that are not in the source node's file list. Such files existed on the source node only
    // briefly while the data was being copied.
    private const string ScanScript = """
        cd "$1"
        find . -mindepth 1 ! -path ./.pryvd-home -printf '%p\0' | sort -z >"$2/here"
        cut -z -d ' ' -f 3- "$2/before" | sort -z | comm -z -23 "$2/here" - >"$2/more"
        """;

    // A script that lists the new, deleted and changed paths for rsync. Their hard links are listed too, because rsync links only
    // files that it transfers together. Each listed file gets a modification time that no source file has, so that rsync does not
    // skip it. Extra hard links are deleted, because they may now be separate files at the source.
    private const string MarkScript = """
        cd "$1"
        if [ "$3" != all ]; then
          comm -z -3 "$2/before" "$2/now" | sed -z 's/^\t//' >"$2/changed"
          cut -z -d ' ' -f 1 "$2/changed" | sort -z -u | join -z -t ' ' - "$2/now" | cat - "$2/changed" |
            cut -z -d ' ' -f 3- | cat - "$2/more" | sort -z -u >"$2/names"
        else
          cp "$2/here" "$2/names"
        fi
        comm -z -12 "$2/here" "$2/names" >"$2/again"
        xargs -0 -r -a "$2/again" sh -c 'exec find "$@" -maxdepth 0 -type f "(" -links +1 -delete -o -exec touch -c -h -d @987654.321 {} + ")"' sh
        """;

    private static readonly byte[] Marker = Encoding.UTF8.GetBytes($"./{HomeMarker.FileName}\0");

    private static readonly TimeSpan ScriptTimeout = TimeSpan.FromHours(12);

    /// <summary>
    /// Whether the file list of the last sync into this folder still exists. Changes are found by comparing against it.
    /// </summary>
    private bool _hasBaseline;

    /// <summary>
    /// Whether an earlier sync was interrupted after it had changed files in the standby copy. If so, one full scan is needed.
    /// </summary>
    private bool _isInterrupted;

    /// <summary>Path of the latest file list from the source node.</summary>
    public string CurrentList => $"{folder.Work}/now";

    private string PreviousList => $"{folder.Work}/before";

    /// <summary>The paths most recently marked as changed. Each character of a string represents one byte of the path.</summary>
    public IReadOnlySet<string> Marked { get; private set; } = new HashSet<string>();

    /// <summary>The paths that changed since the previous standby sync, except for files from the initial transfer.</summary>
    public HashSet<string> Changing { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Path of the file with the rsync patterns that select the changed files, or null to copy everything
    /// (<see cref="HomeCopy.IncludeFile"/>).
    /// </summary>
    public string? IncludeFile { get; private set; }

    /// <summary>Fetches the list of the instance's files from the source node.</summary>
    /// <exception cref="WorkException">The source node's file list cannot be fetched.</exception>
    public async Task ListAsync(CancellationToken cancel)
    {
        var end = await source.ConnectAsync(HomeSourceCommands.Entries, Stream.Null, File.Create(CurrentList), cancel);
        cancel.ThrowIfCancellationRequested();
        if (end.Exit is not { ExitCode: 0 })
        {
            throw new WorkException(
                end.Failure is { } lost
                    ? ConnectionFailure.Reason(lost)
                    : $"the data files on {source.Name} could not be listed: {end.Exit?.LastWords}"
            );
        }

        FrozenHome.RemoveTrailer(CurrentList, source.Name, isLive: true);
    }

    /// <summary>Size in bytes of the list of source files that was saved after the last rsync run.</summary>
    public long ListBytes => new FileInfo(PreviousList).Length;

    /// <summary>Whether the list of source files is unchanged since the last rsync run.</summary>
    public bool IsUnchangedSinceCopy() => AreSame(CurrentList, PreviousList);

    /// <summary>
    /// Whether the current list of source files equals the list that was saved with the given snapshot directory.
    /// </summary>
    public bool MatchesTree(string tree) => File.Exists(folder.FilesOf(tree)) && AreSame(CurrentList, folder.FilesOf(tree));

    /// <summary>
    /// Prepares the folder into which the standby copy is synced. A new folder starts as a clone of the last complete copy, using
    /// reflinks if possible.
    /// </summary>
    public async Task PrepareAsync(string tree, CancellationToken cancel)
    {
        _isInterrupted = await Task.Run(() => folder.Open(tree), cancel);
        if (!File.Exists(folder.FilesOf(tree)))
        {
            File.Delete(CheckedList(folder, tree));
        }

        if (!File.Exists(folder.FilesOf(tree)) && folder.Complete is { } complete)
        {
            await Task.Run(() => CopyStore.Delete(folder.TreeOf(tree)), cancel);
            await LocalCopy.CopyAsync(driver, folder.TreeOf(complete.Tree), folder.TreeOf(tree), cancel);
            if (File.Exists(folder.FilesOf(complete.Tree)))
            {
                File.Copy(folder.FilesOf(complete.Tree), folder.FilesOf(tree));
            }
        }

        DurableFile.CreateFolder(folder.TreeOf(tree));
        _hasBaseline = File.Exists(folder.FilesOf(tree));
        File.Copy(_hasBaseline ? folder.FilesOf(tree) : NullDevice.Path, PreviousList, overwrite: true);
        await RunAsync(ScanScript, [folder.TreeOf(tree), folder.Work], cancel);
        if (_isInterrupted)
        {
            await AppendAsync($"{folder.Work}/more", await File.ReadAllBytesAsync(folder.TouchedOf(tree), cancel), cancel);
        }
    }

    /// <summary>Marks the changed files so that the next rsync pass copies them again.</summary>
    /// <exception cref="WorkException">The changed files could not be determined.</exception>
    public async Task MarkChangedAsync(string tree, CancellationToken cancel)
    {
        await RunAsync(MarkScript, [folder.TreeOf(tree), folder.Work, _hasBaseline ? "" : "all"], cancel);
        var names = await File.ReadAllBytesAsync($"{folder.Work}/names", cancel);
        IncludeFile = _hasBaseline && !_isInterrupted && names.AsSpan().Count((byte)0) <= MaxNames ? $"{folder.Work}/only" : null;
        if (IncludeFile is not null)
        {
            // Always copy the data folder's metadata file, which names the instance that owns the folder. The lists of changed
            // files never include it.
            await File.WriteAllBytesAsync(IncludeFile, NamePatterns.Build([.. names, .. Marker]), cancel);
        }

        await AppendAsync(folder.TouchedOf(tree), names, cancel);
        Marked =
            names.Length > MaxNameBytes
                ? new HashSet<string>()
                : Encoding
                    .Latin1.GetString(names)
                    .Split('\0', StringSplitOptions.RemoveEmptyEntries)
                    .ToHashSet(StringComparer.Ordinal);
        if (_hasBaseline)
        {
            Changing.UnionWith(Marked);
        }
    }

    /// <summary>Saves the current file list after a complete copy pass, as the baseline for detecting later changes.</summary>
    public async Task CommitListAsync(string tree, CancellationToken cancel)
    {
        File.Move(CurrentList, PreviousList, overwrite: true);
        (_hasBaseline, _isInterrupted) = (true, false);
        await RunAsync(ScanScript, [folder.TreeOf(tree), folder.Work], cancel);
    }

    /// <summary>
    /// Returns the path of the file that lists which files of a standby copy <see cref="ContentCheck"/> has already verified.
    /// </summary>
    public static string CheckedList(StandbyFolder standby, string tree) => $"{standby.Work}/{tree}.checked";

    /// <summary>
    /// Compares the copied files with the originals, skipping originals that have changed since they were listed. If the source
    /// node is unreachable, the copy is accepted unchecked, because it may hold the last writes of a failed machine. The next
    /// sync then checks it.
    /// </summary>
    /// <exception cref="WorkException">The copied files differ from the originals. The next sync repairs them.</exception>
    public async Task CheckAsync(string tree, CancellationToken cancel)
    {
        var check = new ContentCheck(
            driver,
            folder.TreeOf(tree),
            CheckedList(folder, tree),
            new SourceReader(source, progress: null)
        );
        try
        {
            if (!await check.FetchAsync(CurrentList, isLive: true, TimeSpan.Zero, cancel))
            {
                return;
            }
        }
        catch (WorkException)
        {
            return;
        }

        (await check.CompareAsync(cancel)).RequireEqual(source.Name);
    }

    /// <summary>Records that a folder of the standby copy has been written completely and flushed to disk.</summary>
    public void Finish(string tree)
    {
        DurableFile.Flush(CurrentList);
        File.Move(CurrentList, folder.FilesOf(tree), overwrite: true);
        File.Delete(folder.TouchedOf(tree));
        DurableFile.Flush(folder.Path);
    }

    private async Task RunAsync(string script, string[] arguments, CancellationToken cancel)
    {
        var command = new BoundedCommand(
            ["/bin/sh", "-ec", script, "sh", .. arguments],
            new Dictionary<string, string>
            {
                ["PATH"] = Rsync.SearchPath,
                ["LC_ALL"] = "C",
                ["TMPDIR"] = folder.Work,
            },
            "/"
        )
        {
            Driver = driver,
            Timeout = ScriptTimeout,
            MaxOutput = 500,
            IncludesStderr = true,
        };
        if (await command.RunAsync(cancel) is { ExitCode: not 0 } failed)
        {
            throw new WorkException($"the copied files in {folder.Path} could not be compared: {failed.Output.Trim()}");
        }
    }

    private static async Task AppendAsync(string file, byte[] content, CancellationToken cancel)
    {
        await using var to = new FileStream(file, FileMode.Append);
        await to.WriteAsync(content, cancel);
    }

    private static bool AreSame(string one, string other)
    {
        using var a = File.OpenRead(one);
        using var b = File.OpenRead(other);
        var (x, y) = (new byte[BufferBytes], new byte[BufferBytes]);
        for (var isSame = a.Length == b.Length; isSame; isSame = x.AsSpan().SequenceEqual(y))
        {
            if (a.ReadAtLeast(x, x.Length, throwOnEndOfStream: false) == 0)
            {
                return true;
            }

            _ = b.ReadAtLeast(y, y.Length, throwOnEndOfStream: false);
        }

        return false;
    }
}
