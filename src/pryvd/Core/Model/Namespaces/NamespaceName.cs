using Pryvd.Model.Components;

namespace Pryvd.Model.Namespaces;

/// <summary>
/// A namespace is a prefix of a component's name: <c>shop</c> in <c>staging</c> has the full name <c>_staging_shop</c>. No name
/// in <see cref="Default"/> starts with an underscore, and no namespace contains one.
/// </summary>
internal static class NamespaceName
{
    public const string Default = "default";

    /// <summary>The request header that narrows lists and watches to one namespace.</summary>
    public const string Header = "pryvd-namespace";

    private const int MaxLength = 24;
    private const char Separator = '_';

    public static bool IsValid(string name) => name.Length <= MaxLength && !name.Contains('.') && SpecRules.IsHostName(name);

    public static string? Validate(string name) =>
        IsValid(name)
            ? null
            : $"'{Clip.To(name, Names.MaxName)}' is not a valid namespace; use at most {MaxLength} lower-case letters, digits and -";

    /// <summary>Whether the text is a namespace, or the start of one followed by <c>*</c>.</summary>
    public static bool IsPattern(string text) => IsValid(text.EndsWith('*') ? $"{text[..^1]}x" : text);

    public static bool Matches(string pattern, string name) =>
        pattern.EndsWith('*') ? name.StartsWith(pattern[..^1], StringComparison.Ordinal) : pattern == name;

    /// <summary>Returns the full name of a component, an instance or a part. A name that has a namespace keeps it.</summary>
    public static string Qualify(string space, string name) =>
        space is "" or Default || IsQualified(name) ? name : $"{Separator}{space}{Separator}{name}";

    /// <summary>Whether a component is outside <see cref="Default"/>.</summary>
    public static bool IsQualified(string name) => OfComponent(name) != Default;

    /// <summary>Returns a name without its namespace.</summary>
    public static string Local(string name) => IsQualified(name) ? name[(name.IndexOf(Separator, 1) + 1)..] : name;

    /// <summary>Names a component as its file and the option --namespace do.</summary>
    public static string Describe(string name) =>
        IsQualified(name) ? $"{Local(name)} in the namespace {OfComponent(name)}" : name;

    /// <summary>Returns the namespace of a component, an instance or a part.</summary>
    public static string OfComponent(string name)
    {
        var end = name.StartsWith(Separator) ? name.IndexOf(Separator, 1) : -1;
        return end > 0 && IsValid(name[1..end]) ? name[1..end] : Default;
    }

    /// <summary>Returns null for the scopes of the cluster, its groups and its nodes.</summary>
    public static string? OfScope(VarScope scope) =>
        scope.Kind switch
        {
            VarScopeKind.Component => OfComponent(scope.Name),
            VarScopeKind.Namespace => scope.Name,
            _ => null,
        };

    /// <summary>Returns the namespace of the subject of an event, a job or an alert, or null if it concerns the cluster.</summary>
    public static string? OfSubject(string subject) =>
        subject.Split('/') switch
        {
            ["var", "namespace", var name, ..] => name,
            ["namespace", var name] => name,
            _ => ComponentOfSubject(subject) is { } component ? OfComponent(component) : null,
        };

    public static string? ComponentOfSubject(string subject) =>
        subject.Split('/') switch
        {
            ["component" or "instance" or "user" or "ports" or "routes", var component, ..] => component,
            ["var", "component", var component, ..] => component,
            _ => null,
        };
}
