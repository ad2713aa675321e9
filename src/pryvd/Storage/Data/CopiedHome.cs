using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>
/// Manages the temporary folder into which an instance's data is copied when the instance moves to this node. Only root can enter
/// its parent folder. This protects the copy, because each file gets its final owner while root is still writing other files.
/// </summary>
internal static class CopiedHome
{
    /// <summary>
    /// Number of folder levels from an instance's data folder down to one program's folder, counting both: DATA/FOLDER/PROGRAM.
    /// </summary>
    private const int LevelsOfPart = 3;

    /// <summary>Creates the private parent folder for the copied data.</summary>
    /// <returns>The path for the copied data, which may not exist yet.</returns>
    /// <exception cref="IOException">The folder could not be created.</exception>
    public static string CreateStaging(AgentPaths paths, InstanceId instance, long job)
    {
        var copy = paths.Copied(instance, job);
        var privateParent = Path.GetDirectoryName(copy)!;
        foreach (var folder in new[] { paths.Homes, Path.GetDirectoryName(privateParent)!, privateParent })
        {
            DurableFile.CreateFolder(folder);
        }

        // The link lets an operator watch the progress of the transfer from the "homes" folder.
        if (FileStat.FromPath(paths.CopyLink(instance, job)) is null)
        {
            File.CreateSymbolicLink(
                paths.CopyLink(instance, job),
                Path.GetRelativePath(Path.GetDirectoryName(privateParent)!, copy)
            );
        }

        return copy;
    }

    /// <summary>Returns the path for the manifest of the copied data, and creates its folder.</summary>
    public static string CreateManifestPath(AgentPaths paths, InstanceId instance, long job) =>
        $"{Directory.CreateDirectory(paths.CopyLists(instance, job)).FullName}/manifest";

    /// <summary>
    /// Returns the temporary folder with the data that a job copied to this node for the instance, or null if there is none.
    /// </summary>
    public static string? Find(AgentPaths paths, Assignment assignment) =>
        assignment.HomeJob == 0 || assignment.HomeFrom > 0
            ? null
            : new[]
            {
                paths.Copied(assignment.Instance, assignment.HomeJob),
                paths.Staging(assignment.Instance, assignment.HomeJob),
                new StandbyFolder(paths.Standby(assignment.Instance)).TakenBy(assignment.HomeJob),
            }.FirstOrDefault(Directory.Exists);

    /// <summary>
    /// Returns the backup snapshots of the data folder that contains the path. In a snapshot, files that have long been unchanged
    /// are hard links to the originals.
    /// </summary>
    public static IEnumerable<string> BackupSnapshotsOf(string folder)
    {
        for (
            var (at, level) = (folder, 0);
            level < LevelsOfPart && Path.GetDirectoryName(at) is { } parent;
            (at, level) = (parent, level + 1)
        )
        {
            foreach (var copy in Directory.GetDirectories(parent, $"{Path.GetFileName(at)}{AgentPaths.StagingSuffix}*"))
            {
                yield return copy;
            }
        }
    }

    /// <summary>Deletes the staging folder of a move, including any partially copied data.</summary>
    public static void Delete(AgentPaths paths, InstanceId instance, long job)
    {
        CopyStore.Delete(paths.CopyLink(instance, job));
        CopyStore.Delete(Path.GetDirectoryName(paths.Copied(instance, job))!);
    }
}
