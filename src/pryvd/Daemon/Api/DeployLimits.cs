using System.Text.RegularExpressions;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Pryvd.Specs;

namespace Pryvd.Api;

/// <summary>Finds the components through which a credential would get more rights than its role gives.</summary>
internal static partial class DeployLimits
{
    private const int MaxListed = 5;

    /// <summary>Refuses specs that the credential may not apply, and those that replace a component that it may not change.</summary>
    public static void Require(Grant? grant, ClusterState state, IEnumerable<ComponentSpec> specs)
    {
        if (grant is not { IsRestricted: true })
        {
            return;
        }

        foreach (var spec in specs)
        {
            if (grant.Role < AccessRole.Deploy || !grant.CoversComponent(state.Running, spec.Name))
            {
                throw Permit.Denied(grant, $"it cannot deploy {spec.Name}");
            }

            var obstacle = FindObstacle(grant, state, spec, DeployedSpecs(state, spec.Name))
                ?? FindObstacle(grant, state, spec.Name)
                ?? ProjectClaims.FindForeign(grant, state, spec);
            if (obstacle is not null)
            {
                throw Permit.Denied(grant, obstacle);
            }
        }
    }

    /// <summary>Refuses a deploy or a rollback that would take the requests of another project.</summary>
    public static void RequireOwnRoutes(ClusterState state, IReadOnlyList<ComponentSpec> specs)
    {
        if (Alerts.SharedHosts.FindConflict(state.Running, specs) is { } conflict)
        {
            throw Errors.Conflict(conflict);
        }
    }

    /// <summary>Returns why only an administrator of the cluster may change or enter a component, or null.</summary>
    public static string? FindObstacle(Grant grant, ClusterState state, string name)
    {
        if (FrontDoorFile.Components.Contains(name))
        {
            return $"the name {name} is reserved for 'pryvd https enable'";
        }

        // A clone has the data and secrets of its original, and a deleted component leaves them to its successor.
        var running = state.Running;
        var owner = Project.NameOf(running, name);
        string[] names = [name, owner, Project.NameOf(running, Clones.OriginalOf(state, owner))];
        return names
            .Union(Project.Find(running, owner)?.Members.Select(member => member.Name) ?? [])
            .SelectMany(one =>
                running
                    .Assignments.ForComponent(one)
                    .DistinctBy(instance => instance.SpecVersion)
                    .Select(instance => instance.Spec)
                    .Append(
                        running.Components.GetValueOrDefault(one)?.Spec
                            ?? running.Versions.ForComponent(one).LastOrDefault()?.Spec
                    )
            )
            .OfType<ComponentSpec>()
            .Select(spec => FindObstacle(grant, state, spec, [spec]))
            .FirstOrDefault(obstacle => obstacle is not null);
    }

    /// <summary>Instances count too, so that an update that has dropped a privilege can be undone until it is complete.</summary>
    private static IEnumerable<ComponentSpec> DeployedSpecs(ClusterState state, string name) =>
        state.Running.Components.GetValueOrDefault(name) is { Deleting: false } component
            ? state.Running.Assignments.ForComponent(name).Select(instance => instance.Spec).Append(component.Spec)
            : [];

    /// <param name="deployed">The specs whose privileges an administrator has allowed.</param>
    private static string? FindObstacle(Grant grant, ClusterState state, ComponentSpec spec, IEnumerable<ComponentSpec> deployed)
    {
        var examined = AllowedPrivileges.ApplyTo(state, grant) ? AllowedPrivileges.Without(spec, deployed) : spec;
        var errors = Confinement
            .Check(Confinement.WithoutTimeZones(examined))
            .Select(error => $"{error.Path}: {error.Message}")
            .ToList();
        if (!NamespaceName.IsQualified(spec.Name))
        {
            errors.AddRange(FindSharedSecrets(state, spec.WithAllParts()));
        }

        return errors.Count == 0
            ? null
            : $"{spec.Name} needs the role admin for the cluster. {string.Join(". ", errors.Take(MaxListed))}";
    }

    /// <summary>In the default namespace, a component can read the cluster's variables, such as the backup key.</summary>
    private static IEnumerable<string> FindSharedSecrets(ClusterState state, ComponentSpec spec)
    {
        var keys = ClusterVariables.KeysOf(spec).ToHashSet();
        foreach (var file in spec.Parts.Append<ProcessSpec>(spec).SelectMany(part => part.Files).Where(file => !file.IsText))
        {
            keys.UnionWith(
                SimpleTag().Matches(file.Template).SelectMany(tag => TemplateVariables.Prefixes(tag.Groups["key"].Value))
            );
            if (AnyTag().IsMatch(SimpleTag().Replace(file.Template, "{ ")))
            {
                yield return $"files: the template of {file.Path} could read any variable; use only {{{{ var.KEY }}}}";
            }
        }

        var shared = state
            .Vars.All()
            .Where(item => keys.Contains(item.Name.Key) && NamespaceName.OfScope(item.Name.Scope) is null);
        var secrets = shared.Where(item => item.IsSecret).Select(item => item.Name.Key);
        foreach (var key in keys.Where(key => key.Split('.')[0] is "pryvd" or "https" or "registry_login").Union(secrets))
        {
            yield return $"var.{key}: this is a secret or setting of the cluster; use another key in scope component/{spec.Name}";
        }
    }

    [GeneratedRegex("""\{\{ *(?:var\.(?<key>[\w.]+)|var\["(?<key>[\w.-]+)"\]|""" + PostgresReplicas.ScriptName + @") *\}\}")]
    private static partial Regex SimpleTag();

    [GeneratedRegex(@"\{[{%]")]
    private static partial Regex AnyTag();
}
