using Pryvd.Cli.Client;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Compose;

/// <summary>
/// Keeps a one-off container from reading an earlier file, such as a dump, in place of the one that the user has put into a mount.
/// </summary>
internal sealed class RunInputs(LocalProject project, AppliedProject applied)
{
    /// <summary>Checks the mounts of the command line, and the folders that no command sends. Call this after sending.</summary>
    /// <param name="mounts">The values of --volume.</param>
    /// <exception cref="CliException">A file has changed on this machine, and the cluster has other content.</exception>
    public async Task RequireSentAsync(string service, IReadOnlyList<string> mounts)
    {
        foreach (var folder in applied.Imported.Folders.Where(folder => folder.Part == service && folder.IsPath))
        {
            // A detached folder holds the outdated files from before a take-over.
            var isNeverSent =
                !folder.Source.StartsWith('.')
                && applied.Imported.Record.Sources.GetValueOrDefault(folder.Source) is { IsDetached: false };
            var isNamed = mounts.Any(mount => mount.Split(':').Skip(1).Any(field => field.TrimEnd('/') == folder.Target));
            if ((isNamed || isNeverSent) && await FindUnsentAsync(folder) is [_, ..] paths)
            {
                throw new CliException(
                    ExitCode.Conflict,
                    $"The command was not run, because the cluster has other content than these files: {Lines.Names(paths)}",
                    $"'pryvd data push {folder.Source}' sends yours, and --without-data runs the command with the cluster's"
                );
            }
        }
    }

    private async Task<List<string>> FindUnsentAsync(ImportedFolder folder)
    {
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder.Source, project.Selection.Folder!));
        if (LocalBundle.Inspect(path).Files == 0)
        {
            return [];
        }

        // A new folder or file starts with the local content.
        var live = await LiveFolder.ReadAsync(project.Call, project.Name, folder.Home);
        if (!live.Exists)
        {
            return [];
        }

        var fetched = FetchRecord.ExistsIn(project.Selection.Folder!)
            ? (await FetchRecord.ForAsync(project.Call, project.Selection.Folder!, project.Name)).Read(folder.Home)
            : [];
        var states = new FolderStates(LocalFile.Scan(path, LocalFile.HashesOf(project.Call.Terminal, path)), live.Sent, fetched);
        var edited = states.Local.Where(file =>
            file.Value.Fingerprint != MountedFile.Folder && states.Describe(file.Key).IsChangedLocally
        );
        var found = await live.ReadAsync(edited.Select(file => file.Key));
        return
        [
            .. found.Where(file => file.Value != states.Local[file.Key].Fingerprint).Select(file => folder.Source + file.Key),
        ];
    }
}
