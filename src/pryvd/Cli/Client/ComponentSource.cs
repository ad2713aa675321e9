using Pryv.V1;
using Pryvd.Model.Schema;
using Pryvd.Operations;
using Pryvd.Specs;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>A file for the cluster, before its artifacts and templates are added.</summary>
/// <param name="Path">The path to which the paths in the documents are relative.</param>
internal sealed record ComponentSource(string Path, ComponentFile File, IReadOnlyList<YamlMap> Documents)
{
    public static ComponentSource FromText(string path, string yaml) =>
        new(path, new ComponentFile { Name = path, Yaml = yaml }, SpecFiles.Parse(yaml));

    public static ComponentSource FromProject(ComposeSelection selection, ImportedProject project) =>
        new(
            selection.InFolder(selection.Files[0]),
            ComponentFileCodec.Encode(selection.MainName, project.Document, project.NamesHome),
            [project.Document]
        );
}
