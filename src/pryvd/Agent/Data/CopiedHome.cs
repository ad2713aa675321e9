using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>
/// The copy of a home that a move creates. Each file is owned by its user as soon as it arrives, while root is still writing next
/// to it. The copy therefore stays below a folder that only root can enter until it becomes the home.
/// </summary>
internal static class CopiedHome
{
    /// <summary>Number of levels from a part's folder up to the home: HOME/FOLDER/PART.</summary>
    private const int LevelsOfPart = 3;

    /// <summary>Creates the parent folder of the copy.</summary>
    /// <returns>The path of the copy, which may not exist yet.</returns>
    /// <exception cref="IOException">The folder could not be created.</exception>
    public static string CreateStaging(AgentPaths paths, InstanceId instance, long job)
    {
        var (copy, legacyPath) = (paths.Copied(instance, job), paths.Staging(instance, job));
        var privateParent = Path.GetDirectoryName(copy)!;
        foreach (var folder in new[] { paths.Homes, Path.GetDirectoryName(privateParent)!, privateParent })
        {
            DurableFile.CreateFolder(folder);
        }

        // The copy was started by a daemon of version 0.2.
        if (Directory.Exists(legacyPath) && !Directory.Exists(copy))
        {
            CopyStore.Rename(legacyPath, copy);
        }

        // The link lets an operator watch the copy's progress from the homes folder.
        if (FileStat.FromPath(paths.CopyLink(instance, job)) is null)
        {
            File.CreateSymbolicLink(
                paths.CopyLink(instance, job),
                Path.GetRelativePath(Path.GetDirectoryName(privateParent)!, copy)
            );
        }

        return copy;
    }

    /// <summary>Returns the copy that becomes the home under this assignment, or null.</summary>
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
    /// Returns the snapshots that backups have made of the home that is or contains the folder. Files that have not changed for a
    /// long time are hard links to the originals there.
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

    /// <summary>Deletes the remains of a copy, or its empty parent folder after the copy has become the home.</summary>
    public static void Delete(AgentPaths paths, InstanceId instance, long job)
    {
        CopyStore.Delete(paths.CopyLink(instance, job));
        CopyStore.Delete(Path.GetDirectoryName(paths.Copied(instance, job))!);
    }
}
