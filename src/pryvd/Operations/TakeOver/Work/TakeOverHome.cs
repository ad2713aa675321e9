using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// The home of an instance that the cluster does not run yet. Its marker makes the planner place the instance on this node, and
/// blocks it from starting while data is missing.
/// </summary>
/// <param name="clusterId">The cluster that the node belongs to.</param>
internal sealed class TakeOverHome(AgentPaths paths, string clusterId, InstanceId instance)
{
    /// <summary>
    /// The reason why the instance cannot start. It is shown to the operator, and the CLI searches for it while it waits.
    /// </summary>
    public const string Filling = "'pryvd component take-over' copies it, or has given it up";

    public string Folder => paths.Home(instance);

    /// <summary>Whether the home exists and is closed, so that nothing may start in it.</summary>
    /// <exception cref="IOException">The marker cannot be read.</exception>
    public bool IsClosed => HomeMarker.Read(Folder) is { FilledBy: not null };

    /// <exception cref="IOException">The home already contains data.</exception>
    public void RequireFree()
    {
        if (Directory.Exists(Folder))
        {
            throw new IOException(
                $"There is data of an earlier {instance} in {Folder}. Move that folder away if you no longer need it."
            );
        }
    }

    /// <summary>Creates the home in the closed state.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Create(DateTimeOffset now)
    {
        DurableFile.CreateFolder(paths.Homes);
        DurableFile.CreateFolder(Path.GetDirectoryName(Folder)!);
        DurableFile.CreateFolder(Folder);
        new HomeMarker(clusterId, instance.ToString(), HomeMarker.NoAssignmentYet, now) { FilledBy = Filling }.Write(Folder);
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
            (marker with { FilledBy = Filling }).Write(Folder);
        }
    }

    /// <summary>Moves the home out of the way for the next attempt, preserving anything that the instance wrote there.</summary>
    /// <returns>The new path, or null if there was no home.</returns>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public string? SetAside() => CopyStore.PutAside(Folder);

    /// <summary>Deletes the copy, provided that the home is closed.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Delete()
    {
        if (IsClosed)
        {
            CopyStore.Delete(Folder);
        }
    }
}
