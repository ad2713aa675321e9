using Pryv.V1;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// Tells where the absolute paths of a compose project lead, and keeps an empty folder from replacing one of a node.
/// </summary>
internal sealed class NodeFolderCheck(AppliedProject project)
{
    /// <summary>The paths that become part of the project's data with this deploy.</summary>
    private IEnumerable<ImportedFolder> NewFolders =>
        project
            .Imported.Folders.Where(folder => folder is { IsPath: true, Source: ['/', ..] } && !IsDeployed(folder))
            .DistinctBy(folder => folder.Source);

    public IEnumerable<string> Paths => NewFolders.Select(folder => folder.Source).Union(project.Imported.NodeFolders);

    public IEnumerable<string> Notes =>
        NewFolders.Select(folder =>
            $"{folder.Source} of the nodes is not used. {folder.Part} gets the new, empty folder "
            + $"{folder.Home} in the project's data instead."
        );

    /// <exception cref="CliException">A service would not see the data that a node has at one of the paths.</exception>
    public void Require(PlanComponentsReply plan)
    {
        var used = plan.NodePaths.Where(found => found.InUse).ToLookup(found => found.Path, found => found.Node);
        if (NewFolders.FirstOrDefault(folder => used.Contains(folder.Source)) is { } hidden)
        {
            throw CliException.Failed(
                $"Nothing was changed: {hidden.Source} has data or a mount on {string.Join(", ", used[hidden.Source])}, "
                    + $"but {hidden.Part} would get an empty folder.",
                "to use it in place, without failover or backups, add "
                    + $"'x-pryvd: {{ node_folders: [{hidden.Source}] }}' at the top of "
                    + "the file. To import it, run 'pryvd compose create --without-data', and then on that node "
                    + $"'pryvd cp {hidden.Source}/. {project.Imported.Name}/{hidden.Part}:{hidden.Target}'"
            );
        }

        var lacking = plan.NodePaths.FirstOrDefault(found => !found.InUse && used.Contains(found.Path));
        if (lacking is not null && project.Imported.Spec is not { Constraints.Count: > 0 })
        {
            throw CliException.Failed(
                $"Nothing was changed: the project could start on {lacking.Node}, where {lacking.Path} is empty or missing.",
                $"add 'constraints: [{{ tag: node, is: [{string.Join(", ", used[lacking.Path])}] }}]' "
                    + "to x-pryvd at the top of the file"
            );
        }
    }

    private bool IsDeployed(ImportedFolder folder) =>
        project.Existing.Record.Sources.ContainsKey(folder.Source)
        || project.Existing.Versions.SelectMany(version => version.Parts).Any(part => part.Folders.Values.Contains(folder.Home));
}
