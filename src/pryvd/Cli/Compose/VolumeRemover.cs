using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Compose;

/// <summary>
/// Carries out 'down -v' in two steps, so that it can be undone. The command deletes the project and notes its volumes. Only
/// the next deploy sets them aside. As under docker compose, mounted folders and external volumes keep their data.
/// </summary>
internal sealed class VolumeRemover(LocalProject project)
{
    public async Task RemoveAsync(Component component, bool yes)
    {
        var existing = await ExistingProject.LoadAsync(project.Call, project.Name);
        var record = existing.Record with { Removal = new VolumeRemoval(component.Version, [.. project.Model.OwnVolumes]) };
        var surviving = Surviving(record);
        var spec = Model.Components.SpecJson.Read(component.SpecJson);
        var isRecorded = spec.WithAllParts()
            .Parts.SelectMany(part => part.Folders.Values)
            .All(name => ExistingFolders.IsPrivate(name) || record.Sources.Values.Any(folder => folder.Name == name));
        if (!isRecorded || (surviving.Count > 0 && spec.HasDatabases))
        {
            throw CliException.Failed(
                $"The volumes of {project.Name} cannot be removed apart from its other data. Nothing was changed.",
                $"'{Suggestion.Delete.For(project.Name)} --purge' deletes all of its data, and 'pryvd compose down' none"
            );
        }

        await new UserEvacuation(project.Call, project.Name).NoteDeletionAsync(isPurge: false);
        var others = surviving.Count > 0 ? $" The data in {string.Join(", ", surviving)} stays." : "";
        await Question.Confirm(
            project.Call,
            yes,
            $"{project.Name} will be deleted, and its volumes will be empty at the next deploy.{others}"
        );
        await ProjectSecrets.SaveRecordAsync(project.Call, project.Name, existing, record);
        var reply = await DeleteAsync(
            new DeleteComponentRequest { Data = surviving.Count > 0 ? "" : "expires", IfVersion = component.Version }
        );
        project.Call.Output.Print(
            Formatting.JsonViews.Write(reply),
            $"{project.Name} is deleted. Until the next deploy, '{Suggestion.Rollback.For(project.Name)}' "
                + "restores it with its volumes."
        );
        Verbs.VarSet.PrintNotes(project.Call, reply.Notes);
    }

    /// <summary>Starts afresh if a deleted project has no data except for removed volumes. Returns whether it did.</summary>
    public async Task<bool> FinishAsync(ExistingProject existing)
    {
        if (existing.Record.Removal?.Version != existing.Version || Surviving(existing.Record).Count > 0)
        {
            return false;
        }

        await DeleteAsync(
            new DeleteComponentRequest
            {
                Data = "purged",
                KeepsCopies = true,
                IfVersion = existing.Version,
            }
        );
        Report.Note(
            project.Call.Terminal,
            $"{project.Name} starts with empty volumes. '{Suggestion.DataList.For(project.Name)}' shows how long the removed ones are kept, "
                + "and 'pryvd data restore ID' brings them back."
        );
        return true;
    }

    private static List<string> Surviving(ProjectRecord record) =>
        [
            .. record
                .Sources.Where(item =>
                    (item.Value.IsWritten || item.Value.IsDetached) && !record.Removal!.Volumes.Contains(item.Key.Split('/')[0])
                )
                .Select(item => item.Key),
        ];

    private async Task<WriteReply> DeleteAsync(DeleteComponentRequest request)
    {
        var call = project.Call;
        var reply = await call.Write(
            (id, options) =>
                call.Daemon.Components.DeleteComponentAsync(
                    new DeleteComponentRequest(request) { Name = project.Name, RequestId = id },
                    options
                )
        );
        await new EndWait(call, project.Name).Deleted();
        return reply;
    }
}
