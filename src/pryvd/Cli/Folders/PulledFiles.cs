using Pryvd.Cli.Client;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Folders;

/// <summary>Finds the files that a checkout has fetched from one project, and that a deploy would send to another namespace.</summary>
internal static class PulledFiles
{
    public static async Task<IReadOnlyList<string>> FindAsync(Call call, ImportedProject project, FolderSync folders)
    {
        var checkout = project.Record.Folder;
        if (!call.IsOutsideDefaultNamespace || !FetchRecord.ExistsIn(checkout))
        {
            return [];
        }

        var record = await FetchRecord.ForAsync(call, checkout, call.Qualify(project.Name));
        return Find(record, project, folders);
    }

    /// <param name="record">The record of the project that is deployed.</param>
    internal static List<string> Find(FetchRecord record, ImportedProject project, FolderSync folders)
    {
        var found = new List<string>();
        foreach (var mount in project.Folders.Where(FolderSync.IsSent).DistinctBy(mount => mount.Home))
        {
            var pulled = record
                .Others()
                .SelectMany(other => other.Read(mount.Home))
                .Where(file => file.Value is { IsFromCheckout: false, Fingerprint: not MountedFile.Absent })
                .Select(file => file.Key)
                .Distinct();
            if (folders.Folders.FirstOrDefault(folder => folder.Folder.Home == mount.Home)?.Plan is { } plan)
            {
                pulled = pulled.Intersect(plan.Changes.Select(edit => edit.Path));
            }
            else if (project.Record.Sources.GetValueOrDefault(mount.Source) is { IsDetached: true })
            {
                continue;
            }

            found.AddRange(
                pulled.Select(path => mount.Source + path).Where(path => File.Exists(Path.GetFullPath(path, record.Checkout)))
            );
        }

        return found;
    }
}
