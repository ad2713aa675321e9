using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Compose;

/// <summary>Deploys some services of a project for 'up', 'create' and 'run', and leaves the others as they are.</summary>
internal sealed record ProjectDeployer(LocalProject Project, ImageOptions Images, DeployConsent Consent, bool RemovesOrphans)
{
    /// <summary>Whether deployed services keep their settings.</summary>
    public bool NoRecreate { get; init; }

    public ConflictChoice Choice { get; init; } = ConflictChoice.None;

    /// <param name="updated">The services that get the settings of the files.</param>
    /// <param name="started">Those of them that must run afterwards.</param>
    /// <returns>The project before the deploy, or null if it is new.</returns>
    public async Task<Component?> DeployAsync(IReadOnlyList<string> updated, IReadOnlyList<string> started)
    {
        var call = Project.Call;
        var before = (await Project.Services.FindAsync())?.Component;
        var deployed = before is null ? [] : ProjectServices.NamesIn(before);
        var converted = await ConvertedProject.LoadAsync(Project, updated.Union(deployed), Choice, Consent.ClosePorts);
        if (before is null && await new VolumeRemover(Project).FinishAsync(converted.Applied.Existing))
        {
            converted = await ConvertedProject.LoadAsync(Project, updated, Choice, Consent.ClosePorts);
        }

        ProjectFile.PrintNotes(call, converted.Imported);

        // A new project gets all its services at once, because adding one later restarts the others.
        List<string> changed = [.. before is null ? Project.Select().Union(updated) : updated.Except(NoRecreate ? deployed : [])];
        await converted.Applied.ConfirmAsync(call, Consent, changed);
        var retained = Retained(deployed);
        var unscaled = converted
            .Details(changed)
            .Where(service => service.IsScaledToZero)
            .Select(service => service.Name)
            .ToList();
        var unstarted = changed
            .Except(deployed)
            .Union(converted.Applied.Existing.Record.Unstarted ?? [])
            .Except(updated)
            .Union(unscaled);
        started = [.. started.Except(unscaled)];
        var start = new ServiceStart(call, Project.Name, before, started)
        {
            Created = [.. changed.Except(deployed).Except(started).Union(unscaled)],
            IsPartial = changed.Union(retained).Except(started).Any(),
            Servers = [.. converted.Details(started).Where(service => service.HasPorts).Select(service => service.Name)],
        };
        var flow = new ApplyFlow(call, await converted.ToFilesAsync(changed, retained, Images, [.. unstarted]))
        {
            IsVerbose = false,
            Start = start,
            RequiresData = !Consent.WithoutData,
            AsksAfterHalt = !Consent.Yes,
            MayChangeMajor = Consent.PostgresMajor,
        };
        await flow.Run(yes: true, isDetached: false, ifVersion: null);
        return before;
    }

    private IReadOnlyList<string> Retained(IReadOnlyList<string> deployed)
    {
        var orphans = deployed.Except(Project.AllServices).ToList();
        if (RemovesOrphans || orphans.Count == 0)
        {
            return [.. deployed.Except(orphans)];
        }

        Report.Note(
            Project.Call.Terminal,
            $"these services are no longer in the file, and stay until you add --remove-orphans: {Lines.Names([.. orphans])}."
        );
        return deployed;
    }
}
