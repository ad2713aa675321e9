using System.Text;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// What has changed at the source since a tree was equal to it: lists with a line for each file and folder, sorted, which end with a zero because names may hold anything else. Where
/// little has changed, rsync looks at nothing but that.
/// </summary>
internal sealed class StandbyFiles(IDriver? driver, StandbyFolder folder, IHomeSource source)
{
    /// <summary>More than so many names are found faster by a look at everything.</summary>
    private const int MostNames = 4_000;

    private const int BufferBytes = 64 << 10;

    /// <summary>Of names that are kept in memory.</summary>
    private const int MostBytes = 4 << 20;

    // What is here, and what of it the source did not list when it was copied: it came and went meanwhile.
    private const string Look = """
        cd "$1"
        find . -mindepth 1 ! -path ./.pryvd-home -printf '%p\0' | sort -z >"$2/here"
        cut -z -d ' ' -f 3- "$2/before" | sort -z | comm -z -23 "$2/here" - >"$2/more"
        """;

    // All names that are new, gone or changed, and the other names of the same files: rsync links only what it sees together. Rsync takes a file for unchanged that has the same size and time, so each gets a time that none has. It writes into all names of a file at
    // once, though they may be different files by now: of several names one stays.
    private const string Mark = """
        cd "$1"
        if [ "$3" != all ]; then
          comm -z -3 "$2/before" "$2/now" | sed -z 's/^\t//' >"$2/changed"
          cut -z -d ' ' -f 1 "$2/changed" | sort -z -u | join -z -t ' ' - "$2/now" | cat - "$2/changed" | cut -z -d ' ' -f 3- | cat - "$2/more" | sort -z -u >"$2/names"
        else
          cp "$2/here" "$2/names"
        fi
        comm -z -12 "$2/here" "$2/names" >"$2/again"
        xargs -0 -r -a "$2/again" sh -c 'exec find "$@" -maxdepth 0 -type f "(" -links +1 -delete -o -exec touch -c -h -d @987654.321 {} + ")"' sh
        """;

    private static readonly byte[] Marker = Encoding.UTF8.GetBytes($"./{HomeMarker.FileName}\0");

    private static readonly TimeSpan Longest = TimeSpan.FromHours(12);

    /// <summary>Whether it is known what a tree had when it was copied.</summary>
    private bool _isKnown;

    /// <summary>Whether a round before this one has changed the tree and did not come to its end: all is looked at once.</summary>
    private bool _isInterrupted;

    /// <summary>Where the source's list comes to.</summary>
    public string Listed => $"{folder.Work}/now";

    private string Before => $"{folder.Work}/before";

    /// <summary>What was marked last, with a character for each byte of a name.</summary>
    public IReadOnlySet<string> Marked { get; private set; } = new HashSet<string>();

    /// <summary>What has changed since the round before; not what the first copy has brought.</summary>
    public HashSet<string> Changing { get; } = new(StringComparer.Ordinal);

    /// <summary>For <see cref="HomeCopy.Only"/>.</summary>
    public string? Only { get; private set; }

    /// <exception cref="WorkException">It cannot be had.</exception>
    public async Task ListAsync(CancellationToken cancel)
    {
        var end = await source.JoinAsync(OfferedHome.Entries, Stream.Null, File.Create(Listed), cancel).ConfigureAwait(false);
        cancel.ThrowIfCancellationRequested();
        if (end.Program is not { ExitCode: 0 })
        {
            throw new WorkException(end.Lost is { } lost ? LostCall.Reason(lost) : $"the files of the home on {source.Name} could not be listed: {end.Program?.LastWords}");
        }

        HeldHome.RequireEnd(Listed, source.Name, isLive: true);
    }

    /// <summary>Of the list that the last copy followed.</summary>
    public long ListBytes => new FileInfo(Before).Length;

    /// <summary>Whether the source's last list is the one that the last copy followed.</summary>
    public bool AreAsCopied() => AreSame(Listed, Before);

    /// <summary>Whether the source's last list is that of a tree.</summary>
    public bool AreAsIn(string tree) => File.Exists(folder.FilesOf(tree)) && AreSame(Listed, folder.FilesOf(tree));

