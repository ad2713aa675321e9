using System.Collections.Immutable;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;

namespace Pryvd.Model.Projects;

/// <summary>
/// Gives a part with <c>replicas</c> or <c>archive</c> instances of its own. A file lists all parts together. The stored spec has such a part, with
/// its ports, routes and hooks, under <see cref="ComponentSpec.Separate"/>, and a generated component such as <c>shop.db</c> runs it.
/// The part stays separate when <c>replicas</c> is removed or rolled back, because the generated component has its data.
/// </summary>
public static class SeparateParts
{
    /// <summary>Returns the form in which the cluster stores a spec.</summary>
    public static ComponentSpec Split(ComponentTables running, ComponentSpec spec) =>
        Split(spec, part =>
            part.RunsApart || FindStored(running, spec.Name, MemberNames.Create(spec.Name, part.Name)) is not null
        );

    internal static ComponentSpec Split(ComponentSpec spec, Func<PartSpec, bool> isSeparate)
    {
        var whole = spec.WithAllParts();
        var separate = whole.Parts.Where(isSeparate).Select(part => Select(whole, [part])).ToList();
        if (separate.Count == 0)
        {
            return whole;
        }

        var rest = Select(whole, [.. whole.Parts.Where(part => !isSeparate(part))]);

        // The project keeps the routes and hooks that belong to no part, such as redirects.
        rest = rest with
        {
            Routes = [.. whole.Routes.Except(separate.SelectMany(item => item.Routes))],
            Hooks = whole.Hooks.Except(separate.SelectMany(item => item.Hooks)).ToDictionary(),
        };
        return WithParts(whole, [rest]) with { Separate = separate, Count = rest.Parts.Count == 0 ? 0 : whole.Count };
    }

    /// <summary>Returns the spec as a file describes it.</summary>
    public static ComponentSpec WithAllParts(this ComponentSpec spec) =>
        spec.Separate.Count == 0
            ? spec
            : WithParts(spec, [spec, .. spec.Separate]) with
            {
                Separate = [],
                Count = spec.Parts.Count == 0 ? Math.Max(1, spec.Count) : spec.Count,
            };

    /// <summary>Returns the services of a stored spec that run in database members.</summary>
    public static IEnumerable<PartSpec> DatabaseParts(this ComponentSpec spec) => spec.Separate.Select(item => item.Parts[0]);

    public static bool HasDatabase(this ComponentSpec spec, string part) => spec.Separate.Any(item => item.Name == part);

    /// <summary>Returns the spec of the database member that runs a service, or the stored spec itself for any other service.</summary>
    public static ComponentSpec MemberWith(this ComponentSpec spec, string part) =>
        spec.Separate.FirstOrDefault(item => item.Name == part) is { } separate
            ? PostgresReplicas.Derive(spec, separate) with
            {
                Owner = spec.Name,
            }
            : spec;

    /// <summary>
    /// Returns the generated components that hold data of the owner, including deleted ones that were not purged.
    /// </summary>
    public static IEnumerable<ComponentSpec> StoredOf(ComponentTables running, string owner) =>
        running
            .DerivedFrom(owner)
            .Select(component => component.Spec)
            .Where(spec => spec.Kind == MemberKind.Database)
            .Concat(DeletedOf(running, owner));

    internal static IEnumerable<ComponentSpec> DeletedOf(ComponentTables running, string owner) =>
        running
            .Deleted.Keys.Where(name => MemberNames.MayBelongTo(name, owner) && !running.Components.ContainsKey(name))
            .Select(name => FindStored(running, owner, name))
            .OfType<ComponentSpec>();

    /// <summary>
    /// Returns a spec in which each database is an ordinary part. It keeps replica.sh, which replays the archived log.
    /// </summary>
    public static ComponentSpec ForClone(ComponentSpec spec)
    {
        if (spec.Kind == MemberKind.Database)
        {
            var hooks = spec.Hooks.Where(hook => hook.Key == HookNames.Delete);
            return spec with
            {
                Owner = "",
                Replicas = 1,
                Archives = false,
                Hooks = hooks.ToImmutableSortedDictionary(StringComparer.Ordinal),
            };
        }

        if (!spec.HasDatabases)
        {
            return spec;
        }

        var whole = spec.WithAllParts();
        var parts = whole.Parts.Select(part =>
            spec.HasDatabase(part.Name) ? PostgresReplicas.ForClone(part, sharesHome: spec.Separate.Count > 1) : part
        );
        return whole with { Home = HomePolicy.Wait, Parts = [.. parts] };
    }

