using Pryvd.Model.Components;

namespace Pryvd.Model.Projects;

/// <summary>
/// The members and instances that a name stands for. <c>shop</c> is the whole project, <c>shop/db</c> is the member that runs
/// that service, and <c>shop/0</c> or <c>shop.db/0.1</c> is one instance.
/// </summary>
public sealed class Target
{
    private readonly ComponentTables _running;
    private readonly InstanceId? _instance;

    private Target(ComponentTables running, Project project, IEnumerable<Member> members, InstanceId? instance, string service)
    {
        _running = running;
        _instance = instance;
        Project = project;
        Members = [.. members];
        Service = service;
    }

    public Project Project { get; }

    public IReadOnlyList<Member> Members { get; }

    /// <summary>The service in the name, or empty.</summary>
    public string Service { get; }

    /// <summary>The members that still exist, including those that are being deleted.</summary>
    public IEnumerable<Component> Components => Members.Select(member => member.Component).OfType<Component>();

    /// <summary>The assignments of all replicas.</summary>
    public IEnumerable<Assignment> Assignments =>
        Members
            .SelectMany(member => _running.Assignments.ForComponent(member.Name))
            .Where(assignment => _instance is not { } instance || assignment.Instance.First == instance.First);

    public DataSet Data => DataSet.Create(Assignments);

    /// <returns>Null if the cluster knows no such component, or the project has no such service.</returns>
    public static Target? Resolve(ComponentTables running, string text)
    {
        var (name, instance, service) = Parse(text);
        if (Project.Find(running, name) is not { } project)
        {
            return null;
        }

        var named = project.Members.Where(member => member.Name == name);
        if (service.Length == 0)
        {
            var isWhole = name == project.Name && instance is null;
            return new Target(running, project, isWhole ? project.Members : named, instance, service);
        }

        var member =
            name == project.Name ? project.MemberOf(service) : named.FirstOrDefault(item => item.Spec.Parts[0].Name == service);
        return member is null ? null : new Target(running, project, [member], member.Name == name ? instance : null, service);
    }

    /// <summary>Returns a component and, if it was applied, the generated members of its project.</summary>
    public static IEnumerable<Component> ComponentsOf(ComponentTables running, Component component) =>
        running.DerivedFrom(component.Name).Prepend(component);

    /// <summary>
    /// Returns the candidates for a command that acts on one instance, each as the replica that accepts writes. A project stands
    /// for its main member, or for its databases if it has no other services.
    /// </summary>
    public IReadOnlyList<InstanceId> Instances()
    {
        if (_instance is { } named)
        {
            return [named];
        }

        var instances = Components.SelectMany(InstancesOf).ToList();
        var own = instances.FindAll(instance => instance.Component == Members[0].Name);
        return own.Count > 0 ? own : instances;
    }

    /// <summary>Splits a name into its component, its instance if it has a number, and its service.</summary>
    internal static (string Component, InstanceId? Instance, string Service) Parse(string text)
    {
        if (InstanceId.TryParseWithPart(text, out var id))
        {
            return (id.Component, id.Parent, id.Part);
        }

        return text.Split('/', 2) is [var component, var service] ? (component, null, service) : (text, null, "");
    }

    private IEnumerable<InstanceId> InstancesOf(Component component) =>
        component
            .Spec.Instances()
            .Concat(_running.Assignments.ForComponent(component.Name).Select(assignment => assignment.Instance))
            .Select(instance => instance.First)
            .Distinct()
            .Select(first => _running.Assignments.ServingOf(first)?.Instance ?? first);
}
