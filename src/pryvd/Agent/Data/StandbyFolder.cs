using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Agent.Core;
using Pryvd.Guard.Native;
using Pryvd.Hosting;

namespace Pryvd.Agent.Data;

/// <summary>
/// The standby of one instance on the disk: two trees, of which one is whole. A round changes the other one, and then a note says which is whole from now on. So whoever dies in the
/// middle of a round, the copy before it opens. A third tree may be kept from before an update. Only root can enter the folder.
/// </summary>
/// <param name="Path">Absolute path of the folder.</param>
internal sealed partial record StandbyFolder(string Path)
{
    private const int MostNote = 4_096;

    /// <summary>A name in the note that no tree ever has.</summary>
    private const string NoTree = "none";

    private static readonly string[] _trees = ["a", "b", "c"];

    private string NoteFile => $"{Path}/whole";

    private string FormerFile => $"{Path}/former";

    /// <summary>What a round works with.</summary>
    public string Work => $"{Path}/work";

    /// <summary>Null while no copy is whole, and when it has become the home.</summary>
    public WholeTree? Whole => Noted is { } noted && Directory.Exists(TreeOf(noted.Tree)) ? noted : null;

    /// <summary>The pre-update copy, or null. It remains when a failover has turned the whole tree into the home.</summary>
    public KeptTree? Kept => Noted?.Kept is { } kept && Directory.Exists(TreeOf(kept.Tree)) ? kept : null;

    private WholeTree? Noted => File.Exists(NoteFile) && PlainFile.Read(NoteFile, MostNote) is { } json
        ? JsonSerializer.Deserialize(json, NoteFormat.Default.WholeTree)
        : null;

    /// <summary>When it is deleted, because this node does not keep the standby any more; null while it does.</summary>
    public DateTimeOffset? KeptUntil => File.Exists(FormerFile) ? DateTimeOffset.Parse(File.ReadAllText(FormerFile), CultureInfo.InvariantCulture) : null;

    /// <param name="until">As above.</param>
    /// <returns>Whether its time begins now.</returns>
    public bool Keep(DateTimeOffset? until)
    {
        if (until is { } end)
        {
            DurableFile.Write(FormerFile, Encoding.UTF8.GetBytes(end.ToString("O", CultureInfo.InvariantCulture)), UnixFileMode.UserRead | UnixFileMode.UserWrite);
            return true;
        }

        File.Delete(FormerFile);
        return false;
    }

    public string TreeOf(string name) => $"{Path}/{name}";

    /// <summary>What the source had when the tree was whole: the file, when it changed, and its name, each ending with a zero, sorted.</summary>
    public string FilesOf(string name) => $"{Path}/{name}.files";

    /// <summary>Names that rounds have looked at since. They may be newer or older than the list says.</summary>
    public string TouchedOf(string name) => $"{Path}/{name}.touched";

    /// <summary>The tree that the next round changes.</summary>
    public string Next
    {
        get
        {
            var (whole, kept) = (Whole, Kept);
            return _trees.First(tree => tree != whole?.Tree && tree != kept?.Tree);
        }
    }

    /// <summary>
    /// Called before a round changes a tree, and on the disk before that: if the machine ends, what was copied may be lost, and the tree is compared as a whole in the next round.
    /// </summary>
    /// <returns>Whether a round before has changed the tree and did not come to its end.</returns>
    /// <exception cref="IOException">The disk refused.</exception>
    public bool Open(string tree)
    {
        if (File.Exists(TouchedOf(tree)) && !File.Exists(BootFile))
        {
            File.Delete(FilesOf(tree));
            File.Delete(TouchedOf(tree));
        }

        // Where a tree was kept and is not any more, one is left over.
        foreach (var spare in _trees.Where(name => name != tree && name != Whole?.Tree && name != Kept?.Tree))
        {
            File.Delete(FilesOf(spare));
            File.Delete(TouchedOf(spare));
            CopyStore.Delete(TreeOf(spare));
        }

        foreach (var former in Directory.GetFiles(Work, "boot-*").Where(file => file != BootFile))
        {
            File.Delete(former);
        }

        File.WriteAllBytes(BootFile, []);
        var isInterrupted = File.Exists(TouchedOf(tree));
        File.Open(TouchedOf(tree), FileMode.Append).Dispose();
        DurableFile.Flush(Path);
        return isInterrupted;
    }

    private string BootFile => $"{Work}/boot-{ProcessTable.BootId}";

