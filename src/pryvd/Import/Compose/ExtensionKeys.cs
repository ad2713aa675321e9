using Pryvd.Model.Schema;
using Pryvd.Specs.Yaml;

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
    /// <param name="component">The text of the component file that was generated from the compose project.</param>
    /// <param name="project">The compose file, merged with its overrides.</param>
    public static string MergeInto(string component, YamlMap project)
    {
        var services = project.Find("services") is YamlMap map
            ? map
                .Entries.Select(entry => (Name: entry.Key.Value, Own: (entry.Value as YamlMap)?.Find(ExtensionKey) as YamlMap))
                .ToList()
            : [];
        if (project.Find(ExtensionKey) is not YamlMap && services.TrueForAll(service => service.Own is null))
        {
            return component;
        }

        // If the generated component file is too large to parse, return it unchanged. Validation rejects it later.
        if (YamlTreeReader.Read("", component).Documents is not [YamlMap root])
        {
            return component;
        }

        var known = root.Find(Parts) as YamlMap;
        return SpecYaml.Format(
            services
                .Where(service => service.Own is not null && known?.Find(service.Name) is not null)
                .Select(service => YamlNodes.Map((Parts, YamlNodes.Map((service.Name, service.Own)))))
                .Aggregate(
                    project.Find(ExtensionKey) is YamlMap own ? Merge(root, ComponentKeys(own), MergeDepth) : root,
                    (all, part) => Merge(all, part, MergeDepth)
                )
        );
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

    /// <summary>Returns the host names, with their paths, of the routes in x-pryvd.</summary>
    public static IEnumerable<string> RouteNames(ComposeSection project) =>
        (((project.Peek(ExtensionKey) as YamlMap)?.Find("routes") as YamlMap)?.Entries ?? []).Select(route => route.Key.Value);

    /// <summary>Returns the port names that the routes in x-pryvd use, except for those that x-pryvd also declares.</summary>
    public static IEnumerable<string> UndeclaredRoutePorts(ComposeSection project)
    {
        var own = project.Peek(ExtensionKey) as YamlMap;
        return ((own?.Find("routes") as YamlMap)?.Entries ?? [])
            .Select(route => route.Value is YamlMap map ? map.Find("port") : route.Value)
            .OfType<YamlText>()
            .Select(port => port.Value)
            .Where(port => (own!.Find("ports") as YamlMap)?.Find(port) is null);
    }

    /// <summary>Returns the names of the ports to which the project's routes lead, except those of private routes.</summary>
    internal static IEnumerable<string> PublicRoutePorts(ComposeSection project) =>
        (((project.Peek(ExtensionKey) as YamlMap)?.Find("routes") as YamlMap)?.Entries ?? [])
            .Where(route => route.Value is not YamlMap keys || ComposeUnits.Flag(keys.Text("private")) != true)
            .Select(route => route.Value is YamlMap map ? map.Find("port") : route.Value)
            .OfType<YamlText>()
            .Select(port => port.Value);

    private static YamlMap Merge(YamlMap lower, YamlMap upper, int depth) =>
        depth == 0
            ? upper
            : lower with
            {
                Entries =
                [
                    .. lower.Entries.Select(entry =>
                        upper.Find(entry.Key.Value) is not { } other
                            ? entry
                            : KeyValuePair.Create(
                                entry.Key,
                                entry.Value is YamlMap one && other is YamlMap two
                                    ? Merge(one, two, entry.Key.Value == Parts ? MergeDepth + 1 : depth - 1)
                                    : other
                            )
                    ),
                    .. upper.Entries.Where(entry => lower.Find(entry.Key.Value) is null),
                ],
            };

    private static YamlMap ComponentKeys(YamlMap own) =>
        own with
        {
            Entries = [.. own.Entries.Where(entry => entry.Key.Value != NodeFolders)],
        };
}
