using Pryvd.Model.Namespaces;

namespace Pryvd.Model.Components;

/// <summary>Knows which components have received the data of a component in another namespace.</summary>
public static class CopiedData
{
    /// <summary>The key in <see cref="ClusterState.Backups"/> that records a copy. A purge of either component removes it.</summary>
    public static string KeyOf(string origin, string target) => $"copied/{origin}/{target}";

    /// <summary>Returns the instances that once got the data of an instance, also through another copy. Their older copies may still have that data.</summary>
    public static IEnumerable<InstanceId> InstancesFrom(ClusterState state, InstanceId origin)
    {
        List<string> found = [origin.Component];
        for (var next = 0; next < found.Count; next++)
        {
            var prefix = KeyOf(found[next], "");
            var targets = state.Backups.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal));
            found.AddRange([.. targets.Select(key => key[prefix.Length..]).Except(found)]);
        }

        return found.Skip(1).Select(component => new InstanceId(component, origin.Ordinal));
    }

    /// <summary>Whether the 'anonymize' hook of a spec can ever run. The default namespace receives no copies.</summary>
    public static bool IsAnonymizedBy(ComponentSpec spec) =>
        spec.Hooks.ContainsKey(HookNames.Anonymize) && NamespaceName.IsQualified(spec.Name);
}
