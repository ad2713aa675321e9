using Pryvd.Model.Namespaces;

namespace Pryvd.Model.Components;

/// <summary>
/// References to cluster variables in component files. In commands, environment values and command checks, <c>${var.KEY}</c>
/// expands to the value that <c>pryvd var resolve</c> shows for the component on the instance's node.
/// </summary>
public static class ClusterVariables
{
    public const string Prefix = "var.";

    public static bool IsName(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal) && Names.IsKey(name[Prefix.Length..]);

    /// <summary>Returns the names of the cluster variables that the spec references, without duplicates.</summary>
    public static IReadOnlyList<string> KeysOf(ComponentSpec spec) =>
        [
            .. ExpandableStrings(spec)
                .Where(text => text.Contains("${" + Prefix, StringComparison.Ordinal))
                .SelectMany(Placeholders.NamesIn)
                .Where(IsName)
                .Select(name => name[Prefix.Length..])
                .Distinct(StringComparer.Ordinal),
        ];

    /// <summary>Returns the error message for a variable that is not set.</summary>
    public static string UnsetMessage(string key, string component, string node)
    {
        var option = NamespaceName.IsQualified(component) ? $" --namespace {NamespaceName.OfComponent(component)}" : "";
        return $"variable {key} is not set for {component} on node {node}; '{SecretNames.CommandFor(key)}{option}' sets it for all";
    }

    /// <summary>Returns all strings of the spec that may reference variables.</summary>
    public static IEnumerable<string> ExpandableStrings(ComponentSpec spec) =>
        spec
            .Command.Concat(
                spec.Container.SelectMany(setting =>
                    setting.Value.Where(text => ContainerSettings.ExpandsVariables(setting.Key, text))
                )
            )
            .Concat(spec.Environment.Values)
            .Concat(spec.Unit.Values.SelectMany(values => values))
            .Concat(spec.Prepare.SelectMany(step => step.Command))
            .Concat(spec.Files.SelectMany(file => file.Command))
            .Concat(spec.PostStart.Concat(spec.PreStop).SelectMany(step => step.Command.Concat(step.Environment.Values)))
            .Concat(spec.Hooks.Values.SelectMany(hook => hook.Command))
            .Concat(spec.Checks.Where(check => check.Kind == CheckKind.Command).SelectMany(check => check.Command))
            .Concat(spec.Update?.Verify is { Kind: CheckKind.Command } verify ? verify.Command : [])
            .Concat(spec.Parts.SelectMany(part => ExpandableStrings(new ComponentSpec(part))));
}
