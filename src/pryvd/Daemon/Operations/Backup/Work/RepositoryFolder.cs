using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>Keeps the backup repository out of the folders that a restore, a failover or a purge replaces.</summary>
internal static class RepositoryFolder
{
    private const string LocalScheme = "local:";

    /// <summary>Returns why the cluster's repository is in danger, or null if it is not in the given folder.</summary>
    /// <param name="self">The name of this node.</param>
    public static string? FindError(ClusterState state, string self, string data) =>
        FindError(BackupSettings.From(state.Vars).To, self, data);

    /// <inheritdoc cref="FindError(ClusterState, string, string)"/>
    public static string? FindError(string location, string self, string data)
    {
        var folder = location.StartsWith(LocalScheme, StringComparison.Ordinal)
            ? location[LocalScheme.Length..]
            : BackupLocations.FolderOn(location, self) ?? location;
        if (!folder.StartsWith('/') || !Contains(data, folder))
        {
            return null;
        }

        return $"the backup repository {MountTable.RealPath(folder)} lies in the data of a project, so restoring or deleting that "
            + "project would delete backups. Keep the repository in a folder outside, and name it with 'pryvd backup setup FOLDER'";
    }

    private static bool Contains(string data, string folder)
    {
        try
        {
            return $"{MountTable.RealPath(folder)}/".StartsWith($"{MountTable.RealPath(data)}/", StringComparison.Ordinal);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // Restic cannot open such a path either, and says why.
            return false;
        }
    }
}
