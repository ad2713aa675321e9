using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Schema;

/// <summary>
/// Converts a spec to the YAML of a component file, omitting all defaults except the count. Parsing the result gives the same
/// spec.
/// </summary>
internal static class SpecYamlWriter
{
    public static YamlMap ToYaml(ComponentSpec spec) =>
        spec.Separate.Count > 0
            ? ToYaml(spec.WithAllParts())
            : ToYaml(KeyScope.Component, spec, spec.Ports, [ImageSpec.DefaultData]);

    /// <summary>
    /// Converts one service of a component to YAML. Its ports and hooks are taken from the parent component's spec, which stores
    /// them.
    /// </summary>
    public static YamlMap PartToYaml(ComponentSpec parent, PartSpec part) =>
        ToYaml(
            KeyScope.Part,
            new ComponentSpec(part) { Hooks = parent.Hooks.Where(hook => hook.Value.Part == part.Name).ToDictionary() },
            [.. parent.Ports.Where(port => port.Part == part.Name)],
            []
        );

    /// <summary>Converts the spec of a component or of one of its services to YAML.</summary>
    /// <param name="data">The default data paths of a container.</param>
    private static YamlMap ToYaml(KeyScope kind, ComponentSpec spec, IReadOnlyList<PortSpec> ports, IReadOnlyList<string> data)
    {
        var port = ports is [var only] ? only.Name : "";
        var defaults = SpecFields.Defaults(spec.Image is not null, spec.Schedule is not null) with
        {
            Image = new ImageSpec("", "", data),
        };
        var written = spec with
        {
            Checks = [.. spec.Checks.Select(check => CheckCodecs.WithoutPort(check, port))],
            Update = spec.Update is { Verify: { } verify } update
                ? update with
                {
                    Verify = CheckCodecs.WithoutPort(verify, port),
                }
                : spec.Update,
        };
        return YamlNodes.Map(
            from field in SpecFields.Keys(kind)
            where spec.Parts.Count == 0 || !SpecFields.ProcessKeys.Contains(field.Key!.Name)
            select (field.Key!.Name, field.Write(written, defaults))
        );
    }
}
