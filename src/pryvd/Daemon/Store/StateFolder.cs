using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Pryv.Consensus;
using Pryvd.Hosting;

namespace Pryvd.Store;

/// <summary>
/// Manages the <c>state-INDEX.db</c> database files and the CURRENT file, which names the active database. Inactive databases
/// left by a crash are deleted. Files with other names are not touched.
/// </summary>
internal sealed partial class StateFolder(string folder)
{
    private const string CurrentName = "CURRENT";
    private const string Pattern = "state-*.db";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public string PathFor(LogIndex index) =>
        Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"state-{index.Value}.db"));

    /// <summary>Returns the path of the live database, creating it if there is none.</summary>
    public string FindOrCreate()
    {
        Directory.CreateDirectory(folder);
        var path = FindCurrent() ?? Adopt() ?? Create();
        RemoveOthers(path);
        return path;
    }

    /// <summary>Moves a verified snapshot into the folder durably, without making it the active database.</summary>
    public string MoveIn(string file, LogIndex index)
    {
        var path = PathFor(index);
        File.Move(file, path, overwrite: true);
        File.SetUnixFileMode(path, OwnerOnly);
        DurableFile.Flush(path);
        DurableFile.Flush(folder);
        return path;
    }

    /// <summary>Activates a database by writing its name to the CURRENT file. The switch is atomic and durable.</summary>
    public void MakeCurrent(string path) =>
        DurableFile.Write(Path.Combine(folder, CurrentName), Encoding.UTF8.GetBytes(Path.GetFileName(path) + "\n"), OwnerOnly);

    public void RemoveOthers(string live)
    {
        var mine = new[] { live, live + "-wal", live + "-shm" };
        var others = Directory
            .GetFiles(folder, "state-*")
            .Where(file => StateFileName().IsMatch(Path.GetFileName(file)))
            .Append(Path.Combine(folder, CurrentName + ".tmp"))
            .Where(file => File.Exists(file) && !mine.Contains(file))
            .ToList();
        others.ForEach(File.Delete);
        if (others.Count > 0)
        {
            DurableFile.Flush(folder);
        }
    }

    /// <summary>Matches finished and unfinished databases and their SQLite auxiliary files.</summary>
    [GeneratedRegex(@"^state-(\d+\.db|new\.tmp)(-(wal|shm|journal))?$")]
    private static partial Regex StateFileName();

    private string? FindCurrent()
    {
        var pointer = Path.Combine(folder, CurrentName);
        if (!File.Exists(pointer))
        {
            return null;
        }

        var name = File.ReadAllText(pointer).Trim();
        var path = Path.Combine(folder, name);
        return name.Length > 0 && name == Path.GetFileName(name) && File.Exists(path)
            ? path
            : throw new StoreException(
                $"{pointer} names '{name}', which does not exist. Put the file back, or fetch the state again: {ResyncAdvice.HowTo(folder)}"
            );
    }

    /// <summary>
    /// Recovers from a crash between creating the first database and writing the CURRENT file. The single existing database
    /// becomes active. It must be complete, because unfinished databases use a temporary name.
    /// </summary>
    private string? Adopt()
    {
        var found = Directory.GetFiles(folder, Pattern);
        if (found.Length > 1)
        {
            throw new StoreException(
                $"{folder} contains {found.Length} state databases, but no {CurrentName} file that names the active "
                    + "database. Write the active database's name to that file, or fetch the state again: "
                    + $"{ResyncAdvice.HowTo(folder)}"
            );
        }

        if (found.Length == 1)
        {
            MakeCurrent(found[0]);
        }

        return found.FirstOrDefault();
    }

    private string Create()
    {
        var unfinished = Path.Combine(folder, "state-new.tmp");
        foreach (var leftover in new[] { unfinished, unfinished + "-wal", unfinished + "-shm" })
        {
            File.Delete(leftover);
        }

        LiveDatabase.Create(unfinished);
        var path = MoveIn(unfinished, LogIndex.Zero);
        MakeCurrent(path);
        return path;
    }
}
