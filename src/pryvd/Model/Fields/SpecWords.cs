using Pryvd.Model.Components;

namespace Pryvd.Model.Fields;

/// <summary>
/// Converts a spec to the YAML of a component file, omitting all defaults except the count. Parsing the result gives the same
/// spec.
/// </summary>
internal static class SpecWords
{
    public static YamlMap Of(ComponentSpec spec) => Of(KeyOf.Component, spec, spec.Ports, [ImageSpec.DefaultData]);

    /// <summary>Converts a part. Its ports and hooks are stored with the component.</summary>
    public static YamlMap OfPart(ComponentSpec whole, ComponentSpec part) =>
        Of(KeyOf.Part, part with { Hooks = whole.Hooks.Where(hook => hook.Value.Part == part.Name).ToDictionary() }, [.. whole.Ports.Where(port => port.Part == part.Name)], []);

    /// <summary>Converts a component or a part.</summary>
    /// <param name="data">The default data paths of a container.</param>
    private static YamlMap Of(KeyOf kind, ComponentSpec spec, IReadOnlyList<PortSpec> ports, IReadOnlyList<string> data)
    {
        var port = ports is [var only] ? only.Name : "";
        var standard = SpecFields.Standard(spec.Image is not null, spec.Schedule is not null) with { Image = new ImageSpec("", "", data) };
        var said = spec with
        {
            Checks = [.. spec.Checks.Select(check => Checks.WithoutPort(check, port))],
            Update = spec.Update is { Verify: { } verify } update ? update with { Verify = Checks.WithoutPort(verify, port) } : spec.Update,
        };
        return Nodes.Map(
            from field in SpecFields.Keys(kind)
            where spec.Parts.Count == 0 || !SpecFields.OfPrograms.Contains(field.Key!.Name)
            select (field.Key!.Name, field.Write(said, standard)));
    }
}
