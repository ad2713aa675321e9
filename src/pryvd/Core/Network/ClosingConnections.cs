using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

namespace Pryvd.Network;

/// <summary>Describes for a plan which connections between containers a change forbids, and which key keeps each.</summary>
internal static class ClosingConnections
{
    /// <param name="grant">The caller's credential, if it has one. The notes name no project that it may not see.</param>
    /// <param name="calls">The present connections on all nodes, or null if they are unknown. Every project may then be a client.</param>
    public static IEnumerable<string> FindWarnings(
        ClusterState before,
        ClusterState after,
        IReadOnlyList<ComponentSpec> changed,
        Grant? grant = null,
        IReadOnlyCollection<ServiceCall>? calls = null
    )
    {
        if (after.Cluster?.Network is null || !NetworkMembers.AnyIsolated(after))
        {
            return [];
        }

        var spaces = changed.Select(spec => NamespaceName.OfComponent(spec.Name)).ToHashSet(StringComparer.Ordinal);
        var services = ServicesIn(before, spaces)
            .Join(ServicesIn(after, spaces), LabelOf, LabelOf, (old, now) => (Old: old, Now: now))
            .ToList();
        var own = services.FindAll(service => changed.Any(spec => spec.Name == service.Now.Project));
        var cut = (
            from server in services
            from client in own.Exists(item => item.Now.Project == server.Now.Project) ? services : own
            where client.Old.Reaches(server.Old) && !client.Now.Reaches(server.Now)
            select (Client: client.Now, Server: server.Now)
        ).ToLookup(pair => pair.Client.Project == pair.Server.Project);
        bool IsVisible(NetworkMember service) => grant?.CoversComponent(after.Running, service.Project) != false;
        var byVisibility = cut[false]
            .Where(pair => !pair.Client.IsInternal)
            .ToLookup(pair => IsVisible(pair.Client) && IsVisible(pair.Server));
        var unnamed = byVisibility[false]
            .Select(pair => IsVisible(pair.Server) ? pair.Server : pair.Client)
            .DistinctBy(LabelOf)
            .ToList();
        var confined = services
            .Where(service => service.Now.IsInternal && !service.Old.IsInternal && IsVisible(service.Now))
            .Select(item => item.Now)
            .ToList();
        var byUse = byVisibility[true].ToLookup(pair => calls?.Any(call => IsBetween(before, call, pair)) != false);
        return FromOtherProjects(byUse[true], areConnected: calls is not null)
            .Concat(byUse[false].Any() ? [FromIdleProjects(byUse[false])] : [])
            .Concat(unnamed.Count > 0 ? [WithUnnamedProjects(unnamed)] : [])
            .Concat(WithinProjects(cut[true]))
            .Concat(confined.Count > 0 ? [ToOutside(confined)] : []);
    }

    private static IEnumerable<NetworkMember> ServicesIn(ClusterState state, HashSet<string> spaces)
    {
        var members = new NetworkMembers(state);
        return state
            .Running.Components.Values.Where(component => spaces.Contains(NamespaceName.OfComponent(component.Name)))
            .SelectMany(component => members.ClientsIn(component.Spec))
            .DistinctBy(LabelOf);
    }

    private static string LabelOf(NetworkMember service) => $"{NamespaceName.Local(service.Project)}/{service.Process.Name}";

    private static string ListOf(IEnumerable<NetworkMember> services) => string.Join(", ", services.Select(LabelOf));

    private static bool IsBetween(ClusterState state, ServiceCall call, (NetworkMember Client, NetworkMember Server) pair)
    {
        string? ProjectOf(string component) => state.Running.Components.GetValueOrDefault(component)?.Spec.ProjectName;

        return ProjectOf(call.Client) == pair.Client.Project
            && ProjectOf(call.Server) == pair.Server.Project
            && (call.Service.Length == 0 || call.Service == pair.Server.Process.Name);
    }

    private static string FromIdleProjects(IEnumerable<(NetworkMember Client, NetworkMember Server)> cut) =>
        $"The unpublished ports of {ListOf(cut.Select(pair => pair.Server).DistinctBy(LabelOf))} close to projects that "
        + "are not connected now. One that connects only at times, such as a nightly job, needs a shared network or 'allow_from'.";

    private static IEnumerable<string> FromOtherProjects(
        IEnumerable<(NetworkMember Client, NetworkMember Server)> cut,
        bool areConnected
    ) =>
        from pair in cut
        group NamespaceName.Local(pair.Client.Project) by LabelOf(pair.Server) into server
        group server by string.Join(", ", server.Distinct()) into same
        let entries = string.Join(", ", same.First().Distinct().Select(project => SpecRules.ProjectPrefix + project))
        let servers = string.Join(", ", same.Select(item => item.Key))
        select (areConnected ? $"Connected to {servers} now: {same.Key}. " : "")
            + $"Connections from {same.Key} to the unpublished ports of {servers} will "
            + $"close. A shared network keeps them, and so does 'x-pryvd: {{ allow_from: [{entries}] }}' in the service that accepts them.";

    private static string WithUnnamedProjects(List<NetworkMember> services) =>
        $"Connections between other projects and {ListOf(services)} will close. A shared network or 'allow_from' keeps them.";

    private static IEnumerable<string> WithinProjects(IEnumerable<(NetworkMember Client, NetworkMember Server)> cut) =>
        from pair in cut
        where string.CompareOrdinal(pair.Client.Process.Name, pair.Server.Process.Name) < 0
        group pair.Server by LabelOf(pair.Client) into client
        select $"Connections between {client.Key} and {ListOf(client)} will close. A common entry under 'networks' keeps them.";

    private static string ToOutside(List<NetworkMember> services) =>
        $"Connections from {ListOf(services)} to the nodes, to other projects and to the outside will close. An entry under "
        + "'networks' that is not 'internal' keeps them.";
}
