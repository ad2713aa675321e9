using System.Globalization;
using System.Text;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Mirror.Receiver;
using Pryvd.Mirror.Views;
using Pryvd.Model;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>The files of a mirrored standby that has ended, which are kept for as long as its history has points.</summary>
/// <param name="Path">A folder such as <c>homes/shop/.history/0-1798761600000</c>, named after its newest point.</param>
internal sealed record FormerMirror(string Path)
{
    public const string ParentName = History.FormerParentName;

    /// <summary>The name of a tree whose history a sender continues.</summary>
    private const string PromotedName = "promoted";

    /// <summary>The tree, which is missing if it was promoted.</summary>
    public string Tree =>
        Directory.Exists($"{Path}/{PromotedName}{StandbyStore.WorkSuffix}")
            ? $"{Path}/{PromotedName}"
            : $"{Path}/{StandbyFolder.MirroredName}";

    public string Work => Tree + StandbyStore.WorkSuffix;

    public string Home => System.IO.Path.GetFullPath($"{Path}/../../{System.IO.Path.GetFileName(Path).Split('-')[0]}");

    /// <summary>The folder that the promoted tree has become. Null if the history has a tree or a base of its own.</summary>
    public string? Data
    {
        get
        {
            if (Directory.Exists(Tree) || Directory.Exists($"{Work}/{HistoryBase.FolderName}"))
            {
                return null;
            }

            return File.Exists(DataFile) ? System.IO.Path.GetFullPath($"{Path}/../../{File.ReadAllText(DataFile)}") : Home;
        }
    }

    /// <summary>Whether the <see cref="HistoryBase"/> of the promoted tree was begun, and not finished.</summary>
    public bool HasUnfinishedBase =>
        Directory.Exists($"{Work}/{HistoryBase.FolderName}")
        && !File.Exists($"{Work}/{HistoryBase.FolderName}/{HistoryBase.IndexName}");

    public List<long> Points => PointsOf(Tree);

    /// <summary>Whether a sender has made changes without storing their old state.</summary>
    public bool IsInterrupted => Test(history => history.IsInterrupted());

    /// <summary>Whether a sender saves the old state of its changes here.</summary>
    public bool IsContinued => Test(history => history.HasWriter());

    private string DataFile => $"{Path}/data";

    /// <param name="folder">The folder of a component in <c>homes</c>.</param>
    public static List<FormerMirror> In(string folder) =>
        [.. Subfolders($"{folder}/{ParentName}").Select(path => new FormerMirror(path))];

    public static List<FormerMirror> For(string home) =>
        In(System.IO.Path.GetDirectoryName(home)!).FindAll(former => former.Home == home);

    /// <summary>Returns the points in the history of a present or former standby's tree.</summary>
    public static List<long> PointsOf(string tree) =>
        [
            .. Subfolders($"{tree}{StandbyStore.WorkSuffix}/{History.FolderName}")
                .Select(folder =>
                    long.TryParse(System.IO.Path.GetFileName(folder), CultureInfo.InvariantCulture, out var id) ? id : 0
                )
                .Where(point => point > 0),
        ];

