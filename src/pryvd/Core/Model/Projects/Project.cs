using Pryvd.Model.Components;

namespace Pryvd.Model.Projects;

/// <summary>
/// Everything that one component file or compose file has created. This is a view of the stored components, and is not stored
/// itself. A deleted project exists as long as its data is retained.
/// </summary>
public sealed class Project
{
    private readonly ComponentTables _running;

    private Project(ComponentTables running, Member main)
    {
        _running = running;
        Main = main;
    }

    public string Name => Main.Name;

    public Member Main { get; }

    /// <summary>The spec as the file describes it, with all services.</summary>
    public ComponentSpec Spec => Main.Spec.WithAllParts();

    /// <summary>The main member, the generated ones by name, and then the deleted databases that still have data.</summary>
    public IEnumerable<Member> Members =>
        _running
            .DerivedFrom(Name)
            .Select(component => new Member(component.Spec, component))
            .Concat(SeparateParts.DeletedOf(_running, Name).Select(spec => new Member(spec, Component: null)))
            .Prepend(Main);

    /// <summary>The database members, including deleted ones that still have data.</summary>
    public IEnumerable<Member> Databases => Members.Where(member => member.Kind == MemberKind.Database);

    /// <summary>Returns the project that a component belongs to, or null if the cluster knows no such component.</summary>
    public static Project? Find(ComponentTables running, string component) =>
        FindMember(running, component) is { } member && FindMember(running, member.Spec.ProjectName) is { } main
            ? new Project(running, main)
            : null;

    /// <summary>Returns the name of the project that an existing component belongs to. Any other name is returned unchanged.</summary>
    public static string NameOf(ComponentTables running, string component) =>
        running.Components.GetValueOrDefault(component)?.Spec.ProjectName ?? component;

    /// <summary>Whether a component belongs to a project. One that has left no record is judged by its name.</summary>
    public static bool Includes(ComponentTables running, string project, string component) =>
        component == project
        || (
            MemberNames.MayBelongTo(component, project)
            && (FindMember(running, component)?.Spec.ProjectName ?? project) == project
        );

    /// <summary>Returns the specs of all components that would run a stored spec, beginning with that spec.</summary>
    public static IEnumerable<ComponentSpec> MemberSpecsOf(ComponentSpec stored) => SpreadParts.Derive(stored).Prepend(stored);

    /// <summary>Returns the member with the data and the first container of a service, or null if there is no such service.</summary>
    public Member? MemberOf(string service) =>
        Main.Spec.PartProcesses.Any(process => process.Name == service)
            ? Main
            : Databases.FirstOrDefault(member => member.Spec.Parts[0].Name == service);

    /// <summary>Returns the name by which users know an instance: <c>shop/db</c> for a database, and otherwise its id.</summary>
    public string DisplayNameOf(InstanceId instance) =>
        Databases.FirstOrDefault(member => member.Name == instance.Component)?.DisplayName ?? $"{instance}";

    private static Member? FindMember(ComponentTables running, string name)
    {
        var component = running.Components.GetValueOrDefault(name);
        var spec = component?.Spec ?? running.Versions.ForComponent(name).LastOrDefault()?.Spec;
        return spec is null ? null : new Member(spec, component);
    }
}
