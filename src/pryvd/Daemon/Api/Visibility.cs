using Grpc.Core;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Users;
using Pryvd.Operations;

namespace Pryvd.Api;

/// <summary>
/// Decides which items of a list a caller sees. An item that cannot be attributed to a namespace belongs to the cluster.
/// </summary>
/// <param name="selected">The namespace to which the caller narrows lists, or empty.</param>
internal sealed class Visibility(Grant? grant, string selected, ClusterState state)
{
    public static readonly Visibility Everything = new(null, "", ClusterState.Empty);

    private Dictionary<string, long>? _lastPurges;

    public bool Cluster => grant is not { IsClusterWide: false };

    public bool IsEverything => Cluster && selected.Length == 0;

    /// <summary>Whether the caller sees the output of programs, which may contain personal data.</summary>
    public bool Output => grant is not { Role: AccessRole.View };

    /// <summary>For services that must filter a list before they cut it into pages.</summary>
    public static Visibility For(ServerCallContext context) => (context as CheckedCall)?.Permit.Visibility ?? Everything;

    /// <summary>Ignores the selected namespace.</summary>
    public bool Covers(string name) => grant?.Covers(name) != false;

    /// <summary>Whether the caller has a project or any other right in the namespace. Ignores the selected namespace.</summary>
    public bool Reaches(string name) => grant?.Reaches(name) != false;

    /// <summary>Ignores the selected namespace.</summary>
    public bool CoversComponent(string name) => grant?.CoversComponent(state.Running, name) != false;

    /// <param name="name">A component, an instance or a part.</param>
    public bool Component(string? name) =>
        string.IsNullOrEmpty(name) ? Cluster : IsSelected(NamespaceName.OfComponent(name)) && CoversComponent(name);

    public bool Scope(VarScope scope) =>
        scope.Kind == VarScopeKind.Component ? Component(scope.Name) : Namespace(NamespaceName.OfScope(scope));

    public bool Scope(string text) => VarScope.TryParse(text, out var scope) ? Scope(scope) : Cluster;

    public bool Job(long id) =>
        state.Jobs.TryGetValue(id, out var job)
            ? All(JobComponents.Owners(job)) && (Cluster || !IsOfPreviousOwner(state, job))
            : Cluster;

    /// <summary>Whether the job ended before one of its components was purged. Another team may have the name now.</summary>
    public static bool IsOfPreviousOwner(ClusterState state, Job job) =>
        !job.IsOpen
        && JobComponents
            .All(job)
            .Any(name =>
                name is not null && NamespaceName.IsQualified(name) && job.Changed.Value < state.Running.EmptyFrom(name)
            );

    public bool Host(string host) =>
        IsEverything || All([.. state.Running.Components.Values.Where(item => Serves(item, host)).Select(item => item.Name)]);

    public bool Backup(string subject, string cluster) =>
        Component(JobComponents.OfBackup(subject)) && (Cluster || cluster == BackupLocations.NameOf(state.Cluster!));

    /// <param name="subject">The subject of an event, an alert or a metric.</param>
    public bool Subject(string subject) =>
        subject.Split('/') switch
        {
            ["job", var number] => long.TryParse(number, out var id) ? Job(id) : Cluster,
            ["host", var host] => Host(host),
            _ when NamespaceName.ComponentOfSubject(subject) is { } component => Component(component),
            _ => Namespace(NamespaceName.OfSubject(subject)),
        };

    /// <summary>The events from before a purge contain the specs and variables of the name's previous owner.</summary>
    public bool Event(string subject, long index) => Subject(subject) && (Cluster || index >= LastPurgeOf(subject));

    public bool Event(Event item) =>
        Event(item.Subject, item.Position.Index.Value) && (Cluster || item.Kind != PurgedUsers.EventKind);

    /// <summary>Returns null for an alert of others. An alert that also concerns others is reduced to the caller's part.</summary>
    public Notice? Alert(Notice notice)
    {
        List<string> affected = [.. notice.Components.Union(notice.Instances.Select(instance => instance.Component))];
        if (Subject(notice.Subject) && (Cluster || affected.TrueForAll(Component)))
        {
            return notice;
        }

        var own = affected.FindAll(Component);
        if (own.Count == 0)
        {
            return null;
        }

        return notice with
        {
            Subject = $"component/{own[0]}",
            Text = $"A problem of the cluster ({notice.Code.Name}) affects {string.Join(", ", own)}.",
            Components = own,
            Instances = [.. notice.Instances.Where(instance => Component(instance.Component))],
            Effect = "",
            Command = Suggestion.Show.For(own[0]),
        };
    }

    private bool Namespace(string? name) => name is null ? Cluster : Covers(name) && IsSelected(name);

    private bool IsSelected(string space) => selected.Length == 0 || selected == space;

    private long LastPurgeOf(string subject)
    {
        if (
            NamespaceName.OfSubject(subject) is { } space and not NamespaceName.Default
            && subject.StartsWith("var/", StringComparison.Ordinal)
        )
        {
            _lastPurges ??= state
                .Running.Components.Keys.Concat(state.Running.Deleted.Keys)
                .GroupBy(NamespaceName.OfComponent)
                .ToDictionary(names => names.Key, names => names.Max(state.Running.EmptyFrom));
            return _lastPurges.GetValueOrDefault(space);
        }

        return JobComponents.OfSubject(subject) is { } component && NamespaceName.IsQualified(component)
            ? state.Running.EmptyFrom(component)
            : 0;
    }

    private bool Serves(Component component, string host) =>
        component
            .Spec.Routes.Where(route => !route.IsPrivate)
            .SelectMany(route =>
                RouteTable.NamesOf(state, component, route).Append(route.Host).Append(HostPattern.ToWildcard(route.Host))
            )
            .Contains(host, StringComparer.OrdinalIgnoreCase);

    private bool All(IReadOnlyList<string?> components) => components.Count == 0 ? Cluster : components.All(Component);
}
