using Pryvd.Cli.Client;
using Pryvd.Cli.Compose;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Folders;

/// <summary>A mounted folder, written file or volume that 'data pull' or 'data push' works on.</summary>
/// <param name="Name">As the user knows it.</param>
/// <param name="Folder">Its name in the project's data.</param>
/// <param name="OwnPath">The local path that the project mounts, or null for a volume.</param>
internal sealed record DataTarget(string Name, string Folder, string? OwnPath)
{
    public bool IsDetached { get; private init; }

    /// <summary>Finds a path, a volume by either of its names, or SERVICE:PATH.</summary>
    /// <exception cref="CliException">The project has no such data.</exception>
    public static DataTarget Find(LocalProject project, ExistingProject existing, string name)
    {
        var all = All(project, existing).ToList();
        if (Verbs.CpVerb.Parse(name) is ({ } service, var path))
        {
            var part = existing.Versions[0].Parts.FirstOrDefault(item => item.Name == service);
            var folder =
                part is not null && HomePath.IsValid(path) && path.StartsWith('/')
                    ? HomePath.ForContainer(part.Folders, service, path)
                    : throw new CliException(
                        ExitCode.NotFound,
                        $"{name} is no absolute path in a deployed service of {project.Name}."
                    );
            return all.Find(target => target.Folder == folder) ?? new DataTarget(name, folder, OwnPath: null);
        }

        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(name));
        return all.Find(target => target.OwnPath is null && target.Name == project.Model.VolumeNameOf(name))
            ?? all.Find(target => target.OwnPath is null ? target.Name == name : target.OwnPath == full)
            ?? throw new CliException(
                ExitCode.NotFound,
                $"{project.Name} has no writable folder or volume '{name}'.",
                all.Count > 0
                    ? $"it has {string.Join(", ", all.Select(target => target.Name))}"
                    : "name an anonymous volume as SERVICE:PATH"
            );
    }

    /// <summary>Returns the project's folders and volumes, also those that it no longer mounts.</summary>
    public static IEnumerable<DataTarget> All(LocalProject project, ExistingProject existing) =>
        from source in existing.Record.AfterRollback(existing.Versions[0]).Sources
        let isVolume = source.Key.StartsWith(FolderNames.VolumePrefix, StringComparison.Ordinal)
        where isVolume || source.Key is ['.' or '/', ..] || Path.IsPathRooted(source.Key)
        select isVolume
            ? new DataTarget(source.Key[FolderNames.VolumePrefix.Length..], source.Value.Name, OwnPath: null)
            : new DataTarget(
                source.Key,
                source.Value.Name,
                Path.TrimEndingDirectorySeparator(Path.GetFullPath(source.Key, project.Selection.Folder!))
            )
            {
                IsDetached = source.Value.IsDetached,
            };

    public static async Task<ExistingProject> LoadProjectAsync(LocalProject project)
    {
        var current = await project.RequireDeployedAsync();
        return SpecJson.Read(current.Component.SpecJson).Count > 1
            ? throw CliException.Failed($"{project.Name} has several instances, each with its own data.", "use 'pryvd cp'")
            : await ExistingProject.LoadAsync(project.Call, project.Name);
    }

    /// <summary>Returns the replicated database that owns the folder, or null. Its files are valid only under pryvd.</summary>
    public string? DatabaseIn(ExistingProject existing) =>
        existing
            .Versions[0]
            .Parts.FirstOrDefault(part => (part.IsReplicated || part.Archives) && HomePath.IsUsedBy(part, Folder))
            ?.Name;

    /// <exception cref="CliException">The folder belongs to a replicated database, or a node is too old.</exception>
    public async Task<LiveFolder> ReadAsync(LocalProject project, ExistingProject existing, bool measures)
    {
        if (DatabaseIn(existing) is { } database)
        {
            throw CliException.Failed(
                $"{Name} belongs to {database}, which has replicas or an archive, so only its server may open it.",
                $"use a dump: 'pryvd compose exec -T {database} pg_dumpall', and psql to load one"
            );
        }

        return await LiveFolder.ReadAsync(project.Call, project.Name, Folder, measures);
    }

    /// <param name="chosen">The value of the option, or null.</param>
    /// <exception cref="CliException">A volume has no local path.</exception>
    public string LocalPathOf(string? chosen, string option) =>
        chosen is not null
            ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(chosen))
            : OwnPath
                ?? throw CliException.Usage(
                    $"{Name} is a volume, so it has no folder on this machine.",
                    $"name one with {option}"
                );

    public Task<FetchRecord> RecordAsync(LocalProject project, string localPath) =>
        FetchRecord.ForAsync(project.Call, project.Selection.Folder!, project.Name, localPath == OwnPath ? "" : $"\n{localPath}");
}
