using Pryvd.Hosting;
using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;

namespace Pryvd.Agent.Data;

/// <summary>
/// The file in which a mirror records what has changed in an instance's data. It stays in place when the data folder is retired
/// or becomes a standby.
/// </summary>
internal static class MirrorChangeLog
{
    private const string Kind = "changes";

    public static string PathFor(string home) => RecordFile.Beside(home, Kind);

    /// <summary>Returns null unless the log describes the data folder, which must not be mounted.</summary>
    public static ChangeHistory? Read(string home)
    {
        using var tree = Descriptor.OpenPath(home, Posix.Folder);
        return new ChangeLogFile(PathFor(home), tree).Read();
    }

    /// <summary>Must be called before a service may write to the data folder without the mirror.</summary>
    public static void Delete(string home)
    {
        if (File.Exists(PathFor(home)))
        {
            File.Delete(PathFor(home));
            DurableFile.Flush(Path.GetDirectoryName(home)!);
        }
    }

    /// <summary>Returns the logs of instances that have no folder left in the folder of their component.</summary>
    public static IEnumerable<string> Stale(string parent) =>
        RecordFile
            .Stale(parent, Kind)
            .Where(file => Directory.GetDirectories(parent, $"{Path.GetFileName(file)[1..^(Kind.Length + 1)]}.*") is []);
}
