using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;

namespace Pryvd.Model;

/// <summary>
/// Resolves the variables that a component sees on a node. From highest to lowest precedence, values come from a single action's
/// arguments, the component, the node, the node's group and the cluster.
/// </summary>
public static class VarResolution
{
    /// <summary>Returns the effective value of every variable.</summary>
    /// <param name="action">Variables passed with a single action, or empty for a plain lookup.</param>
    public static IReadOnlyList<ResolvedVar> Resolve(
        VarTable vars,
        string node,
        string group,
        string component,
        IReadOnlyList<ExtraVar> action
    )
    {
        var byKey = new SortedDictionary<string, List<ExtraVar>>(StringComparer.Ordinal);
        foreach (var item in InPrecedenceOrder(vars, node, group, component, action))
        {
            if (!byKey.TryGetValue(item.Name.Key, out var stack))
            {
                byKey[item.Name.Key] = stack = [];
            }

            stack.Add(item);
        }

        return [.. byKey.Values.Select(stack => new ResolvedVar(stack[0], stack[1..]))];
    }

    /// <summary>
    /// Returns the effective variable for a key. A cloned component falls back to the variables of the component that it was
    /// cloned from.
    /// </summary>
    public static ExtraVar? Find(ClusterState state, string node, string group, string component, string key)
    {
        component = Project.NameOf(state.Running, component);
        return state.Vars.Find(new VarName(VarScope.ForComponent(component), key))
            ?? Find(state.Vars, node, group, Project.NameOf(state.Running, Clones.OriginalOf(state, component)), key);
    }

    /// <summary>Returns the effective variable for a key, or null if it is not set in any scope.</summary>
    public static ExtraVar? Find(VarTable vars, string node, string group, string component, string key) =>
        ScopesOf(node, group, component)
            .Select(scope => vars.Find(new VarName(scope, key)))
            .FirstOrDefault(item => item is not null);

    /// <summary>Returns the keys of the variables that a namespace has or shares with others.</summary>
    public static IReadOnlyList<string> KeysOfNamespace(VarTable vars, string space) =>
        space == NamespaceName.Default
            ? []
            :
            [
                .. ScopesOfNamespace(space)
                    .SelectMany(vars.InScope)
                    .Select(item => item.Name.Key)
                    .Distinct()
                    .Order(StringComparer.Ordinal),
            ];

    /// <summary>Returns the scope of the namespace, and then the patterns that match it, the longest first.</summary>
    internal static IEnumerable<VarScope> ScopesOfNamespace(string space)
    {
        yield return VarScope.ForNamespace(space);
        for (var length = space.Length; length >= 0; length--)
        {
            yield return VarScope.ForNamespace($"{space[..length]}*");
        }
    }

    private static VarScope[] ScopesOf(string node, string group, string component) =>
        NamespaceName.IsQualified(component)
            ? [VarScope.ForComponent(component), .. ScopesOfNamespace(NamespaceName.OfComponent(component))]
            : [VarScope.ForComponent(component), VarScope.ForNode(node), VarScope.ForGroup(group), VarScope.Cluster];

    private static IEnumerable<ExtraVar> InPrecedenceOrder(
        VarTable vars,
        string node,
        string group,
        string component,
        IReadOnlyList<ExtraVar> action
    ) => action.Concat(ScopesOf(node, group, component).SelectMany(vars.InScope));
}

/// <summary>The effective variable for a key, and the overridden variables with the same key, in order of precedence.</summary>
public sealed record ResolvedVar(ExtraVar Winner, IReadOnlyList<ExtraVar> Shadowed);
