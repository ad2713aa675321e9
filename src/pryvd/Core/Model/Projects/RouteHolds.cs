using System.Collections.Immutable;
using Pryvd.Model.Components;

namespace Pryvd.Model.Projects;

/// <summary>
/// Takes the targets of a project out of one node's proxies while a database member of it stops, starts or changes its primary.
/// Requests then wait in the proxy instead of failing in the application.
/// </summary>
internal sealed class RouteHolds
{
    public static readonly RouteHolds None = new([], nowMs: 0);

    /// <summary>After this time, a database that has not served in between no longer blocks the rest of its project.</summary>
    private const int TimeoutMs = 60_000;

    /// <summary>For each database member that does not serve, when it was first seen so.</summary>
    private readonly ImmutableList<Outage> _outages;
    private readonly HashSet<string> _projects;

    private RouteHolds(ImmutableList<Outage> outages, long nowMs)
    {
        _outages = outages;
        _projects =
        [
            .. outages.Where(outage => outage.IsPassing && nowMs < outage.SinceMs + TimeoutMs).Select(outage => outage.Project),
        ];
    }

    public bool IsActive => _projects.Count > 0;

    /// <summary>Whether this is a database member whose project has routes, and which therefore drains before it stops.</summary>
    public static bool AppliesTo(Assignment database, AssignmentTable all) =>
        database.Spec.Kind == MemberKind.Database
        && database.Role != InstanceRole.Follower
        && all.ForComponent(database.Spec.ProjectName).Any(main => main.Wanted && main.Spec.Routes.Count > 0);

    /// <param name="nowMs">A monotonic time of this node.</param>
    public RouteHolds Update(ComponentTables running, long nowMs)
    {
        var outages =
            from database in running.Assignments.All
            where AppliesTo(database, running.Assignments) && !running.IsServing(database)
            let member = database.Instance.Component
            let sinceMs = _outages.Find(outage => outage.Member == member)?.SinceMs ?? nowMs
            select new Outage(database.Spec.ProjectName, member, sinceMs, IsPassing(running, database));
        return new RouteHolds([.. outages], nowMs);
    }

    public Route Apply(ComponentTables running, Route route)
    {
        if (!IsActive)
        {
            return route;
        }

        return route with
        {
            Targets = [.. route.Targets.Where(IsServed)],
            Paths = [.. route.Paths.Select(path => path with { Targets = [.. path.Targets.Where(IsServed)] })],
        };

        bool IsServed(RouteTarget target)
        {
            var spec = running.Assignments.Find(target.Instance)!.Spec;
            return spec.Kind == MemberKind.Database || !_projects.Contains(spec.ProjectName);
        }
    }

    /// <summary>A database that fails its checks may still answer, and one that an operator has stopped does not come back.</summary>
    private static bool IsPassing(ComponentTables running, Assignment database)
    {
        if (!database.Wanted)
        {
            var service = database.Spec.Parts[0].Name;
            return !running.Assignments.ForComponent(database.Spec.ProjectName).Any(main => main.StoppedParts.Contains(service));
        }

        var state = running.StatusOf(database)?.State ?? InstanceState.Pending;
        return state is InstanceState.Pending or InstanceState.Preparing or InstanceState.Starting or InstanceState.Stopped;
    }

    private sealed record Outage(string Project, string Member, long SinceMs, bool IsPassing);
}
