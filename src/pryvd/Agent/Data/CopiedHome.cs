using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>
/// The copy that a move makes of a home. Each file belongs to its user as soon as it is there, while root goes on writing beside it. So the copy lies
/// below a folder that only root can enter, until it is the home.
/// </summary>
internal static class CopiedHome
{
    /// <summary>From the folder of a part up to the home: HOME/FOLDER/PART.</summary>
    private const int LevelsOfPart = 3;

    /// <summary>Makes the folder above the copy.</summary>
    /// <returns>Where the copy is, or will be.</returns>
    /// <exception cref="IOException">The disk refused.</exception>
    public static string Begin(AgentPaths paths, InstanceId instance, long job)
    {
        var (copy, open) = (paths.Copied(instance, job), paths.Arriving(instance, job));
        var closed = Path.GetDirectoryName(copy)!;
        foreach (var folder in new[] { paths.Homes, Path.GetDirectoryName(closed)!, closed })
        {
            DurableFile.CreateFolder(folder);
        }

        // A daemon of version 0.2 began the copy.
        if (Directory.Exists(open) && !Directory.Exists(copy))
        {
            CopyStore.Rename(open, copy);
        }

        // Whoever looks beside the homes sees how far the copy is.
        if (FileFacts.OfPath(paths.CopyLink(instance, job)) is null)
        {
            File.CreateSymbolicLink(paths.CopyLink(instance, job), Path.GetRelativePath(Path.GetDirectoryName(closed)!, copy));
        }

        return copy;
    }

    /// <summary>The copy that an order makes the home; null when there is none.</summary>
    public static string? Of(AgentPaths paths, Assignment order) => order.HomeJob == 0 || order.HomeFrom > 0 ? null
        : new[] { paths.Copied(order.Instance, order.HomeJob), paths.Arriving(order.Instance, order.HomeJob), new StandbyFolder(paths.Standby(order.Instance)).TakenBy(order.HomeJob) }.FirstOrDefault(Directory.Exists);

    /// <summary>Copies that backups make of a home, for the home or a folder of a part in it. Files that have rested for long are the same ones there, under a further name.</summary>
    public static IEnumerable<string> Beside(string folder)
    {
        for (var (at, level) = (folder, 0); level < LevelsOfPart && Path.GetDirectoryName(at) is { } above; (at, level) = (above, level + 1))
        {
            foreach (var copy in Directory.GetDirectories(above, $"{Path.GetFileName(at)}{AgentPaths.ArrivingMark}*"))
            {
                yield return copy;
            }
        }
    }

    /// <summary>What is left of a copy, or of the folder above it once that is the home.</summary>
    public static void Delete(AgentPaths paths, InstanceId instance, long job)
    {
        CopyStore.Delete(paths.CopyLink(instance, job));
        CopyStore.Delete(Path.GetDirectoryName(paths.Copied(instance, job))!);
    }
}
