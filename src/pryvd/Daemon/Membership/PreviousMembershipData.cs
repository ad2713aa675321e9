using System.Globalization;
using Pryvd.Hosting;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// The Raft log and state that remain from this node's previous membership in a cluster. They are moved to a separate folder, and
/// deleted only on request.
/// </summary>
internal static class PreviousMembershipData
{
    /// <summary>Moves the existing files into a new folder. Returns its path, or null if there was nothing to move.</summary>
    public static string? MoveAside(DataFolder folder, string reason, DateTimeOffset now)
    {
        if (!Directory.Exists(folder.Path))
        {
            return null;
        }

        var found = Find(folder).ToList();
        if (found.Count == 0)
        {
            return null;
        }

        var target = Path.Combine(
            folder.Path,
            string.Create(CultureInfo.InvariantCulture, $"{reason}-{now.UtcDateTime:yyyyMMdd-HHmmss-fff}")
        );
        DurableFile.CreateFolder(target);
        foreach (var item in found)
        {
            Move(item, Path.Combine(target, Path.GetFileName(item)));
        }

        return target;
    }

    private static void Move(string item, string target)
    {
        try
        {
            Directory.Move(item, target);
        }
        catch (DirectoryNotFoundException) when (!Path.Exists(item))
        {
            // The file has disappeared. SQLite deletes its auxiliary files when the last reader closes the database.
        }
    }

    private static IEnumerable<string> Find(DataFolder folder)
    {
        var files = Directory
            .GetFiles(folder.Path, "state-*")
            .Append(Path.Combine(folder.Path, "CURRENT"))
            .Concat(Directory.GetFiles(folder.Path, $"{Path.GetFileName(folder.LocalPath)}*"))
            .Append(folder.ObserverPath)
            .Append(folder.RemovedPath)
            .Append($"{folder.RemovedPath}-hours")
            .Where(File.Exists);

        // The marker moves last, so that a crash cannot leave a superseded log without it.
        return files.Concat(new[] { folder.LogPath, folder.SupersededPath }.Where(Path.Exists));
    }
}
