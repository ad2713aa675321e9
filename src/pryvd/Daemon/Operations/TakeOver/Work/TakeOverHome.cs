using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// The data folder into which a compose project's data is copied when the project is migrated to pryvd. A metadata file in the
/// folder makes the planner place the new instance on this node. It also keeps the instance from starting until the data is
/// complete.
/// </summary>
/// <param name="clusterId">The cluster that the node belongs to.</param>
internal sealed class TakeOverHome(AgentPaths paths, string clusterId, InstanceId instance)
{
    public string Folder => paths.Home(instance);

    /// <summary>Whether the data folder exists and is marked as incomplete, which keeps the instance from starting.</summary>
    /// <exception cref="IOException">The data folder's metadata file cannot be read.</exception>
    public bool IsClosed => HomeMarker.Read(Folder) is { FilledBy: not null };

    /// <exception cref="IOException">The instance's data folder already contains data.</exception>
    public void RequireFree()
    {
        if (Directory.Exists(Folder))
        {
            throw new IOException(
                $"An earlier project named {instance} left data in {Folder}. Move that folder away if you no longer need it."
            );
        }
    }

    /// <summary>Creates the data folder with a marker file that blocks the instance from starting.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Create(DateTimeOffset now)
    {
        DurableFile.CreateFolder(paths.Homes);
        DurableFile.CreateFolder(Path.GetDirectoryName(Folder)!);
        DurableFile.CreateFolder(Folder);
        new HomeMarker(clusterId, instance.ToString(), HomeMarker.NoAssignmentYet, now)
        {
            FilledBy = StatusReasons.AwaitingTakeOver,
        }.Write(Folder);
    }

    /// <summary>Allows the instance to start, once all data has arrived.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Open() => (HomeMarker.Read(Folder)! with { FilledBy = null }).Write(Folder);

    /// <summary>Prevents the instance from starting.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Close()
    {
        if (Directory.Exists(Folder) && HomeMarker.Read(Folder) is { } marker)
        {
            (marker with { FilledBy = StatusReasons.AwaitingTakeOver }).Write(Folder);
        }
    }

    /// <summary>
    /// Renames the instance's data folder so that the migration of the compose project can be retried. Any data that the instance
    /// wrote is preserved.
    /// </summary>
    /// <returns>The new path, or null if the folder did not exist.</returns>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public string? SetAside() => CopyStore.PutAside(Folder);

    /// <summary>Deletes the data folder, but only if it is still marked as incomplete.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Delete()
    {
        if (IsClosed)
        {
            CopyStore.Delete(Folder);
        }
    }
}
