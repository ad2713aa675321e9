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
    private const int MaxListed = 10;

    /// <summary>
    /// Maximum number of instances per component whose configuration is test-rendered. Rendering takes time, and instances of one
    /// component are usually alike.
    /// </summary>
    private const int MaxInstancesChecked = 3;

    /// <summary>
    /// Caches the variable names that each component spec references. The key is the spec object, which stays the same until the
    /// spec changes.
    /// </summary>
    private static readonly ConditionalWeakTable<ComponentSpec, IReadOnlySet<string>> KeyCache = [];

    /// <summary>
    /// Returns whether any component references one of the variables, in any scope. Fast, because it examines no instances.
    /// </summary>
    public static bool Any(ClusterState state, IReadOnlyCollection<VarName> changed) =>
        state
            .Running.Components.Values.Select(component => KeyCache.GetValue(component.Spec, KeysOf))
            .Any(keys => keys.Count > 0 && changed.Any(name => keys.Contains(name.Key)));

    /// <summary>Returns one sentence for each changed variable that components use.</summary>
    public static async Task<IReadOnlyList<string>> DescribeAsync(
        ClusterState before,
        ClusterState after,
        IReadOnlyCollection<VarName> changed,
        CancellationToken cancel
    )
    {
        var notes = new List<string>();
        var uses = changed
            .Select(name => (Name: name, Users: UsersOf(before, after, name)))
            .Where(use => use.Users.Count > 0)
            .Take(MaxListed);
        foreach (var (name, users) in uses)
        {
            var broken = new SortedDictionary<string, string>(StringComparer.Ordinal);
            foreach (var assignment in users.SelectMany(component => component.Take(MaxInstancesChecked)))
            {
                if (
                    !broken.ContainsKey(assignment.Instance.Component)
                    && await FindErrorAsync(after, assignment, cancel) is { Length: > 0 } error
                    && await FindErrorAsync(before, assignment, cancel) == ""
                )
                {
                    broken[assignment.Instance.Component] = error;
                }
            }

            notes.Add(Sentence(name, after.Vars.Find(name) is null, [.. users.Select(component => component.Key)], broken));
        }

        return notes;
    }

    private static string Sentence(VarName name, bool isDeleted, List<string> users, SortedDictionary<string, string> broken)
    {
        var used = $"{name.Key} {(isDeleted ? "was" : "is")} used by {ListNames(users)}";
        return broken.Count == 0
            ? $"{used}."
            : $"{used}. {ListNames(broken.Keys)} {(broken.Count == 1 ? "keeps" : "keep")} running, but would fail at the "
                + $"next start: {broken.Values.First()}. 'pryvd var rollback "
                + $"{name.Key}{(name.Scope == VarScope.Cluster ? "" : $" --scope {name.Scope}")}' restores the previous value.";
    }

    private static string ListNames(IReadOnlyCollection<string> components) =>
        string.Join(", ", components.Take(MaxListed))
        + (components.Count > MaxListed ? $" and {components.Count - MaxListed} more" : "");

    /// <summary>
    /// Returns the instances that use this variable before or after the change, grouped by component. Skips instances that get a
    /// more specific value instead.
    /// </summary>
    private static List<IGrouping<string, Assignment>> UsersOf(ClusterState before, ClusterState after, VarName name) =>
        [
            .. after
                .Running.Components.Values.Where(component =>
                    !component.Deleting && KeyCache.GetValue(component.Spec, KeysOf).Contains(name.Key)
                )
                .SelectMany(component => after.Running.Assignments.ForComponent(component.Name))
                .Where(assignment => Sees(before, assignment, name) || Sees(after, assignment, name))
                .GroupBy(assignment => assignment.Instance.Component, StringComparer.Ordinal),
        ];

    private static IReadOnlySet<string> KeysOf(ComponentSpec spec) =>
        UnsetVariables.KeysOf(spec).SelectMany(item => item.Names).ToHashSet(StringComparer.Ordinal);

    private static bool Sees(ClusterState state, Assignment assignment, VarName name) =>
        state.Nodes.Find(assignment.Node) is { } node
        && VarResolution.Find(state, node.Name, node.Group, assignment.Instance.Component, name.Key)?.Name == name;

    /// <summary>
    /// Returns why the instance cannot be configured, or an empty string if it can. Secrets are not decrypted for this check.
    /// </summary>
    private static async Task<string> FindErrorAsync(ClusterState state, Assignment assignment, CancellationToken cancel)
    {
        var node = state.Nodes.Find(assignment.Node)!;
        var cluster = new TemplateData(state, AgentSelf.FromNode(node), null);
        foreach (var part in PartAssignments.For(assignment))
        {
            var reading = new ConfigurationLoader(part, cluster, SecretCache.Masked);
            if ((await reading.ValuesAsync(cancel)).Problem is { Length: > 0 } error)
            {
                return error;
            }

            foreach (var file in part.Spec.Files)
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