    /// <summary>Moves a standby's history out of its folder, if it has any.</summary>
    /// <param name="isPromoted">Whether the tree is about to become the data folder. Otherwise it moves too.</param>
    public static void Create(StandbyFolder standby, bool isPromoted)
    {
        lock (CopyStore.RenameLock)
        {
            if (!Directory.Exists(standby.Mirrored) || PointsOf(standby.Mirrored) is not [_, ..] points)
            {
                return;
            }

            var home = standby.Path[..^AgentPaths.StandbySuffix.Length];
            var parent = $"{System.IO.Path.GetDirectoryName(home)}/{ParentName}";
            var former = new FormerMirror($"{parent}/{System.IO.Path.GetFileName(home)}-{points.Max()}");
            Directory.CreateDirectory(parent, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            DurableFile.CreateFolder(former.Path);
            if (isPromoted)
            {
                former.SetData(standby.Mirrored);
                CopyStore.Rename(
                    standby.Mirrored + StandbyStore.WorkSuffix,
                    $"{former.Path}/{PromotedName}{StandbyStore.WorkSuffix}"
                );
            }
            else
            {
                CopyStore.Rename(standby.Mirrored + StandbyStore.WorkSuffix, former.Work);
                CopyStore.Rename(standby.Mirrored, former.Tree);
            }
        }
    }

    /// <summary>Makes the present state of a data folder a point, which its next sender continues. No sender may be running.</summary>
    /// <param name="keep">Gets the point, and must give the retention a reason to keep it.</param>
    public static void AddPoint(string home, long timeMs, Action<long> keep)
    {
        lock (CopyStore.RenameLock)
        {
            if (Of(home) is not { } former)
            {
                var parent = $"{System.IO.Path.GetDirectoryName(home)}/{ParentName}";
                Directory.CreateDirectory(parent, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
                former = new FormerMirror($"{parent}/{System.IO.Path.GetFileName(home)}-{timeMs}");
                DurableFile.CreateFolder(former.Path);
                DurableFile.CreateFolder($"{former.Path}/{PromotedName}{StandbyStore.WorkSuffix}");
                DurableFile.CreateFolder($"{former.Work}/{History.FolderName}");
            }

            using var tree = Mirror.Files.Descriptor.OpenPath(home, Mirror.Files.Posix.Folder);
            using var history = History.OpenIn(former.Work);
            history.AttachTo(tree);
            keep(history.Add(timeMs));
        }
    }

    /// <summary>Returns the history of the tree in a data folder, or null.</summary>
    public static FormerMirror? Of(string home) =>
        For(home).Find(former => former.Data == System.IO.Path.GetFullPath(home) && former.Points.Count > 0);

    /// <summary>
    /// Renames a folder that may be the tree of a history. The history stays valid in a data folder, in a retired copy and in a
    /// standby. Any other folder may be changed without undo records.
    /// </summary>
    public static void Follow(string from, string to, Action rename)
    {
        (from, to) = (System.IO.Path.GetFullPath(from), System.IO.Path.GetFullPath(to));
        var parent = System.IO.Path.GetDirectoryName(from)!;
        var former = In(parent).Concat(In($"{parent}/..")).FirstOrDefault(one => one.Data == from);
        if (former is null)
        {
            rename();
            return;
        }

        var name = System.IO.Path.GetRelativePath($"{former.Path}/../../..", to);
        if (
            CopyCatalog.Classify(new NodeId(""), name).Role is CopyRole.Home or CopyRole.Retired
            && to.StartsWith(former.Home, StringComparison.Ordinal)
        )
        {
            rename();
            former.SetData(to);
            return;
        }

        if (to == new StandbyFolder(former.Home + AgentPaths.StandbySuffix).Mirrored && !former.IsInterrupted)
        {
            former.MoveInto(to + StandbyStore.WorkSuffix);
        }

        former.Discard();
        rename();
    }

    public void Discard()
    {
        lock (CopyStore.RenameLock)
        {
            CopyStore.RenameToFree(Path, Home + AgentPaths.StandbySuffix + CopyStore.TrashSuffix);
            if (System.IO.Path.GetDirectoryName(Path) is { } parent && Subfolders(parent) is [])
            {
                Directory.Delete(parent);
            }
        }
    }

    private void SetData(string folder) =>
        DurableFile.Write(
            DataFile,
            Encoding.UTF8.GetBytes(System.IO.Path.GetRelativePath($"{Path}/../..", folder)),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );

    private void MoveInto(string work)
    {
        DurableFile.CreateFolder(work);
        CopyStore.Delete($"{work}/{History.FolderName}");
        if (File.Exists($"{Work}/{OwnerChange.FileName}"))
        {
            File.Move($"{Work}/{OwnerChange.FileName}", $"{work}/{OwnerChange.FileName}", overwrite: true);
        }

        CopyStore.Rename($"{Work}/{History.FolderName}", $"{work}/{History.FolderName}");
    }

    private bool Test(Func<History, bool> test)
    {
        using var history = Points.Count > 0 ? History.OpenIn(Work) : null;
        return history is not null && test(history);
    }

    private static string[] Subfolders(string folder) => Directory.Exists(folder) ? Directory.GetDirectories(folder) : [];
}
