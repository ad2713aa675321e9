using Pryvd.Agent.Drivers;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Store;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Ties a kept container to the data of its project. The container's own files may hold caches of replaced data or of erased users.
/// </summary>
internal sealed class KeptContainers(StateStore store, IDriver driver)
{
    /// <summary>Makes the driver reuse only a container that has seen no other data.</summary>
    public StartRequest Stamp(StartRequest request) =>
        request.Container is { Keep.Length: > 0 } container
            ? request with
            {
                Container = container with { Keep = DataStampOf(request.Instance) + container.Keep },
            }
            : request;

    /// <summary>Removes the stopped containers that no start would reuse.</summary>
    public async Task DiscardOutdatedAsync(CancellationToken cancel)
    {
        foreach (var run in await driver.ListAsync(cancel))
        {
            if (run is { End: not null, Kept.Length: > 0 } && IsOutdated(run))
            {
                await driver.DiscardAsync(run, cancel);
            }
        }
    }

    /// <summary>
    /// Whether the run's container waits for the return of a project that has left the node. The agent does not see such a run, so
    /// it has the container removed only when this ends.
    /// </summary>
    public bool IsParked(DriverInstance run, NodeId self)
    {
        var state = store.Read().State;
        return run is { End: not null, Kept.Length: > 0 }
            && state.Running.Assignments.Find(run.Instance.Parent) is { } instance
            && instance.Node != self
            && PartAssignments.For(instance).Any(part => part.Instance == run.Instance)
            && MayStartAgain(state, instance, run)
            && FormerPlacements.IsRecent(state, instance.Instance, self)
            && !IsOutdated(run);
    }

    /// <summary>Lets the driver forget an ended run, and remove its container, unless that is parked.</summary>
    public async Task ForgetAsync(InstanceId instance, long number, NodeId self, CancellationToken cancel)
    {
        var hasLeft = store.Read().State.Running.Assignments.Find(instance.Parent) is { } current && current.Node != self;
        var runs = hasLeft ? await driver.ListAsync(cancel) : [];
        if (!runs.Any(run => run.Instance == instance && run.Run == number && IsParked(run, self)))
        {
            await driver.ForgetAsync(instance, number, cancel);
        }
    }

    /// <summary>Whether a container from another placement of the instance is as good as one from its present placement.</summary>
    private static bool MayStartAgain(ClusterState state, Assignment instance, DriverInstance run) =>
        FormerPlacements.KeepsContainers(state, instance)
        && state.Running.Components.GetValueOrDefault(instance.Instance.Component) is { Deleting: false } component
        && run.Generation >= component.Created;

    /// <summary>The agent itself has the containers removed that are no longer assigned to this node.</summary>
    private bool IsOutdated(DriverInstance run) =>
        store.Read().State.Running.Assignments.Find(run.Instance.Parent) is { } instance
        && instance.Generation >= run.Generation
        && PartAssignments.For(instance).FirstOrDefault(part => part.Instance == run.Instance) is { } assignment
        && (
            !(assignment.Covers(run.Generation) || MayStartAgain(store.Read().State, instance, run))
            || assignment.RunVersion != run.SpecVersion
            || !run.Kept.StartsWith(DataStampOf(run.Instance), StringComparison.Ordinal)
        );

    /// <summary>A database and the copies on other nodes work on the data of the whole project.</summary>
    private string DataStampOf(InstanceId instance)
    {
        var state = store.Read().State;
        var project = Project.NameOf(state.Running, instance.Component);
        var home = project == instance.Component ? instance.Parent : new InstanceId(project, 0);
        var lineage = UserStorage
            .InstancesOf(state, home)
            .SelectMany(id =>
                state.Running.Assignments.ForComponent(id.Component).Where(item => item.Instance.Ordinal == id.Ordinal)
            )
            .Max(item => (long?)item.History.Lineage);
        return $"{lineage} {store.Users.LastRemoval(UserStorage.HomeOf(state, home))} ";
    }
}
