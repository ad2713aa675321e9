using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Folders;

/// <summary>Brings the local changes of a project's mounted folders and written files to its live data, once for each command.</summary>
internal sealed record FolderSync(IReadOnlyList<OutgoingFolder> Folders)
{
    public static readonly FolderSync None = new([]);

    /// <summary>Packs the folders that were not compared. Null if the command knows no deployed bundles.</summary>
    public BundlePacker? Packer { get; private init; }

    public IReadOnlyDictionary<string, LocalContent> Contents =>
        Folders.Where(item => item.Content is not null).ToDictionary(item => item.Folder.Source, item => item.Content!);

    /// <summary>The lines of the preview.</summary>
    public IEnumerable<string> Lines =>
        NamesOf(plan =>
                plan.Changes.Where(edit => edit.After is not (MountedFile.Absent or MountedFile.Folder)).Select(edit => edit.Path)
            )
            .Select(names => $"+ send {names}")
            .Concat(
                NamesOf(plan => plan.Changes.Where(edit => edit.After == MountedFile.Absent).Select(edit => edit.Path))
                    .Select(names => $"- delete {names}")
            );

    /// <summary>A folder outside the project's folder is never sent.</summary>
    public static bool IsSent(ImportedFolder folder) =>
        folder is { IsPath: true, IsUnsent: false } && (folder.IsFile || folder.Source.StartsWith('.'));

    /// <summary>Compares, and changes nothing.</summary>
    public static async Task<FolderSync> CompareAsync(
        Call call,
        AppliedProject project,
        ComposeEnvironment environment,
        ConflictChoice choice
    )
    {
        var mounts = project.Imported.Folders.Where(IsSent);
        var deployed = project.Existing.Versions.Take(1).SelectMany(version => version.Parts).SelectMany(part => part.Bundles);
        var packer = new BundlePacker(call, call.Qualify(project.Imported.Name), [.. deployed]);
        if (project.Existing.Versions.Count == 0 || !mounts.Any())
        {
            return None with { Packer = packer };
        }

        var checkout = project.Imported.Record.Folder;
        var record = FetchRecord.ExistsIn(checkout)
            ? await FetchRecord.ForAsync(call, checkout, call.Qualify(project.Imported.Name))
            : null;
        var folders = mounts
            .DistinctBy(item => item.Home)
            .Select(item => new OutgoingFolder(call, project, item, record, packer))
            .ToList();
        foreach (var folder in folders)
        {
            await folder.CompareAsync(choice, environment.ContentOf(folder.Folder.Source));
        }

        return new FolderSync(folders) { Packer = packer };
    }

    /// <summary>Says which local folders are not the live ones. Under docker compose they would be.</summary>
    public static void NoteLiveData(Call call, ProjectRecord record, IEnumerable<string> mounted)
    {
        var sources = record.Sources.Where(item =>
            item.Key is ['.' or '/', ..] && item.Value.IsWritten && mounted.Contains(item.Value.Name)
        );
        if (sources.Select(item => item.Key).ToList() is [_, ..] names)
        {
            Report.Note(
                call.Terminal,
                $"the live data of {string.Join(", ", names)} is in the cluster. 'pryvd data pull' fetches it, and 'pryvd data push' replaces it."
            );
        }
    }

    /// <summary>Returns the folders of some services.</summary>
    public FolderSync For(ImportedProject project, IEnumerable<string> services) =>
        new([
            .. Folders.Where(item =>
                project.Folders.Any(mount => mount.Home == item.Folder.Home && !mount.IsUnsent && services.Contains(mount.Part))
            ),
        ]);

    /// <exception cref="CliException">Both sides have changed a file, or the checkout has changed a database.</exception>
    public void RequireNoConflict()
    {
        if (Folders.FirstOrDefault(item => item.Plan is { Databases.Count: > 0 }) is { } first)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed, because a deploy sends no database, and these differ from the live ones: {string.Join(", ", NamesOf(plan => plan.Databases))}",
                $"'pryvd data push {first.Folder.Source}' replaces the live data with yours, and --prefer cluster keeps it"
            );
        }

        if (NamesOf(plan => plan.Conflicts).ToList() is [_, ..] conflicts)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed, because these files have changed both here and in the cluster: {string.Join(", ", conflicts)}",
                "--prefer local sends yours, and --prefer cluster keeps the live ones. 'pryvd data pull FOLDER --to DIR' fetches them for a comparison"
            );
        }
    }

    public async Task SendAsync(Call call)
    {
        foreach (var folder in Folders)
        {
            try
            {
                await folder.SendAsync();
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
            {
                throw CliException.Failed($"The changes in {folder.Folder.Source} were not sent: {failure.Message}");
            }

            if (folder.Obstacle is { } reason)
            {
                var effect = folder.Content is null ? "" : " Your changes in it are not sent; run the command again later.";
                Report.Note(
                    call.Terminal,
                    $"{folder.Folder.Source} was not compared with its live files: {Model.Sentence.WithPeriod(reason)}{effect}"
                );
            }
        }

        foreach (
            var names in NamesOf(plan =>
                plan.Changes.Where(edit => edit.IsForced && edit.Before != MountedFile.Absent).Select(edit => edit.Path)
            )
        )
        {
            Report.Note(
                call.Terminal,
                $"your version replaces the changes that were made in the cluster to {names}. They are saved in .pryvd-files/.replaced in the project's data folder."
            );
        }

        foreach (var names in NamesOf(plan => plan.Unsent))
        {
            Report.Note(
                call.Terminal,
                $"these differ from the live files, which stay as they are: {names}. 'pryvd data pull' or 'pryvd data push' makes them equal."
            );
        }

        foreach (var names in NamesOf(plan => plan.Yielded))
        {
            Report.Note(call.Terminal, $"your changes to {names} are not sent, and the next 'pryvd data pull' replaces them.");
        }
    }

    /// <summary>Returns one list of names for each folder that has such paths.</summary>
    private IEnumerable<string> NamesOf(Func<SendPlan, IEnumerable<string>> pathsOf) =>
        from folder in Folders
        where folder.Plan is not null
        let paths = pathsOf(folder.Plan!).Select(path => folder.Folder.Source + path).ToList()
        where paths.Count > 0
        select Visible.Sanitize(Formatting.Lines.Names(paths));
}
