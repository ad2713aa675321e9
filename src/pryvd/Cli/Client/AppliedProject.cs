using System.Text.Json;
using Pryv.V1;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Formatting;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// A compose project that is about to be applied, with checks that protect its data. The checks use a stored record of where the
/// project came from and which data folders it uses. That record is a cluster variable, so it survives deleting or rolling back
/// the component.
/// </summary>
internal sealed record AppliedProject(ImportedProject Imported, ExistingProject Existing)
{
    public const string RecordKey = Commands.ProjectVariables.RecordKey;

    public FolderSync Folders { get; init; } = FolderSync.None;

    /// <summary>
    /// A warning that this compose project replaces a different project with the same name. Null if it does not.
    /// </summary>
    public string? OriginWarning
    {
        get
        {
            var (before, now) = (Existing.Record, Imported.Record);
            var consequence =
                $"The project in {now.Folder} on {now.Machine} replaces the existing component and gets its data. If "
                + "this is a different project, give it another name with 'name:' at the top of the compose file.";
            if (before.Folder.Length > 0)
            {
                return (before.Machine, before.Folder) == (now.Machine, now.Folder)
                    ? null
                    : $"{Imported.Name} was last applied from {before.Folder} on {before.Machine}. {consequence}";
            }

            var parts = Existing.Versions is [var current, ..] ? current.ProcessSpecs.Select(part => part.Name).ToList() : [];
            return parts.Count == 0 || parts.Intersect(Imported.Services, StringComparer.Ordinal).Any()
                ? null
                : $"{Imported.Name} already exists with other services: {string.Join(", ", parts)}. {consequence}";
        }
    }

    /// <summary>
    /// Asks the user for confirmation if this compose project would replace a different project with the same name. Fails if
    /// services would start without their existing data, unless the user has accepted starting without it.
    /// </summary>
    /// <exception cref="CliException">Services would not see their data, or the user declined.</exception>
    public async Task ConfirmAsync(Call call, bool yes, bool withoutData)
    {
        if (Imported.MissingData.Count > 0 && !withoutData)
        {
            throw CliException.Failed(
                "Nothing was changed, because these services would start without their existing compose "
                    + $"data:\n{string.Join('\n', Imported.MissingData)}",
                "to continue without this data, add --without-data"
            );
        }

        Warn(call);
        if (OriginWarning is not null)
        {
            await Question.Confirm(call, yes, $"{Imported.Name} will be replaced.");
        }
    }

    public void Warn(Call call)
    {
        var warnings = Imported.MissingData.Select(note => note.ToString()).Append(OriginWarning).OfType<string>();
        warnings.ToList().ForEach(warning => call.Terminal.Error.WriteLine($"warning: {Visible.Sanitize(warning)}"));
    }

    /// <exception cref="CliException">The stored project record is damaged.</exception>
    public static ProjectRecord Read(Var record)
    {
        try
        {
            return ProjectRecord.Parse(record.Json);
        }
        catch (JsonException damage)
        {
            throw CliException.Failed(
                $"The variable {RecordKey} of {record.Scope}, which records the location of the project's data, cannot "
                    + $"be read: {damage.Message}",
                $"restore it with 'pryvd var rollback {RecordKey} --scope {record.Scope}'"
            );
        }
    }
}
