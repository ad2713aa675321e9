using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Schema;
using Pryvd.Specs;

namespace Pryvd.Operations;

/// <summary>Converts between a component's document and the file that the API carries.</summary>
internal static class ComponentFileCodec
{
    private const int MaxNameLength = 256;

    /// <summary>Returns the file of an imported compose project. Its errors are reported at the lines of the compose files.</summary>
    /// <param name="main">The name of the main compose file.</param>
    public static ComponentFile Encode(string main, YamlMap document, bool namesHome)
    {
        var yaml = new SpecYaml(document);
        return new ComponentFile
        {
            Name = $"{main} as a component",
            ComposeFile = main,
            Yaml = yaml.Text,
            FromCompose = true,
            NamesHome = namesHome,
            Origins =
            {
                yaml.Origins.Select(at => new LineOrigin
                {
                    File = at.File ?? "",
                    Line = at.Line,
                    Column = at.Column,
                }),
            },
        };
    }

    public static SpecFile Decode(ComponentFile file) =>
        new(
            Clip.To(file.Name, MaxNameLength),
            file.Yaml,
            file.Artifacts.ToDictionary(
                item => item.Key,
                item => new ArtifactInfo(item.Value.Sha256, item.Value.Size, item.Value.ImageId, item.Value.StopSignal)
                {
                    HealthCheck = item.Value.HealthCheck,
                    BaseSha256 = item.Value.BaseSha256,
                    BaseSize = item.Value.BaseSize,
                },
                StringComparer.Ordinal
            )
        )
        {
            Templates = file.Templates,
            InheritsImageChecks = file.FromCompose,
            Origins =
            [
                .. file.Origins.Select(at => new SourcePosition(at.Line, at.Column)
                {
                    File = Clip.To(at.File.Length > 0 ? at.File : file.ComposeFile, MaxNameLength),
                }),
            ],
        };
}
