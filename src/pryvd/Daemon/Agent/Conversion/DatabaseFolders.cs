using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Pryvd.Agent.Data;
using Pryvd.Agent.Images;
using Pryvd.Hosting;

namespace Pryvd.Agent.Conversion;

/// <summary>
/// Replaces a service's data directory with one of another major version, and keeps the former. The directory may be the root of a
/// volume that other containers have mounted, so its entries are moved. A journal lets the next start finish that.
/// </summary>
/// <remarks>The paths of data directories are relative to the home, and begin with a slash.</remarks>
internal sealed class DatabaseFolders(string home, string service)
{
    private const string Parent = $"/{HomeState.Folder}/.postgres";
    private const string Loading = "loading";
    private const string Retiring = "retiring";
    private const string Installing = "installing";
    private const string Finished = "finished";
    private const int MaxControlBytes = 64 << 10;
    private const UnixFileMode PrivateMode = (UnixFileMode)0b111_000_000;

    /// <summary>Called after each change on the disk.</summary>
    public Action OnChanged { get; init; } = () => { };

    public bool Exist => Directory.Exists(Folder);

    /// <summary>The cluster time of the last switch, or 0.</summary>
    public long SwitchedMs => Journal.TryGetValue("time", out var time) ? long.Parse(time, CultureInfo.InvariantCulture) : 0;

    private string Folder => $"{home}{Parent}/{service}";

    private Dictionary<string, string> Journal => HomeState.Read($"{Folder}/journal") ?? [];

    /// <summary>Returns the kept data directories of all services in a home that were retired before a time.</summary>
    public static List<string> FindKeptBefore(string home, long timeMs) =>
        [
            .. from service in Directory.Exists(home + Parent) ? Directory.GetDirectories(home + Parent) : []
            let folders = new DatabaseFolders(home, Path.GetFileName(service))
            where folders.Journal.GetValueOrDefault("stage") == Finished
            from kept in folders.ListKept()
            where kept.TimeMs < timeMs
            select $"{service}/{kept.Name}",
        ];

    /// <summary>Returns the major version of a data directory, or 0 if there is no database.</summary>
    public int MajorOf(string data) =>
        int.TryParse(Encoding.ASCII.GetString(Read($"{data}/PG_VERSION")), CultureInfo.InvariantCulture, out var major)
            ? major
            : 0;

    /// <summary>Whether no server has started on a data directory since the last switch. Each start rewrites the control file.</summary>
    public bool IsUnused(string data) => Journal.GetValueOrDefault("control") == HashOfControl(data);

    /// <summary>Returns the name of the newest kept data directory of a major version, or null.</summary>
    public string? FindKept(int major) =>
        ListKept().Where(kept => kept.Major == major).OrderBy(kept => kept.TimeMs).Select(kept => kept.Name).LastOrDefault();

    /// <summary>Creates the folder into which a conversion loads, and returns its absolute path.</summary>
    public string CreateLoading()
    {
        Directory.CreateDirectory($"{Folder}/{Loading}");
        File.SetUnixFileMode(home + Parent, PrivateMode);
        return $"{Folder}/{Loading}";
    }

    /// <summary>Finishes an interrupted switch, and deletes the result of a conversion that did not get that far.</summary>
    public void Recover()
    {
        if (Journal is { Count: > 0 } journal && journal["stage"] != Finished)
        {
            Continue(journal);
        }

        CopyStore.Delete($"{Folder}/{Loading}");
    }

    /// <summary>Keeps the data directory <paramref name="current"/>, and makes another folder the one at <paramref name="target"/>.</summary>
    /// <param name="kept">The result of <see cref="FindKept"/>, or null for the loaded folder.</param>
    /// <param name="volume">The root of the mount that contains the target.</param>
    public void Switch(string current, string? kept, string target, string volume, long nowMs)
    {
        var journal = new Dictionary<string, string>
        {
            ["current"] = current,
            ["retired"] = string.Create(CultureInfo.InvariantCulture, $"{MajorOf(current)}-{nowMs}"),
            ["incoming"] = kept ?? Loading,
            ["target"] = target,
            ["volume"] = volume,
            ["control"] = HashOfControl($"{Parent}/{service}/{kept ?? Loading}"),
            ["time"] = nowMs.ToString(CultureInfo.InvariantCulture),
        };
        if (kept is null)
        {
            HomeMarker.Read(home)?.Write(Directory.CreateDirectory(MarkerFolderOf(current)).FullName);
        }
        else
        {
            RewindMarker($"{Parent}/{service}/{kept}");
        }

        Record(journal, Retiring);
        Continue(journal);
    }

    /// <summary>Returned data has the users who were erased since, so the hook 'delete' must run for them again.</summary>
    private void RewindMarker(string data)
    {
        if (HomeMarker.Read(MarkerFolderOf(data)) is { } then && HomeMarker.Read(home) is { } now)
        {
            (now with { Left = then.Left, Given = then.Given, IsReturned = true }).Write(home);
        }
    }

