using Pryvd.Model.Fields;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Handles the <c>x-pryvd</c> extension, which compose ignores. It holds component file keys that have no compose equivalent: at
/// the top level for the component, and in a service for its part. This keeps the compose file the single source of truth.
/// </summary>
internal static class OwnKeys
{
    private const string Own = "x-pryvd";
    private const string Parts = "parts";

    /// <summary>Number of levels of a component or part that are merged. Deeper values are replaced.</summary>
    private const int Joins = 2;

    /// <summary>Merges the extension keys into a generated component. They take precedence over the generated values.</summary>
    /// <param name="component">The component file generated from the project.</param>
    /// <param name="project">The compose file, merged with its overrides.</param>
    public static string Into(string component, YamlMap project)
    {
        var services = project.Find("services") is YamlMap map ? map.Entries.Select(entry => (Name: entry.Key.Value, Own: (entry.Value as YamlMap)?.Find(Own) as YamlMap)).ToList() : [];
        if (project.Find(Own) is not YamlMap && services.TrueForAll(service => service.Own is null))
        {
            return component;
        }

        // A component that is too large to parse is returned unchanged and rejected later.
        if (YamlTreeReader.Read("", component).Documents is not [YamlMap whole])
        {
            return component;
        }

        var known = whole.Find(Parts) as YamlMap;
        return SpecText.Of(services.Where(service => service.Own is not null && known?.Find(service.Name) is not null)
            .Select(service => Nodes.Map((Parts, Nodes.Map((service.Name, service.Own)))))
            .Aggregate(project.Find(Own) is YamlMap own ? Joined(whole, own, Joins) : whole, (all, part) => Joined(all, part, Joins)));
    }

    /// <summary>
    /// Returns the position of a key that sets the component name, or null. The name must be the project's, because that
    /// identifies its containers.
    /// </summary>
    public static Place? Renamed(YamlMap project) =>
        (project.Find(Own) as YamlMap)?.Entries.Where(entry => entry.Key.Value == "component").Select(entry => (Place?)entry.Key.At).FirstOrDefault();

    private static YamlMap Joined(YamlMap lower, YamlMap upper, int depth) => depth == 0 ? upper : lower with
    {
        Entries =
        [
            .. lower.Entries.Select(entry => upper.Find(entry.Key.Value) is not { } other ? entry : KeyValuePair.Create(entry.Key, entry.Value is YamlMap one && other is YamlMap two
                ? Joined(one, two, entry.Key.Value == Parts ? Joins + 1 : depth - 1)
                : other)),
            .. upper.Entries.Where(entry => lower.Find(entry.Key.Value) is null),
        ],
    };
}
