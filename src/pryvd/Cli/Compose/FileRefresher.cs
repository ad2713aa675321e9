using System.CommandLine;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Compose;

/// <summary>
/// Gives the services of 'start' and 'restart' the edits of their mounted files. As under docker compose, their images and
/// settings stay.
/// </summary>
internal sealed class FileRefresher
{
    private readonly Option<string> _prefer = ConflictChoice.Option();
    private readonly Option<bool> _yes = Flags.Yes();

    public Verb AddTo(Verb verb)
    {
        verb.Add(_prefer);
        verb.Add(_yes);
        return verb;
    }

    /// <returns>Whether a new version was deployed, which restarts the running services whose files have changed.</returns>
    /// <exception cref="CliException">Both sides have changed a file, or the update has failed.</exception>
    public async Task<bool> RunAsync(LocalProject project, Component current, IEnumerable<string> services)
    {
        var deployed = ProjectServices.NamesIn(current);
        var named = project
            .Model.Services.Where(service => service.HasFiles)
            .Select(service => service.Name)
            .Intersect(services)
            .Intersect(deployed)
            .ToList();
        if (named.Count == 0)
        {
            return false;
        }

        using var call = project.Call.ToStandardError();
        var choice = new ConflictChoice(call.Value(_prefer));
        if (await PrepareAsync(project with { Call = call }, choice, call.Value(_yes), named, deployed) is not var (files, plan))
        {
            return false;
        }

        var folders = files.Secrets.Project!.Folders;
        if (ComponentFormatter.Changes(plan))
        {
            await new ApplyFlow(call, files) { IsVerbose = false }.Run(yes: true, isDetached: false, ifVersion: null);
            return true;
        }

        folders.RequireNoConflict();
        await folders.SendAsync(call);
        return false;
    }

    private static bool HasSameFolders(ConvertedProject converted, string service) =>
        converted.Imported.Folders.Where(folder => folder.Part == service).ToList() is var mounts
        && converted.Applied.Existing.Versions[0].Parts.First(part => part.Name == service).Folders is var deployed
        && deployed.All(folder =>
            mounts.Exists(mount => mount.Home == folder.Value)
            || !converted.Imported.Record.Sources.Values.Any(known => known.Name == folder.Value)
        )
        && mounts.TrueForAll(mount => deployed.GetValueOrDefault(mount.Target) == mount.Home);

    /// <summary>Returns null if the files cannot be sent. A service must still start then, as it was deployed.</summary>
    private static async Task<(ComponentFiles Files, PlanComponentsReply Plan)?> PrepareAsync(
        LocalProject project,
        ConflictChoice choice,
        bool yes,
        List<string> named,
        IReadOnlyList<string> deployed
    )
    {
        string? obstacle;
        try
        {
            var converted = await ConvertedProject.LoadAsync(project, deployed.Intersect(project.AllServices), choice);
            obstacle = FindObstacle(converted, named, yes);
            if (obstacle is null)
            {
                var files = await converted.ToRefreshAsync(named, deployed);
                return (files, await new ApplyFlow(project.Call, files).Plan());
            }
        }
        catch (Exception failure)
            when (failure
                    is CliException { ExitCode: ExitCode.Failed }
                        or RpcException
                        {
                            StatusCode: StatusCode.InvalidArgument or StatusCode.PermissionDenied or StatusCode.FailedPrecondition
                        }
            )
        {
            obstacle = (failure as RpcException)?.Status.Detail ?? failure.Message;
        }

        Report.Note(
            project.Call.Terminal,
            $"edits of mounted files are not sent: {Model.Sentence.WithPeriod(obstacle)} 'pryvd compose up -d' sends them."
        );
        return null;
    }

    private static string? FindObstacle(ConvertedProject converted, List<string> named, bool yes)
    {
        if (converted.Applied.HasOtherOrigin && !yes)
        {
            return "the project was last deployed from another folder, and --yes is not given";
        }

        if (
            (
                converted.Applied.DescribeUnset(named) ?? converted.Applied.DescribeShared() ?? converted.Applied.DescribePulled()
            ) is
            { } risk
        )
        {
            return risk;
        }

        if (converted.Imported.MissingData is [var missing, ..])
        {
            return missing.Advice;
        }

        return named.Find(service => !HasSameFolders(converted, service)) is { } changed
            ? $"the mounts of {changed} have changed"
            : null;
    }
}
