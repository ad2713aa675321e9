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

    /// <summary>The names of the possible keys that are new in a namespace, and that the project also has in production.</summary>
    public IReadOnlyList<string> SharedSecrets { get; init; } = [];

    /// <summary>The local files that were fetched from another namespace, and that the deploy would send.</summary>
    public IReadOnlyList<string> PulledFiles { get; init; } = [];

    /// <summary>Whether the project was last deployed from another checkout, or another project has its name.</summary>
    public bool HasOtherOrigin => IsOtherProject || Existing.IsFromElsewhere(Imported.Record.Machine, Imported.Record.Folder);

    private bool IsOtherProject => Existing.IsOtherProject(Imported.Record.Machine, Imported.Record.Folder, Imported.Services);

    private string OriginWarning =>
        (IsOtherProject ? Existing.Describe(Imported.Name) : $"{Imported.Name} was last applied from {Existing.Origin}")
        + $". The project in {Imported.Record.Folder} on {Imported.Record.Machine} replaces the existing component and gets its "
        + "data. If this is a different project, give it another name with 'name:' at the top of the compose file.";

    /// <summary>Stops a deploy that would lose or leak something, unless the user has allowed that very risk.</summary>
    /// <param name="changed">The services that get the settings of the files.</param>
    /// <exception cref="CliException">A flag is missing, or the user declined.</exception>
    public async Task ConfirmAsync(Call call, DeployConsent consent, IEnumerable<string> changed)
    {
        if (Imported.MissingData.Count > 0 && !consent.WithoutData)
        {
            throw CliException.Failed(
                "Nothing was changed, because these services would start without their existing compose "
                    + $"data:\n{string.Join('\n', Imported.MissingData)}",
                "to continue without this data, add --without-data"
            );
        }

        if (IsOtherProject && !consent.Replace && (consent.Yes || !call.Terminal.CanPrompt))
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed, because {Existing.Describe(Imported.Name)}.",
                "give this project another name with 'name:' at the top of the compose file. --replace removes those services, and gives their data to yours"
            );
        }

        if (DescribeUnset(changed) is { } unset && !consent.UnsetSecrets)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed, because {unset}.",
                "set them in .env or in your environment. To give the deployed values up, add --unset-secrets"
            );
        }

        if (DescribeShared() is { } shared && !consent.ShareSecrets)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed, because {shared}.",
                $"put other values into .env.{call.Namespace} or into variables of the namespace, or add --share-secrets"
            );
        }

        if (DescribePulled() is { } pulled && !consent.WithPersonalData)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed, because {pulled}.",
                "delete them here, or deploy from another checkout. To send them, add --with-personal-data"
            );
        }

        Warn(call, changed);
        if (HasOtherOrigin)
        {
            await Question.Confirm(call, consent.Yes || consent.Replace, $"{Imported.Name} will be replaced.");
        }
    }

    /// <inheritdoc cref="ConfirmAsync" path="/param"/>
    public void Warn(Call call, IEnumerable<string> changed)
    {
        string?[] risks = [HasOtherOrigin ? OriginWarning : null, DescribeUnset(changed), DescribeShared(), DescribePulled()];
        foreach (var warning in Imported.MissingData.Select(note => note.ToString()).Concat(risks.OfType<string>()))
        {
            call.Terminal.Error.WriteLine($"warning: {Visible.Sanitize(warning)}");
        }
    }

    /// <summary>Returns null if the services keep all their secrets.</summary>
    public string? DescribeUnset(IEnumerable<string> changed) =>
        !Existing.IsDeleted && changed.SelectMany(service => Imported.UnsetSecrets[service]).Distinct().ToList() is [_, ..] names
            ? $"{Imported.Name} is deployed with secret values for variables that are now unset or empty: {string.Join(", ", names)}"
            : null;

    public string? DescribeShared() =>
        SharedSecrets.Count > 0
            ? $"the namespace would get values of production that may be passwords or keys: {string.Join(", ", SharedSecrets)}"
            : null;

    public string? DescribePulled() =>
        PulledFiles.Count > 0
            ? $"the namespace would get files that were fetched from production or another namespace: {Visible.Sanitize(Lines.Names([.. PulledFiles]))}"
            : null;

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
