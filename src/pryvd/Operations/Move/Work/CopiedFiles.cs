using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;

namespace Pryvd.Operations.Work;

/// <summary>
/// What has changed at the source since its files were copied. Rsync leaves out a file with the same size and time, which a replaced one can have
/// ('tar x', 'cp -p'), and writes into all names of a file at once, though they may be different files by now. So before each copy the source lists its
/// files, and what differs from the list before the former copy is marked here: rsync reads it again.
/// </summary>
/// <param name="folder">What is made equal to the source.</param>
/// <param name="lists">Folder for the lists. They outlive this daemon, and end with the boot of the machine: a power cut takes data that was copied.</param>
internal sealed class CopiedFiles(IDriver? driver, string folder, string lists, SourceWords source)
{
    // Only what 'find' meets in the folder is touched, so no link leads out of it. Of several names of a file the last one stays and saves sending it
    // again; rsync links the others anew. The time is one that no file of the source has.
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

    private static readonly TimeSpan Longest = TimeSpan.FromHours(12);

    private string Now => $"{lists}/now";

    private string Before => $"{lists}/before";

    private string Checked => $"{lists}/checked";

    /// <inheritdoc cref="HomeCopy.Without"/>
    public IReadOnlyList<string> Without { get; init; } = [];

    private ContentCheck Check => new(driver, folder, Checked, source) { Without = Without };

    /// <summary>Begins the copy, with what rounds have brought here for a standby: that is the same home, a little older.</summary>
    /// <param name="standby">Of this node; there may be none.</param>
    /// <param name="requireRoom">Called before the copy takes any.</param>
    /// <param name="cancel">Gives up.</param>
    /// <exception cref="WorkException">There is no room, or the standby cannot be copied.</exception>
    public async Task BeginAsync(StandbyFolder standby, Func<Task> requireRoom, CancellationToken cancel)
    {
        Directory.CreateDirectory(lists, OwnerOnly);
        var checkedByRounds = StandbyFiles.CheckedList(standby, standby.Next);
        if (standby.GiveFormer(folder, Before))
        {
            if (File.Exists(checkedByRounds))
            {
                File.Move(checkedByRounds, Checked, overwrite: true);
            }

            return;
        }

        await requireRoom().ConfigureAwait(false);
        if (standby.Whole is { } whole)
        {
            // Nothing has changed since the first round, so there is only this tree, and it stays the standby.
            await LocalCopy.MakeAsync(driver, standby.TreeOf(whole.Tree), folder, cancel).ConfigureAwait(false);
            File.Copy(File.Exists(standby.FilesOf(whole.Tree)) ? standby.FilesOf(whole.Tree) : NullDevice.Path, Before, overwrite: true);
        }
    }

    /// <summary>Marks what has changed, for the copy that comes next.</summary>
    /// <param name="all">Marks everything, so that all data of both nodes is compared.</param>
    /// <param name="isLive">Whether files may vanish while they are listed.</param>
    /// <param name="patience">For how long a lost connection is tried again.</param>
    /// <param name="cancel">Gives up.</param>
    /// <exception cref="WorkException">It is not known what has changed.</exception>
    public async Task MarkAsync(bool all, bool isLive, TimeSpan patience, CancellationToken cancel)
    {
        Directory.CreateDirectory(lists, OwnerOnly);
        var end = await source.ReadAsync(HomeCopy.Files, () => File.Create(Now), patience, cancel).ConfigureAwait(false);
        if (end.ExitCode != 0 && !isLive)
        {
            throw new WorkException($"the files on {source.Name} could not be listed: {end.LastWords}");
        }

        string[] command = ["/bin/sh", "-ec", Script, "sh", folder, lists, all ? "all" : ""];
        var marking = new BoundedCommand(command, new Dictionary<string, string> { ["PATH"] = Rsync.SearchPath, ["LC_ALL"] = "C", ["TMPDIR"] = lists }, "/") { Driver = driver, Timeout = Longest, MaxOutput = 500, KeepsErrors = true };
        if (await marking.RunAsync(cancel).ConfigureAwait(false) is { ExitCode: not 0 } failed)
        {
            throw new WorkException($"the copied files in {folder} could not be marked: {failed.Output.Trim()}");
        }
    }

    /// <summary>The copy is complete, so changes count from its list on. What was missing in that, because it moved meanwhile, is looked at again.</summary>
    public void Keep() => File.Move(Now, Before, overwrite: true);

    /// <summary>Makes the next check read all files again.</summary>
    public void ForgetChecks()
    {
        Directory.CreateDirectory(lists, OwnerOnly);
        File.Delete(Checked);
    }

    /// <summary>Verifies the files of the last list that have not changed at the source since then.</summary>
    /// <returns>Null if the source's version of pryvd cannot compute digests.</returns>
    public async Task<CheckResult?> CheckLiveAsync(CancellationToken cancel) =>
        await Check.FetchAsync(Now, isLive: true, Timeout.InfiniteTimeSpan, cancel) ? await Check.CompareAsync(cancel) : null;

    /// <summary>Runs the last copy and verifies it. The stopped source computes its digests meanwhile, which saves downtime.</summary>
    /// <exception cref="WorkException">The copy failed or differs.</exception>
    public async Task CopyAndCheckAsync(Func<CancellationToken, Task> copy, TimeSpan retryTimeout, CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var fetching = Check.FetchAsync(Now, isLive: false, retryTimeout, stop.Token);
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

    /// <summary>Runs and verifies a single copy of files that nothing writes to. A source before 0.5 cannot list them for that.</summary>
    /// <exception cref="WorkException">The copy failed or differs.</exception>
    public async Task CopyOnceAsync(Func<CancellationToken, Task> copy, TimeSpan retryTimeout, CancellationToken cancel)
    {
        ForgetChecks();
        var listed = await source.AskAsync(HomeCopy.Files, () => Stream.Null, () => File.Create(Now), retryTimeout, cancel);
        if (listed is { ExitCode: not 0 })
        {
            throw new WorkException($"the files on {source.Name} could not be listed: {listed.LastWords}");
        }

        await (listed is null ? copy(cancel) : CopyAndCheckAsync(copy, retryTimeout, cancel));
    }

    /// <exception cref="WorkException">The copy differs.</exception>
    public void Require(CheckResult result) => result.RequireEqual(source.Name);
}
