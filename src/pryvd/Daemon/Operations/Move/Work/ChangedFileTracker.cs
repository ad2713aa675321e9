using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;

namespace Pryvd.Operations.Work;

/// <summary>
/// Finds the files that changed on the source node since they were copied, and makes rsync read them again. It compares the
/// source node's file list with the previous one before each copy. Rsync alone gets two cases wrong. It skips a replaced file
/// with the same size and modification time (as after 'tar x' or 'cp -p'). It also overwrites all hard links of a file, even if
/// they are now separate files on the source node.
/// </summary>
/// <param name="folder">The destination folder.</param>
/// <param name="lists">Folder for the file lists. The lists survive a daemon restart but not a reboot, because a power failure
/// can lose copied data.</param>
internal sealed class ChangedFileTracker(IDriver? driver, string folder, string lists, SourceReader source)
{
    // A script that marks changed files for rsync by giving them a modification time that no source file has. If a file has
    // several hard links, all but one are deleted; rsync recreates them without sending the file again. The script touches only
    // paths returned by 'find', so it cannot follow a symlink out of the folder.
    private const string Script = """
        cd "$1"
        lists=$2
        find . -type f -printf '%p\0' >"$lists/here"
        sort -z -o "$lists/here" "$lists/here"
        again=$lists/here
        sort -z -o "$lists/now" "$lists/now"
        [ -s "$lists/here" ] || cp "$lists/now" "$lists/before"
        if [ -e "$lists/before" ] && [ "$3" != all ]; then
          comm -z -13 "$lists/before" "$lists/now" >"$lists/changed"
          cut -z -d ' ' -f 3- "$lists/changed" >"$lists/names"
          sort -z -o "$lists/names" "$lists/names"
          again=$lists/again
          comm -z -12 "$lists/here" "$lists/names" >"$again"
        fi
        xargs -0 -r -a "$again" sh -c 'exec find "$@" -maxdepth 0 "(" -links +1 -delete -o -exec touch -c -h -d @987654.321 {} + ")"' sh
        """;

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private static readonly TimeSpan ScriptTimeout = TimeSpan.FromHours(12);

    private string CurrentList => $"{lists}/now";

    private string PreviousList => $"{lists}/before";

    private string Checked => $"{lists}/checked";

    /// <inheritdoc cref="HomeCopy.Excludes"/>
    public IReadOnlyList<string> Without { get; init; } = [];

    private ContentCheck Check => new(driver, folder, Checked, source) { Without = Without };

    /// <summary>
    /// Path of the manifest that describes the destination folder's contents. It is used for transfers from snapshots; transfers
    /// with rsync use file lists instead.
    /// </summary>
    public string Manifest => $"{lists}/manifest";

    /// <summary>Creates the folder that stores the file lists used to detect changes.</summary>
    public void CreateFolder() => Directory.CreateDirectory(lists, OwnerOnly);

    /// <summary>
    /// Copies the instance's standby copy into the destination folder as a starting point, if this node stores one.
    /// </summary>
    /// <param name="requireFreeSpace">Called before any disk space is used.</param>
    /// <exception cref="WorkException">There is not enough free space, or the standby cannot be copied.</exception>
    public async Task SeedAsync(StandbyFolder standby, Func<Task> requireFreeSpace, CancellationToken cancel)
    {
        CreateFolder();
        var checkedByRounds = StandbyChangeTracker.CheckedList(standby, standby.Next);
        var manifest = standby.ManifestOf(standby.Next);
        if (standby.TryMoveOutSpare(folder, PreviousList))
        {
            // A failing disk alters blocks without altering change times. Without the manifest, the first pass reads every block.
            if (File.Exists(manifest))
            {
                File.Delete(manifest);
            }

            if (File.Exists(checkedByRounds))
            {
                File.Move(checkedByRounds, Checked, overwrite: true);
            }

            return;
        }

        await requireFreeSpace();
        if (standby.Complete is { } complete)
        {
            // The standby has only one copy of the data and must keep it, so copy instead of moving. This happens if nothing has
            // changed since the first sync.
            await LocalCopy.CopyAsync(driver, standby.TreeOf(complete.Tree), folder, cancel);
            File.Copy(
                File.Exists(standby.FilesOf(complete.Tree)) ? standby.FilesOf(complete.Tree) : NullDevice.Path,
                PreviousList,
                overwrite: true
            );
        }
    }