    private string MarkerFolderOf(string data) => string.Create(CultureInfo.InvariantCulture, $"{Folder}/marker.{MajorOf(data)}");

    private void Continue(Dictionary<string, string> journal)
    {
        var (current, incoming) = (journal["current"], $"{Folder}/{journal["incoming"]}");
        if (journal["stage"] == Retiring)
        {
            var retired = $"{Folder}/{journal["retired"]}";
            Directory.CreateDirectory(retired, PrivateMode);
            using var source = Pin(current);
            SetOwner(retired, source.Parent);
            MoveEntries(source.Path, retired);
            Record(journal, Installing);
        }

        if (FileStat.FromPath(incoming) is { } owner)
        {
            DeleteEmpty(current, journal["target"], journal["volume"]);
            using var target = CreateTarget(journal["target"], current, owner);
            MoveEntries(incoming, target.Path);
            Directory.Delete(incoming);
            OnChanged();
        }

        Record(journal, Finished);
    }

    /// <summary>Version 18 keeps its data in 18/docker of the volume, which would be in the way of an earlier layout.</summary>
    private void DeleteEmpty(string folder, string target, string volume)
    {
        for (; folder.StartsWith($"{volume}/", StringComparison.Ordinal) && !IsWithin(target, folder); folder = ParentOf(folder))
        {
            using var pinned = PinnedPath.Open(home, folder);
            if (pinned is not null && FileStat.FromPath(pinned.Path) is { IsFolder: true } && IsEmpty(pinned.Path))
            {
                Directory.Delete(pinned.Path);
                OnChanged();
            }
        }

        static bool IsEmpty(string path) => !Directory.EnumerateFileSystemEntries(path).Any();
    }

    /// <summary>The new server may have another user id, and must be able to reach its directory inside the former one.</summary>
    private PinnedPath CreateTarget(string target, string former, FileStat owner)
    {
        var path = "";
        foreach (var name in target.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            path = $"{path}/{name}";
            using var entry = PinnedPath.Open(home, path) ?? throw NotFolder(path);
            if (FileStat.FromPath(entry.Path) is null)
            {
                entry.CreateFolder(NodeImages.FolderMode);
                DurableFile.Flush($"{Path.GetDirectoryName(entry.Path)}/.");
                OnChanged();
            }

            if (path == target || IsWithin(path, former))
            {
                SetOwner(entry.Path, owner);
            }
        }

        var pinned = Pin(target);
        File.SetUnixFileMode(pinned.Path, PrivateMode);
        return pinned;
    }

    private void MoveEntries(string from, string to)
    {
        foreach (var entry in Directory.GetFileSystemEntries(from))
        {
            ContainerFolders.Rename(entry, $"{to}/{Path.GetFileName(entry)}");
            OnChanged();
        }

        DurableFile.Flush(to);
        DurableFile.Flush(from);
    }

    private void Record(Dictionary<string, string> journal, string stage)
    {
        journal["stage"] = stage;
        HomeState.Write($"{Folder}/journal", journal);
        DurableFile.Flush(home + Parent);
        DurableFile.Flush($"{home}/{HomeState.Folder}");
        OnChanged();
    }

    private IEnumerable<(string Name, int Major, long TimeMs)> ListKept() =>
        from folder in Exist ? Directory.GetDirectories(Folder) : []
        let name = Path.GetFileName(folder)
        let fields = name.Split('-')
        where fields.Length == 2
        select (name, int.Parse(fields[0], CultureInfo.InvariantCulture), long.Parse(fields[1], CultureInfo.InvariantCulture));

    /// <summary>Holds a folder open, so that a container that shares the volume cannot redirect the moves with a link.</summary>
    private PinnedPath Pin(string folder) => PinnedPath.Open(home, $"{folder}/.") ?? throw NotFolder(folder);

    private byte[] Read(string file)
    {
        using var pinned = PinnedPath.Open(home, file);
        return pinned is not null && FileStat.FromPath(pinned.Path) is { IsFile: true }
            ? RegularFile.Read(pinned.Path, MaxControlBytes) ?? []
            : [];
    }

    private string HashOfControl(string data) => Convert.ToHexString(SHA256.HashData(Read($"{data}/global/pg_control")));

    private static void SetOwner(string folder, FileStat owner)
    {
        if (Libc.ChangeOwner(folder, owner.Owner, owner.Group) != 0)
        {
            throw new IOException($"The owner of the data directory could not be set: {Libc.LastError()}.");
        }
    }

    private static bool IsWithin(string path, string folder) => $"{path}/".StartsWith($"{folder}/", StringComparison.Ordinal);

    private static string ParentOf(string path) => path[..path.LastIndexOf('/')];

    private static IOException NotFolder(string path) => new($"{path} in the data folder is a link or a file.");
}
