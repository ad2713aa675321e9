using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Specs;

namespace Pryvd.Planning;

/// <summary>Finds instances that cannot start because a required cluster variable is not set.</summary>
internal static class UnsetVariables
{
    /// <summary>Returns the instances that must wait because a required variable is not set, each with the reason.</summary>
    /// <param name="input">
    /// The planner input, in which the given component specs are already applied to the cluster state.
    /// </param>
    /// <param name="plan">The plan that says on which node each instance will run.</param>
    /// <param name="specs">The components to check.</param>
    public static IEnumerable<PlanWait> FindWaits(PlanInput input, Plan plan, IEnumerable<ComponentSpec> specs)
    {
        foreach (var (spec, keys) in specs.Select(spec => (spec, KeysOf(spec))).Where(item => item.Item2.Count > 0))
        {
            var nodes = input.Running.Assignments.ForComponent(spec.Name).ToDictionary(item => item.Instance, item => item.Node);
            foreach (var decision in plan.Decisions.Where(item => item.Instance.Component == spec.Name))
            {
                nodes[decision.Instance] = decision.Node;
            }

            foreach (var (instance, id) in nodes.Where(item => spec.Has(item.Key)).OrderBy(item => item.Key))
            {
                if (input.State.Nodes.Find(id) is { } node && Unset(input.State, node, spec.Name, keys) is { Count: > 0 } unset)
                {
                    yield return new PlanWait(
                        instance,
                        Bucket.Wait,
                        $"not set for it on node {node.Name}: {string.Join(", ", unset)}; set {HowToSet(unset)}"
                    )
                    {
                        UnsetVariables = unset,
                    };
                }
            }
        }
    }

    /// <summary>
    /// Returns the cluster variables that the spec uses. Each comes with the variable names that could supply its value: in a
    /// template, <c>a.b</c> may be the variable <c>a.b</c> or the entry <c>b</c> of a map <c>a</c>.
    /// </summary>
    public static IReadOnlyList<(string Key, IEnumerable<string> Names)> KeysOf(ComponentSpec spec) =>
        [
            .. ClusterVariables.KeysOf(spec).Select(key => (key, (IEnumerable<string>)[key])),
            .. TemplateVariables
                .RequiredBy(spec)
                .Except(ClusterVariables.KeysOf(spec))
                .Select(key => (key, TemplateVariables.Prefixes(key))),
        ];

    /// <summary>Returns those of the keys that have no value on the node.</summary>
    public static List<string> Unset(
        ClusterState state,
        Node node,
        string component,
        IReadOnlyList<(string Key, IEnumerable<string> Names)> keys
    ) =>
        [
            .. keys.Where(item =>
                    !item.Names.Any(name => VarResolution.Find(state, node.Name, node.Group, component, name) is not null)
                )
                .Select(item => item.Key),
        ];

    private static string HowToSet(List<string> unset)
    {
        if (unset.Count == 1)
        {
            return $"this variable with '{SecretNames.CommandFor(unset[0])}'";
        }

        return unset.Exists(SecretNames.LooksSecret)
            ? "these variables with 'pryvd var set', and --secret for passwords"
            : "these variables with 'pryvd var set'";
    }
}
