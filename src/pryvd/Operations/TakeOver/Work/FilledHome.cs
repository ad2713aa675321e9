using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// The home of an instance that the cluster does not run yet. Its marker brings the instance to this node, and says as long as data is missing that nothing may start there.
/// </summary>
/// <param name="clusterId">That the node belongs to.</param>
internal sealed class FilledHome(AgentPaths paths, string clusterId, InstanceId instance)
{
    /// <summary>Why nothing starts there, for people and for who waits for that.</summary>
    public const string Filling = "'pryvd component take-over' copies it, or has given it up";

    public string Folder => paths.Home(instance);

    /// <summary>Whether the home is here, and nothing may start in it.</summary>
    /// <exception cref="IOException">The marker cannot be read.</exception>
    public bool IsClosed => HomeMarker.Read(Folder) is { FilledBy: not null };

    /// <exception cref="IOException">There is data already.</exception>
    public void RequireFree()
    {
        if (Directory.Exists(Folder))
        {
            throw new IOException($"There is data of an earlier {instance} in {Folder}. Move that folder away if nobody needs it.");
        }
    }

    /// <exception cref="IOException">The disk refused.</exception>
    public void Begin(DateTimeOffset now)
    {
        DurableFile.CreateFolder(paths.Homes);
        DurableFile.CreateFolder(Path.GetDirectoryName(Folder)!);
        DurableFile.CreateFolder(Folder);
        new HomeMarker(clusterId, instance.ToString(), HomeMarker.NoOrderYet, now) { FilledBy = Filling }.Write(Folder);
    }

    /// <summary>All data is there: the instance may start.</summary>
    /// <exception cref="IOException">The disk refused.</exception>
    public void Open() => (HomeMarker.Read(Folder)! with { FilledBy = null }).Write(Folder);

    /// <summary>Nothing starts there from now on.</summary>
    /// <exception cref="IOException">The disk refused.</exception>
    public void Close()
    {
        if (Directory.Exists(Folder) && HomeMarker.Read(Folder) is { } marker)
        {
            (marker with { FilledBy = Filling }).Write(Folder);
        }
    }

    /// <summary>Makes room for the next try, and keeps what an instance may have written that ran there.</summary>
    /// <returns>Where it is then; null when there was nothing.</returns>
    /// <exception cref="IOException">The disk refused.</exception>
    public string? PutAside() => CopyStore.PutAside(Folder);

    /// <summary>Deletes a copy in which nothing has run.</summary>
    /// <exception cref="IOException">The disk refused.</exception>
    public void Delete()
    {
        if (IsClosed)
        {
            CopyStore.Delete(Folder);
        }
    }
}