    /// <summary>
    /// Returns the deletion that decides how long a component's data stays, or null. A separate part is restored and purged with
    /// its deleted owner.
    /// </summary>
    public static DeletedComponent? DeletionOf(ComponentTables running, string component) =>
        running.Versions.ForComponent(component) is [.., { Spec: { Kind: MemberKind.Database } part }]
        && running.Deleted.GetValueOrDefault(part.Owner) is { } owner
            ? owner
            : running.Deleted.GetValueOrDefault(component);

    /// <summary>Whether a separate part has yet to take its folders out of this instance's data folder.</summary>
    public static bool IsHandingOver(ComponentTables running, Assignment owner) =>
        owner.Spec.Separate.Any(item =>
            MemberNames.Create(owner.Spec.Name, item.Name) is var name
            && !running.Assignments.ForComponent(name).Any(copy => copy is { HomeMade: true, Role: not InstanceRole.Follower })
            && !running.OrphanedHomes.Keys.Any(instance => instance.Component == name)
        );

    /// <summary>
    /// Returns a separate part that a program lists under <c>after</c> and that does not serve yet, or null. A migration also
    /// waits for an update of that part, because it may need the new version.
    /// </summary>
    public static string? FindAwaited(ClusterState state, Assignment program)
    {
        if (program.Parent?.Spec is not { Separate.Count: > 0 } spec)
        {
            return null;
        }

        var part = spec.PartProcesses.FirstOrDefault(process => process.Name == program.Owner.Part).Part;
        var needsUpdate = (program.IsRelease || ReleaseSteps.IsStep(program)) && program.Previous is not null;
        return part?.After.Keys.FirstOrDefault(name =>
            spec.HasDatabase(name) && !program.StoppedParts.Contains(name) && !IsReady(MemberNames.Create(spec.Name, name))
        );

        bool IsReady(string component) =>
            state.Running.Assignments.ServingOf(new InstanceId(component, 0)) is { } primary
            && state.Nodes.Find(primary.Node) is { } node
            && RouteTable.IsServing(state, primary, node)
            && !(
                needsUpdate
                && state.Running.Components[spec.Name].Update.IsTrial
                && state.Running.StatusOf(primary)!.SpecVersion != state.Running.Components[component].RunVersion
            );
    }

    private static ComponentSpec? FindStored(ComponentTables running, string owner, string name)
    {
        var spec = running.Components.GetValueOrDefault(name)?.Spec ?? running.Versions.ForComponent(name).LastOrDefault()?.Spec;
        return spec is { Kind: MemberKind.Database } && spec.Owner == owner ? spec : null;
    }

    internal static ComponentSpec Select(ComponentSpec whole, List<PartSpec> parts)
    {
        var ports = whole.Ports.Where(port => parts.Exists(part => part.Name == port.Part)).ToList();
        return new ComponentSpec
        {
            Name = parts.FirstOrDefault()?.Name ?? "",
            Count = 1,
            Command = [],
            Parts = parts,
            Ports = ports,
            Routes = [.. whole.Routes.Where(route => ports.Exists(port => port.Name == route.Port))],
            Hooks = whole.Hooks.Where(hook => parts.Exists(part => part.Name == hook.Value.Part)).ToDictionary(),
        };
    }

    internal static ComponentSpec WithParts(ComponentSpec spec, IReadOnlyList<ComponentSpec> groups)
    {
        var parts = groups.SelectMany(group => group.Parts).ToList();
        return spec with
        {
            Parts = parts,
            Ports = [.. groups.SelectMany(group => group.Ports)],
            Routes = [.. groups.SelectMany(group => group.Routes)],
            Hooks = groups.SelectMany(group => group.Hooks).ToImmutableSortedDictionary(StringComparer.Ordinal),
            Resources = spec.Resources == Resources.Sum(spec.Parts) ? Resources.Sum(parts) : spec.Resources,
        };
    }
}
