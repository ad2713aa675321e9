using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Namespaces;

namespace Pryvd.Model.Projects;

/// <summary>
/// Resolves a name such as <c>wiki</c>, <c>wiki/0</c>, <c>wiki/db</c> or <c>wiki/0/db</c> to a single instance or to one of its
/// services (parts). Any unambiguous form is accepted.
/// </summary>
/// <param name="Found">
/// The id of the matching instance, or of the matching service within an instance. Null unless there is exactly one match.
/// </param>
/// <param name="Error">Why the name could not be resolved, with the possible choices.</param>
public sealed record ProcessSelection(InstanceId? Found, string Error)
{
    private const int MaxChoices = 12;

    /// <summary>True if nothing matches the name, false if the name is ambiguous or resolved.</summary>
    public bool IsUnknown { get; private init; }

    public static ProcessSelection Resolve(ComponentTables running, string text)
    {
        var (name, instance, part) = Target.Parse(text);
        if (part.Contains('/', StringComparison.Ordinal))
        {
            return Unknown(
                $"'{Clip.To(text, Names.MaxName)}' is not a valid instance name; use a form such as wiki, wiki/0, wiki/db or wiki/0/db."
            );
        }

        if (!running.Components.TryGetValue(name, out var component))
        {
            return Unknown(UnknownComponentMessage(running, name));
        }

        var databases = component.Spec.DatabaseParts().ToList();
        var isOnlyService = part.Length == 0 && component.Spec.Parts.Count == 0 && databases.Count == 1;
        if (databases.Find(item => isOnlyService || item.Name == part) is { } database)
        {
            return Resolve(running, MemberNames.Create(name, database.Name));
        }

        var instances = (instance is { } id ? [running.Assignments.Find(id)] : ServingOf(running, name))
            .OfType<Assignment>()
            .ToList();
        if (instances.Count == 0)
        {
            return Unknown(
                $"{instance?.ToString() ?? $"Project {name}"} is not placed on any node; '{Suggestion.Explain.For(name)}' shows why."
            );
        }

        var processes = instances.SelectMany(ProcessesOf).ToList();
        return processes.Where(process => part.Length == 0 || process.Part == part).ToList() switch
        {
            [var found] => new ProcessSelection(found, ""),
            [] => Unknown(
                processes.TrueForAll(process => process.Part.Length == 0)
                    ? $"{name} has no services; omit '/{part}'."
                    : $"{name} has no service {part}; the valid names are {Choices(processes)}."
            ),
            var several => new ProcessSelection(null, $"{text} is ambiguous; specify one of {Choices(several)}."),
        };
    }

    /// <summary>
    /// Returns the ids of an instance's processes: one for each service (part), or the instance's own id if it has no parts.
    /// </summary>
    public static IEnumerable<InstanceId> ProcessesOf(Assignment instance) =>
        PartAssignments.For(instance).Select(part => part.Instance);

    /// <summary>Returns the copy of each instance that accepts writes: its primary, if it has replicas.</summary>
    private static IEnumerable<Assignment?> ServingOf(ComponentTables running, string component) =>
        running
            .Assignments.ForComponent(component)
            .GroupBy(item => item.Instance.First)
            .Select(copies => running.Assignments.ServingOf(copies.Key) ?? copies.First());

    private static string UnknownComponentMessage(ComponentTables running, string name)
    {
        var parts = running
            .Components.Values.Where(item => NamespaceName.OfComponent(item.Name) == NamespaceName.OfComponent(name))
            .Where(item => item.Spec.Parts.Any(part => part.Name == NamespaceName.Local(name)))
            .Select(item => $"{item.Name}/{NamespaceName.Local(name)}")
            .Take(MaxChoices)
            .ToList();
        var hint = parts.Count > 0 ? $"did you mean {string.Join(" or ", parts)}?" : "'pryvd ps' shows the existing ones.";
        return $"There is no project '{Clip.To(name, Names.MaxName)}'; {hint}";
    }

    private static string Choices(IReadOnlyCollection<InstanceId> processes) =>
        $"{string.Join(", ", processes.Take(MaxChoices))}{(processes.Count > MaxChoices ? $" and {processes.Count - MaxChoices} more" : "")}";

    private static ProcessSelection Unknown(string error) => new(null, error) { IsUnknown = true };
}
