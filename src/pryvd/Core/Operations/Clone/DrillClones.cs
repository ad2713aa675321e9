using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// A drill isolates each component, so a project could not reach a database that has instances of its own. Such a project stays
/// stopped, and a clone with all of its restored data runs instead.
/// </summary>
public static class DrillClones
{
    private const string NameSuffix = "-drill";

    /// <summary>Returns the name of the clone that runs a project, or null if the drill starts no clone of it.</summary>
    public static string? NameOf(ClusterState state, ComponentSpec project)
    {
        var isRestored = DataSet
            .Create(project)
            .Instances.All(instance =>
                BackupJob.SourceAssignment(state, instance) is { } assignment
                && !Restoration.AwaitsData(state, assignment)
                && !LostHome.IsHomeNodeRemoved(state, assignment)
            );
        return project.HasDatabases && isRestored && FindObstacle(project) is null
            ? Clones.NameOf(project.Name, NameSuffix)
            : null;
    }

    /// <summary>Returns why a drill can run neither the project nor a clone of it, or null.</summary>
    public static string? FindObstacle(ComponentSpec project) => DrillIsolation.FindObstacle(project.WithAllParts());
}
