using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Mirror.Receiver;

namespace Pryvd.Agent.Data;

/// <summary>The files of a mirrored standby that has ended, which are kept for as long as its history has points.</summary>
/// <param name="Path">A folder such as <c>homes/shop/.history/0-1798761600000</c>, named after its newest point.</param>
internal sealed record FormerMirror(string Path)
{
    public const string ParentName = ".history";

    /// <summary>The tree, which is missing if it has become the data folder.</summary>
    public string Tree => $"{Path}/{StandbyFolder.MirroredName}";

    public string Work => Tree + StandbyStore.WorkSuffix;

    public string Home => System.IO.Path.GetFullPath($"{Path}/../../{System.IO.Path.GetFileName(Path).Split('-')[0]}");

    /// <summary>Whether the history depends on the data folder, which nothing has written to since its promotion.</summary>
    public bool AwaitsBase => !Directory.Exists(Tree) && !Directory.Exists($"{Work}/{HistoryBase.FolderName}");

    public bool HasBase => File.Exists($"{Work}/{HistoryBase.FolderName}/{HistoryBase.IndexName}");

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
            DiscardAwaiting(home);
            Directory.CreateDirectory(parent, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            DurableFile.CreateFolder(former.Path);
            CopyStore.Rename(standby.Mirrored + StandbyStore.WorkSuffix, former.Work);
            if (!isPromoted)
            {
                CopyStore.Rename(standby.Mirrored, former.Tree);
            }
        }
    }

    /// <summary>Must be called before anything but a sender that saves the base writes to the data folder.</summary>
    public static void DiscardAwaiting(string home)
    {
        lock (CopyStore.RenameLock)
        {
            For(home).FindAll(former => former.AwaitsBase).ForEach(former => former.Discard());
        }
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

    private static string[] Subfolders(string folder) => Directory.Exists(folder) ? Directory.GetDirectories(folder) : [];
}
