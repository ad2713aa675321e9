using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Handles the <c>x-pryvd</c> extension, which lets a compose file contain pryvd settings that have no compose equivalent.
/// Top-level settings apply to the whole component. Settings in a service apply only to that service.
/// </summary>
internal static class ExtensionKeys
{
    private const string ExtensionKey = "x-pryvd";
    private const string Parts = "parts";
    private const string NodeFolders = "node_folders";

    /// <summary>
    /// How many levels deep x-pryvd keys are merged into the generated component. Below that, an x-pryvd value replaces the
    /// generated value as a whole.
    /// </summary>
    private const int MergeDepth = 2;

    /// <summary>Merges the extension keys into a generated component. They take precedence over the generated values.</summary>
    /// <param name="project">The compose file, merged with its overrides.</param>
    public static YamlMap MergeInto(YamlMap component, YamlMap project)
    {
        var parts =
            from service in ((YamlMap)project.Find("services")!).Entries
            where (component.Find(Parts) as YamlMap)?.Find(service.Key.Value) is not null
            select (service.Key.Value, (YamlNode?)((service.Value as YamlMap)?.Find(ExtensionKey) as YamlMap));
        var own = project.Find(ExtensionKey) as YamlMap ?? YamlNodes.EmptyMap;
        var merged = Merge(component, ComponentKeys(own), MergeDepth);
        return YamlNodes.Map(parts).OrNull() is { } all ? Merge(merged, YamlNodes.Map((Parts, all)), MergeDepth) : merged;
    }

    /// <summary>
    /// Returns the position of an x-pryvd key that renames the component, or null. Renaming is not allowed, because the project's
    /// containers are found by the project name.
    /// </summary>
    public static SourcePosition? FindRename(YamlMap project) =>
        (project.Find(ExtensionKey) as YamlMap)
            ?.Entries.Where(entry => entry.Key.Value == "component")
            .Select(entry => (SourcePosition?)entry.Key.At)
            .FirstOrDefault();

    /// <summary>Returns the paths that stay mounts of the node, although services write to them.</summary>
    public static IReadOnlyList<string> NodeFoldersOf(ComposeSection project) =>
        [.. project.Child(ExtensionKey).Strings(NodeFolders).Where(path => path.Length > 0).Select(ProjectPath.Clean)];

    public static bool NamesHome(ComposeSection project) => (project.Peek(ExtensionKey) as YamlMap)?.Find("home") is not null;

    public static bool HasContinuousStandby(ComposeSection project) =>
        (project.Peek(ExtensionKey) as YamlMap)?.Find("standby") is YamlText { Value: Model.Components.Standbys.ContinuousWord };

    /// <summary>Whether the file has a setting for its failover, and leaves the kind of its standby to the default.</summary>
    public static bool TunesDefaultStandby(ComposeSection project) =>
        project.Peek(ExtensionKey) is YamlMap keys
        && (keys.Find("standby_after") ?? keys.Find("standby_max_loss")) is not null
        && (keys.Find("standby") ?? keys.Find("home")) is null;

    /// <summary>Returns the port names that the routes in x-pryvd use, except for those that x-pryvd also declares.</summary>
    public static IEnumerable<string> UndeclaredRoutePorts(ComposeSection project) =>
        RoutePorts(project, _ => true).Where(port => MapOf(project, "ports").Find(port) is null);

    /// <summary>Returns the names of the ports to which the project's routes lead, except those of private routes.</summary>
    public static IEnumerable<string> PublicRoutePorts(ComposeSection project) =>
        RoutePorts(project, keys => ComposeUnits.Flag(keys.Text("private")) != true);

    private static IEnumerable<string> RoutePorts(ComposeSection project, Func<YamlMap, bool> isWanted) =>
        from route in MapOf(project, "routes").Entries
        let keys = route.Value as YamlMap ?? YamlNodes.Map(("port", route.Value))
        where keys.Find("port") is YamlText && isWanted(keys)
        select keys.Text("port");

    private static YamlMap MapOf(ComposeSection project, string key) =>
        (project.Peek(ExtensionKey) as YamlMap)?.Find(key) as YamlMap ?? YamlNodes.EmptyMap;

    /// <summary>A value that replaces another one brings its key, so that an error in it is reported under x-pryvd.</summary>
    private static YamlMap Merge(YamlMap lower, YamlMap upper, int depth)
    {
        var entries = lower.Entries.ToList();
        foreach (var entry in upper.Entries)
        {
            var at = entries.FindIndex(known => known.Key.Value == entry.Key.Value);
            var below = entry.Key.Value == Parts ? MergeDepth + 1 : depth - 1;
            if (at < 0)
            {
                entries.Add(entry);
            }
            else
            {
                entries[at] =
                    below > 0 && entries[at].Value is YamlMap one && entry.Value is YamlMap two
                        ? KeyValuePair.Create(entries[at].Key, (YamlNode)Merge(one, two, below))
                        : entry;
            }
        }

        return lower with
        {
            Entries = entries,
            IsFlow = false,
        };
    }

    private static YamlMap ComponentKeys(YamlMap own) =>
        own with
        {
            Entries = [.. own.Entries.Where(entry => entry.Key.Value != NodeFolders)],
        };
}
