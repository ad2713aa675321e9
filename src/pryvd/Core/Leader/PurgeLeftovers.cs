using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Namespaces;
using Pryvd.Operations;

namespace Pryvd.Leader;

/// <summary>Finds the rows in memory that still name a purged project or namespace, whichever release has purged it.</summary>
internal static class PurgeLeftovers
{
    /// <summary>A job that ends after the purge stays this long, so that its client can read the result.</summary>
    private const long JobGraceMs = 60_000;

    /// <summary>Each variable takes its whole history along.</summary>
    private const int MaxVars = 64;

    /// <summary>Returns the next rows to remove, or null if there are none.</summary>
    public static ForgetPurged? Find(ClusterState state, long nowMs)
    {
        var spaces = state.Running.Versions.All.Select(version => NamespaceName.OfComponent(version.Component)).ToHashSet();
        spaces.UnionWith([NamespaceName.Default, .. state.Settings.Namespaces.Keys]);

        bool IsGoneNamespace(string? name) => name is not null && NamespaceName.IsValid(name) && !spaces.Contains(name);

        bool IsGoneVar(VarName name) =>
            name.Scope.Kind switch
            {
                VarScopeKind.Cluster => NamespaceSetting.IsKey(name.Key)
                    && IsGoneNamespace(name.Key[NamespaceSetting.Prefix.Length..]),
                VarScopeKind.Component when IsGone(state, name.Scope.Name) => true,
                _ => IsGoneNamespace(NamespaceName.OfScope(name.Scope)),
            };

        var command = new ForgetPurged
        {
            Jobs = { state.Jobs.Values.Where(job => IsLeftOver(state, job, nowMs)).Select(job => job.Id) },
            Vars = { state.Vars.AllDeleted().Where(item => IsGoneVar(item.Name)).Take(MaxVars).Select(item => $"{item.Name}") },

            Backups =
            {
                state
                    .Backups.Keys.Where(key => ComponentsOfBackupRow(key).Any(name => IsGone(state, name)))
                    .Take(Limits.WritesInCommand),
            },
            Incidents = { state.Incidents.Values.Where(incident => IsLeftOver(state, incident)).Select(incident => incident.Id) },
        };
        return command.CalculateSize() > 0 ? command : null;
    }

    /// <summary>A component whose data was only set aside keeps its records, as does one whose variables a clone reads.</summary>
    private static bool IsGone(ClusterState state, string? component) =>
        component is not null
        && state.Running.IsPurged(component)
        && state.Running.SparedFrom(component) == 0
        && !state.Running.Versions.All.Any(version => version.Spec.Cloned?.Of == component);

    /// <summary>A job that also worked on something else, such as the backup of all projects, remains in the history of that.</summary>
    private static bool IsLeftOver(ClusterState state, Job job, long nowMs)
    {
        if (job.IsOpen)
        {
            return false;
        }

        var components = JobComponents
            .All(job)
            .Concat(job.Get(Job.CloneOf) is { Length: > 0 } original ? [original] : [])
            .ToList();
        return components.Count > 0 && components.TrueForAll(IsPurgedSince);

        bool IsPurgedSince(string? name) =>
            name is not null
            && state.Running.SparedFrom(name) == 0
            && (job.Changed.Value < state.Running.EmptyFrom(name) || (IsGone(state, name) && nowMs - job.ChangedMs > JobGraceMs));
    }

    private static bool IsLeftOver(ClusterState state, Incident incident) =>
        !incident.IsOpen
        && Notice.SubjectOf(incident.Key).Split('/')
            is ["component" or "instance" or "user" or "ports" or "routes" or "restore-test", var name, ..]
        && IsGone(state, name);

    private static string[] ComponentsOfBackupRow(string key) =>
        key.Split('/') switch
        {
            [var component, _] when InstanceId.TryParse(key, out _) => [component],
            ["copied", var origin, var target] => [origin, target],
            ["data-of", .. var subject] => ComponentsOfBackupRow(string.Join('/', subject)),
            [_, var component, ..] => [component],
            _ => [],
        };
}