    /// <summary>Marks the changed files so that the next rsync pass copies them again.</summary>
    /// <param name="all">Whether to treat every file as changed, so that all data on both nodes is compared.</param>
    /// <param name="isLive">Whether files may vanish while they are listed.</param>
    /// <param name="retryTimeout">How long to retry after a lost connection.</param>
    /// <exception cref="WorkException">The changed files could not be determined.</exception>
    public async Task MarkChangedAsync(bool all, bool isLive, TimeSpan retryTimeout, CancellationToken cancel)
    {
        CreateFolder();
        var end = await source.ReadAsync(HomeCopy.Files, () => File.Create(CurrentList), retryTimeout, cancel);
        if (end.ExitCode != 0 && !isLive)
        {
            throw new WorkException($"the files on {source.Name} could not be listed: {end.LastWords}");
        }

        string[] command = ["/bin/sh", "-ec", Script, "sh", folder, lists, all ? "all" : ""];
        var marking = new BoundedCommand(
            command,
            new Dictionary<string, string>
            {
                ["PATH"] = Rsync.SearchPath,
                ["LC_ALL"] = "C",
                ["TMPDIR"] = lists,
            },
            "/"
        )
        {
            Driver = driver,
            Timeout = ScriptTimeout,
            MaxOutput = 500,
            IncludesStderr = true,
        };
        if (await marking.RunAsync(cancel) is { ExitCode: not 0 } failed)
        {
            throw new WorkException($"the copied files in {folder} could not be marked: {failed.Output.Trim()}");
        }
    }

    /// <summary>
    /// Saves the current file list after a complete copy pass, as the baseline for detecting later changes. Files that were being
    /// renamed while the list was created are checked again later.
    /// </summary>
    public void CommitList() => File.Move(CurrentList, PreviousList, overwrite: true);

    /// <summary>Forgets which files have been verified, so that the next verification reads all files again.</summary>
    public void ForgetChecks()
    {
        CreateFolder();
        File.Delete(Checked);
    }

    /// <summary>Verifies the copied files whose originals have not changed since they were listed.</summary>
    /// <returns>The result of the verification, or null if the source node's pryvd version cannot compute file digests.</returns>
    public async Task<CheckResult?> CheckLiveAsync(CancellationToken cancel) =>
        await Check.FetchAsync(CurrentList, isLive: true, Timeout.InfiniteTimeSpan, cancel)
            ? await Check.CompareAsync(cancel)
            : null;

    /// <summary>
    /// Copies the last changes after the instance has stopped, and verifies the copied files. To reduce downtime, the source node
    /// computes its file digests while the copy is running.
    /// </summary>
    /// <exception cref="WorkException">Copying failed, or the copied files differ from the originals.</exception>
    public async Task CopyAndCheckAsync(Func<CancellationToken, Task> copy, TimeSpan retryTimeout, CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var fetching = Check.FetchAsync(CurrentList, isLive: false, retryTimeout, stop.Token);
        try
        {
            await copy(cancel);
        }
        catch
        {
            await stop.CancelAsync();
            await ((Task)fetching).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        if (await fetching)
        {
            Require(await Check.CompareAsync(cancel));
        }
    }

    /// <summary>
    /// Copies and verifies files that are not being written to, in a single pass. Verification is skipped if the source node runs
    /// a version before 0.5.
    /// </summary>
    /// <exception cref="WorkException">Copying failed, or the copied files differ from the originals.</exception>
    public async Task CopyOnceAsync(Func<CancellationToken, Task> copy, TimeSpan retryTimeout, CancellationToken cancel)
    {
        ForgetChecks();
        var listed = await source.RequestAsync(
            HomeCopy.Files,
            () => Stream.Null,
            () => File.Create(CurrentList),
            retryTimeout,
            cancel
        );
        if (listed is { ExitCode: not 0 })
        {
            throw new WorkException($"the files on {source.Name} could not be listed: {listed.LastWords}");
        }

        await (listed is null ? copy(cancel) : CopyAndCheckAsync(copy, retryTimeout, cancel));
    }

    /// <summary>Throws if the check found missing or different files.</summary>
    /// <exception cref="WorkException">The copied files differ from the originals.</exception>
    public void Require(CheckResult result) => result.RequireEqual(source.Name);
}
