namespace Pryvd.Specs.Compose;

/// <summary>
/// Predicts the errors with which the cluster would reject an imported component, such as values out of range. Images are checked
/// only when the component is applied.
/// </summary>
internal static class ImportValidator
{
    private static readonly ArtifactInfo AnyImage = new(new string('0', 64), 0, $"sha256:{new string('0', 64)}");

    /// <summary>Returns the error messages for a component file.</summary>
    /// <param name="templates">The text of the external files, by the path under which the component references them.</param>
    public static IEnumerable<string> Validate(string name, string yaml, IReadOnlyDictionary<string, string>? templates = null)
    {
        var images = SpecFiles.Contents(yaml).ToDictionary(image => image.Name, _ => AnyImage, StringComparer.Ordinal);
        var file = new SpecFile(name, yaml, images);
        return SpecFiles
            .Read([templates is null ? file : file with { Templates = templates }])
            .Faults.Select(fault => $"the cluster would refuse this component: {fault.Message}");
    }
}