    /// <exception cref="IOException">The disk refused.</exception>
    public void Make()
    {
        foreach (var folder in new[] { System.IO.Path.GetDirectoryName(System.IO.Path.GetDirectoryName(Path))!, System.IO.Path.GetDirectoryName(Path)!, Path })
        {
            DurableFile.CreateFolder(folder);
        }

        File.SetUnixFileMode(Path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        Directory.CreateDirectory(Work);

        // After a failover the note names a tree that is gone. A new tree of that name must not count as complete.
        lock (_gate)
        {
            if (Whole is null && Noted is { Tree: not NoTree } stale)
            {
                File.Delete(FilesOf(stale.Tree));
                Write(stale with { Tree = NoTree, Job = 0, Kept = Kept });
            }
        }
    }

    /// <summary>All of the tree is on the disk when this is called.</summary>
    /// <exception cref="IOException">The disk refused.</exception>
    /// <exception cref="IOException">A job makes the whole tree the home meanwhile.</exception>
    public void Note(WholeTree whole)
    {
        lock (_gate)
        {
            if (Whole is { Job: > 0 } taken)
            {
                throw new IOException($"Job {taken.Job} makes this standby the home.");
            }

            Write(whole with { Kept = Kept });
        }
    }

    /// <summary>Keeps the whole tree as it is, from before an update.</summary>
    /// <param name="version">Of the component, that is about to be tried.</param>
    /// <param name="hasRun">Whether the version before it ran well. Otherwise the tree stays that was kept before that one.</param>
    public void Keep(long version, bool hasRun)
    {
        lock (_gate)
        {
            if (Whole is { Job: 0 } whole)
            {
                Write(whole with { Kept = whole.Kept is { } older && !hasRun ? older with { Version = version } : new KeptTree(whole.Tree, whole.MomentMs, version) });
            }
        }
    }

    /// <summary>The tree from before an update that is of this moment; null for none. One of another moment is from before another update.</summary>
    public string? KeptOf(long momentMs) => Kept is { } kept && kept.MomentMs == momentMs ? TreeOf(kept.Tree) : null;

    /// <summary>The next round may change it again.</summary>
    public void KeepNothing()
    {
        lock (_gate)
        {
            if (Noted is { Kept: not null } noted)
            {
                Write(noted with { Kept = null });
            }
        }
    }

    /// <summary>From now on the whole tree is what the job gives to the instance, and no round changes that.</summary>
    /// <exception cref="IOException">There is none.</exception>
    public WholeTree Take(long job)
    {
        lock (_gate)
        {
            var taken = (Whole ?? throw new IOException("There is no whole copy.")) with { Job = job };
            Write(taken);
            return taken;
        }
    }

    /// <summary>The tree that a job makes the home; null for none.</summary>
    public string? TakenBy(long job) => Whole is { } whole && whole.Job == job ? TreeOf(whole.Tree) : null;

    /// <summary>
    /// Gives the tree away that is not whole, for a copy of the home that goes on from it. It is the home of a round before the last one, and the next round makes it anew.
    /// </summary>
    /// <param name="to">Where it is then.</param>
    /// <param name="files">Where the list is then of what the source had.</param>
    /// <returns>False where rounds have left none that is complete.</returns>
    public bool GiveFormer(string to, string files)
    {
        var tree = Next;
        if (Whole is null || File.Exists(TouchedOf(tree)) || !File.Exists(FilesOf(tree)) || !Directory.Exists(TreeOf(tree)))
        {
            return false;
        }

        File.Move(FilesOf(tree), files, overwrite: true);
        CopyStore.Rename(TreeOf(tree), to);
        DurableFile.Flush(Path);
        return true;
    }

    /// <summary>
    /// Puts the tree aside that the next round would change, where it has what the instance had before somebody gave it other data. There may be no other copy of that.
    /// </summary>
    /// <param name="until">How long it is kept.</param>
    /// <param name="hasRoom">Whether the disk has room for one more copy of a folder.</param>
    /// <returns>Where it is now; null where there is none, or no room for the next round beside it.</returns>
    /// <exception cref="IOException">The disk refused.</exception>
    public string? PutReplacedAside(DateTimeOffset until, Func<string, bool> hasRoom)
    {
        var tree = Next;
        if (Whole is not { } whole || HomeMarker.TryRead(TreeOf(tree)) is not { } former || HomeMarker.TryRead(TreeOf(whole.Tree)) is not { } present || former.Line == present.Line)
        {
            return null;
        }

        // One with an end was being put aside when the daemon ended.
        if (former.KeptUntil is null && (File.Exists(TouchedOf(tree)) || !File.Exists(FilesOf(tree)) || !hasRoom(TreeOf(whole.Tree))))
        {
            return null;
        }

        (former with { KeptUntil = until }).Write(TreeOf(tree));
        File.Delete(FilesOf(tree));
        return CopyStore.PutAside(TreeOf(tree), Path[..^AgentPaths.StandbyMark.Length]);
    }

    /// <summary>The job came to nothing. Owners may have changed for it, so the tree is compared as a whole when its turn comes.</summary>
    public void Free()
    {
        lock (_gate)
        {
            File.Delete(FilesOf(Whole!.Tree));
            Write(Whole with { Job = 0 });
        }
    }

    private static readonly Lock _gate = new();

    private void Write(WholeTree whole) =>
        DurableFile.Write(NoteFile, JsonSerializer.SerializeToUtf8Bytes(whole, NoteFormat.Default.WholeTree), UnixFileMode.UserRead | UnixFileMode.UserWrite);

    [JsonSerializable(typeof(WholeTree))]
    private sealed partial class NoteFormat : JsonSerializerContext;
}

/// <summary>The tree that is whole.</summary>
/// <param name="MomentMs">It is the home as it was then, in the cluster's time.</param>
/// <param name="HeldMs">For how long the instance stood still for it.</param>
/// <param name="Job">The job that makes it the home; 0 for none.</param>
/// <param name="Kept">Another one that no round changes; it may be the same.</param>
internal sealed record WholeTree(string Tree, long MomentMs, int HeldMs, long Job = 0, KeptTree? Kept = null)
{
    /// <summary>The lineage of the instance when the round began.</summary>
    public long Lineage { get; init; }

    /// <summary>The term of the standby when the round began.</summary>
    public long Term { get; init; }
}

/// <summary>A tree from before an update.</summary>
/// <param name="MomentMs">As of the whole one.</param>
/// <param name="Version">Of the component, that came then.</param>
internal sealed record KeptTree(string Tree, long MomentMs, long Version);
