using System.Runtime.CompilerServices;
using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Pryvd.Api;

/// <summary>Finds the components that use changed variables, and those that would fail to restart after the change.</summary>
internal static class VarUses
{
    private const int MostNamed = 10;

    /// <summary>
    /// Maximum number of instances per component whose configuration is test-rendered. Rendering takes time, and instances of one
    /// component are usually alike.
    /// </summary>
    private const int MostTried = 3;

    /// <summary>Caches the variable keys of each spec. A spec remains the same object while it is in use.</summary>
    private static readonly ConditionalWeakTable<ComponentSpec, IReadOnlySet<string>> Keys = [];

    /// <summary>
    /// Returns whether any component references one of the variables, in any scope. Fast, because it examines no instances.
    /// </summary>
    public static bool Any(ClusterState state, IReadOnlyCollection<VarName> changed) =>
        state.Running.Components.Values.Select(component => Keys.GetValue(component.Spec, KeysOf)).Any(keys => keys.Count > 0 && changed.Any(name => keys.Contains(name.Key)));

    /// <summary>Returns one sentence for each changed variable that components use.</summary>
    public static async Task<IReadOnlyList<string>> OfAsync(ClusterState before, ClusterState after, IReadOnlyCollection<VarName> changed, CancellationToken cancel)
    {
        var notes = new List<string>();
        var uses = changed.Select(name => (Name: name, Users: UsersOf(before, after, name))).Where(use => use.Users.Count > 0).Take(MostNamed);
        foreach (var (name, users) in uses)
        {
            var broken = new SortedDictionary<string, string>(StringComparer.Ordinal);
            foreach (var held in users.SelectMany(component => component.Take(MostTried)))
            {
                if (!broken.ContainsKey(held.Instance.Component) && await ProblemAsync(after, held, cancel) is { Length: > 0 } problem && await ProblemAsync(before, held, cancel) == "")
                {
                    broken[held.Instance.Component] = problem;
                }
            }

            notes.Add(Sentence(name, after.Vars.Find(name) is null, [.. users.Select(component => component.Key)], broken));
        }

        return notes;
    }

    private static string Sentence(VarName name, bool isGone, List<string> users, SortedDictionary<string, string> broken)
    {
        var used = $"{name.Key} {(isGone ? "was" : "is")} used by {Named(users)}";
        return broken.Count == 0
            ? $"{used}."
            : $"{used}. {Named(broken.Keys)} {(broken.Count == 1 ? "keeps" : "keep")} running, but would fail to start again: {broken.Values.First()}. "
                + $"'pryvd var rollback {name.Key}{(name.Scope == VarScope.Cluster ? "" : $" --scope {name.Scope}")}' restores the previous value.";
    }

    private static string Named(IReadOnlyCollection<string> components) =>
        string.Join(", ", components.Take(MostNamed)) + (components.Count > MostNamed ? $" and {components.Count - MostNamed} more" : "");

    /// <summary>
    /// Returns the instances that see the variable or saw it before the change, grouped by component. A narrower scope can hide
    /// the variable from an instance.
    /// </summary>
    private static List<IGrouping<string, Assignment>> UsersOf(ClusterState before, ClusterState after, VarName name) =>
    [
        .. after.Running.Components.Values.Where(component => !component.Deleting && Keys.GetValue(component.Spec, KeysOf).Contains(name.Key))
            .SelectMany(component => after.Running.Assignments.Of(component.Name)).Where(held => Sees(before, held, name) || Sees(after, held, name))
            .GroupBy(held => held.Instance.Component, StringComparer.Ordinal),
    ];

    private static IReadOnlySet<string> KeysOf(ComponentSpec spec) => UnsetVariables.KeysOf(spec).SelectMany(item => item.Names).ToHashSet(StringComparer.Ordinal);

    private static bool Sees(ClusterState state, Assignment held, VarName name) =>
        state.Nodes.Find(held.Node) is { } node && VarResolution.Find(state.Vars, node.Name, node.Group, held.Instance.Component, name.Key)?.Name == name;

    /// <summary>
    /// Returns why the instance cannot be configured, or an empty string if it can. Secrets are not decrypted for this check.
    /// </summary>
    private static async Task<string> ProblemAsync(ClusterState state, Assignment held, CancellationToken cancel)
    {
        var node = state.Nodes.Find(held.Node)!;
        var facts = new ClusterFacts(state, AgentSelf.Of(node), null);
        foreach (var order in PartOrders.Of(held))
        {
            var reading = new Reading(order, facts, OpenedSecrets.Masked);
            if ((await reading.ValuesAsync(cancel)).Problem is { Length: > 0 } problem)
            {
                return problem;
            }

            foreach (var file in order.Spec.Files)
            {
                try
                {
                    await reading.RenderAsync(file, cancel);
                }
                catch (ConfigurationException failure)
                {
                    return $"file {file.Path} could not be rendered: {failure.Message}";
                }
            }
        }

        return "";
    }
}
