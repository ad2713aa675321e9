using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Schema;
using Pryvd.Rpc;
using Pryvd.Specs;
using Pryvd.Specs.Yaml;

namespace Pryvd.Operations;

/// <summary>Converts between a component's document and the file that the API carries.</summary>
internal static class ComponentFileCodec
{
    private const int MaxNameLength = 256;

    /// <summary>Returns the file of an imported compose project. Its errors are reported at the lines of the compose files.</summary>
    /// <param name="main">The name of the main compose file.</param>
    public static ComponentFile Encode(string main, YamlMap document, bool namesHome)
    {
        var encoded = DocumentCodec.Encode(document);
        return new ComponentFile
        {
            Name = $"{main} as a component",
            ComposeFile = main,
            Document = encoded,
            Yaml = SpecYaml.Format(new DocumentCodec(main).Decode(encoded)),
            FromCompose = true,
            NamesHome = namesHome,
        };
    }

    /// <exception cref="Grpc.Core.RpcException">The file has a document that is malformed or too large.</exception>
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
            Document = file.Document is null ? null : DecodeDocument(file),
        };

    /// <summary>A node of 0.10 checks or applies the text, so the caller's rights are checked in vain if the two may differ.</summary>
    private static YamlMap DecodeDocument(ComponentFile file)
    {
        var main = Clip.To(file.ComposeFile, MaxNameLength);
        if (file.Yaml.Length > YamlTreeReader.MaxCharacters)
        {
            throw Errors.Invalid(
                $"{main}: its component has {file.Yaml.Length} characters, but the limit is {YamlTreeReader.MaxCharacters}. Split the project."
            );
        }

        var document = new DocumentCodec(main).Decode(file.Document);
        return SpecYaml.Format(document) == file.Yaml
            ? document
            : throw Errors.Invalid($"{main}: 'yaml' differs from 'document'. Send only 'yaml'.");
    }
}