    /// <summary>Makes a tree ready for a round. A new one begins as a copy of the whole one, which costs no room where the file system can share it.</summary>
    public async Task BeginAsync(string tree, CancellationToken cancel)
    {
        _isInterrupted = await Task.Run(() => folder.Open(tree), cancel).ConfigureAwait(false);
        if (!File.Exists(folder.FilesOf(tree)))
        {
            File.Delete(CheckedList(folder, tree));
        }

        if (!File.Exists(folder.FilesOf(tree)) && folder.Whole is { } whole)
        {
            await Task.Run(() => CopyStore.Delete(folder.TreeOf(tree)), cancel).ConfigureAwait(false);
            await LocalCopy.MakeAsync(driver, folder.TreeOf(whole.Tree), folder.TreeOf(tree), cancel).ConfigureAwait(false);
            if (File.Exists(folder.FilesOf(whole.Tree)))
            {
                File.Copy(folder.FilesOf(whole.Tree), folder.FilesOf(tree));
            }
        }

        DurableFile.CreateFolder(folder.TreeOf(tree));
        _isKnown = File.Exists(folder.FilesOf(tree));
        File.Copy(_isKnown ? folder.FilesOf(tree) : NullDevice.Path, Before, overwrite: true);
        await RunAsync(Look, [folder.TreeOf(tree), folder.Work], cancel).ConfigureAwait(false);
        if (_isInterrupted)
        {
            await AppendAsync($"{folder.Work}/more", await File.ReadAllBytesAsync(folder.TouchedOf(tree), cancel).ConfigureAwait(false), cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Marks what has changed, for the copy that comes next.</summary>
    /// <exception cref="WorkException">It is not known what has changed.</exception>
    public async Task MarkAsync(string tree, CancellationToken cancel)
    {
        await RunAsync(Mark, [folder.TreeOf(tree), folder.Work, _isKnown ? "" : "all"], cancel).ConfigureAwait(false);
        var names = await File.ReadAllBytesAsync($"{folder.Work}/names", cancel).ConfigureAwait(false);
        Only = _isKnown && !_isInterrupted && names.AsSpan().Count((byte)0) <= MostNames ? $"{folder.Work}/only" : null;
        if (Only is not null)
        {
            // The marker is in no list, and says whose data it is.
            await File.WriteAllBytesAsync(Only, NamePatterns.Of([.. names, .. Marker]), cancel).ConfigureAwait(false);
        }

        await AppendAsync(folder.TouchedOf(tree), names, cancel).ConfigureAwait(false);
        Marked = names.Length > MostBytes ? new HashSet<string>() : Encoding.Latin1.GetString(names).Split('\0', StringSplitOptions.RemoveEmptyEntries).ToHashSet(StringComparer.Ordinal);
        if (_isKnown)
        {
            Changing.UnionWith(Marked);
        }
    }

    /// <summary>The copy is complete, so changes count from its list on.</summary>
    public async Task KeepAsync(string tree, CancellationToken cancel)
    {
        File.Move(Listed, Before, overwrite: true);
        (_isKnown, _isInterrupted) = (true, false);
        await RunAsync(Look, [folder.TreeOf(tree), folder.Work], cancel).ConfigureAwait(false);
    }

    /// <summary>The file in which <see cref="ContentCheck"/> lists the verified files of a tree.</summary>
    public static string CheckedList(StandbyFolder standby, string tree) => $"{standby.Work}/{tree}.checked";

    /// <summary>
    /// Verifies the files that the source has not changed since the last list. If the source does not answer any more, the tree
    /// counts unverified: it may hold the last writes of a machine that has just gone down. A later round verifies it.
    /// </summary>
    /// <exception cref="WorkException">The tree differs. The next round repairs it.</exception>
    public async Task CheckAsync(string tree, CancellationToken cancel)
    {
        var check = new ContentCheck(driver, folder.TreeOf(tree), CheckedList(folder, tree), new SourceWords(source, progress: null));
        try
        {
            if (!await check.FetchAsync(Listed, isLive: true, TimeSpan.Zero, cancel))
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

    /// <summary>The tree is whole, and on the disk.</summary>
    public void Finish(string tree)
    {
        DurableFile.Flush(Listed);
        File.Move(Listed, folder.FilesOf(tree), overwrite: true);
        File.Delete(folder.TouchedOf(tree));
        DurableFile.Flush(folder.Path);
    }

    private async Task RunAsync(string script, string[] arguments, CancellationToken cancel)
    {
        var command = new BoundedCommand(["/bin/sh", "-ec", script, "sh", .. arguments], new Dictionary<string, string> { ["PATH"] = Rsync.SearchPath, ["LC_ALL"] = "C", ["TMPDIR"] = folder.Work }, "/")
        {
            Driver = driver, Timeout = Longest, MaxOutput = 500, KeepsErrors = true,
        };
        if (await command.RunAsync(cancel).ConfigureAwait(false) is { ExitCode: not 0 } failed)
        {
            throw new WorkException($"the copied files in {folder.Path} could not be compared: {failed.Output.Trim()}");
        }
    }

    private static async Task AppendAsync(string file, byte[] content, CancellationToken cancel)
    {
        await using var to = new FileStream(file, FileMode.Append);
        await to.WriteAsync(content, cancel).ConfigureAwait(false);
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
