using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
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

    /// <summary>The agent itself has the containers removed that are no longer assigned to this node.</summary>
    private bool IsOutdated(DriverInstance run) =>
        store.Read().State.Running.Assignments.Find(run.Instance.Parent) is { } instance
        && instance.Generation >= run.Generation
        && PartAssignments.For(instance).FirstOrDefault(part => part.Instance == run.Instance) is { } assignment
        && (
            !assignment.Covers(run.Generation)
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
