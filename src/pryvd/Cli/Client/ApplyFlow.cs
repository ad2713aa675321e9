using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Messages;
using Pryvd.Model.Namespaces;

namespace Pryvd.Cli.Client;

/// <summary>
/// Applies component files or rolls back to a previous version: shows the plan, asks for confirmation, applies the change and
/// waits until all instances are healthy.
/// </summary>
/// <param name="files">The component files to apply. Empty for a rollback.</param>
/// <param name="previous">The version to roll back to, or null to apply files.</param>
internal sealed class ApplyFlow(Call call, ComponentFiles files, FormerVersion? previous = null)
{
    /// <summary>How long to wait for a node to report the effect of a change that does not restart the instance.</summary>
    public static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(1);

    /// <summary>The daemon spends up to half of this time on copying the data for a restore point.</summary>
    private static readonly TimeSpan ApplyTimeout = Call.DefaultLongTimeout;

    /// <summary>Whether a compose project gets the full plan and the progress of each instance, as a component file does.</summary>
    public bool IsVerbose { get; init; } = true;

    /// <summary>The services of a compose project that must run afterwards. Null leaves stopped ones as they are.</summary>
    public ServiceStart? Start { get; init; }

    /// <summary>Whether to refuse a project whose services would miss the data that a node has at a mounted path.</summary>
    public bool RequiresData { get; init; }

    /// <summary>Whether a user at a terminal is asked what to do if a project's update halts.</summary>
    public bool AsksAfterHalt { get; init; }

    /// <summary>Whether PostgreSQL may get another major version without a question of its own.</summary>
    public bool MayChangeMajor { get; init; }

    /// <summary>The git commit that the files come from, or empty.</summary>
    public string Commit { get; init; } = "";

    private FolderSync Folders => files.Secrets.Project?.Folders ?? FolderSync.None;

    /// <summary>The changes that the plan of the components does not show.</summary>
    private IEnumerable<string> OtherLines => Folders.Lines.Concat(Start?.Lines ?? []);

    private string Namespace =>
        previous is not null && NamespaceName.IsQualified(previous.Component)
            ? NamespaceName.OfComponent(previous.Component)
            : call.Namespace ?? "";

    /// <param name="yes">Skips the confirmation.</param>
    /// <param name="isDetached">Returns without waiting for the instances.</param>
    /// <param name="ifVersion">
    /// Apply the change only if the component is currently at this version. The request must then contain only one component. If
    /// null, the component must still be at the version that was used for the plan.
    /// </param>
    public async Task Run(bool yes, bool isDetached, long? ifVersion)
    {
        var plan = await Plan();
        Folders.RequireNoConflict();
        var report = await ShortReportAsync(plan);
        if (!yes)
        {
            Show(Describe(plan.Components, plan, report));
            await Confirm(plan);
            await OfferToMoveUsersAsync(plan);
        }
        else if (!MayChangeMajor)
        {
            await ConfirmMajorChangesAsync(plan);
        }

        await new ArtifactUpload(call).Upload(files);
        if (ifVersion is null || ifVersion == files.Secrets.Project?.Existing.Version)
        {
            await Folders.SendAsync(call);
        }

        var change = await files.Secrets.PrepareAsync(call);
        change?.Services = Start?.Change;
        var reply = await Apply(plan, ifVersion, change);
        await (Start?.StartProjectAsync() ?? Task.CompletedTask);
        if (yes)
        {
            Show(Describe(reply.Components, plan, report));
        }

        if (Start is not null && report is not null && reply.Components.Any(diff => diff.Change != "unchanged"))
        {
            await ProjectTerms.UseAsync(call, files.Secrets.Component);
        }

        reply.Notes.ToList().ForEach(note => Report.Note(call.Terminal, note));
        if (files.Secrets.Project?.Imported is { } imported)
        {
            FolderSync.NoteLiveData(call, imported.Record, imported.Folders.Select(folder => folder.Home));
        }

        var created = reply
            .Components.Where(diff => diff.Change == "new" && Start is not { StartsNothing: true })
            .Select(diff => diff.Name)
            .ToHashSet(StringComparer.Ordinal);
        var wait = new HealthyWait(call)
        {
            ByService = report is not null,
            Dependencies = files.Secrets.Project is { } applied ? new DependencyWatch(call, applied.Imported.Details) : null,
            MinHealthyTime = reply.Components.Any(IsReportedLater) ? ReportDelay : TimeSpan.Zero,
            New = created,
        };
        IReadOnlyList<Component> found;
        try
        {
            found = isDetached ? [] : await WaitAsync(wait, reply);
        }
        catch (CliException failure) when (plan.AddsDefaultStandby && failure.ExitCode == ExitCode.Failed)
        {
            const string remedy =
                "If a service refuses the file system of the standby's mirror, set 'x-pryvd: { standby: none }'.";
            throw CliException.Failed($"{failure.Message} {remedy}", failure.Hint).WithCode(failure.Code);
        }
        catch (CliException failure)
            when (AsksAfterHalt && call.Terminal.CanPrompt && report is not null && failure.ExitCode == ExitCode.Failed)
        {
            throw await HaltedUpdate.AskAsync(call, reply.Components[0].Name, failure);
        }

        var isRunning = found.Any(component => !component.Stopped);
        var isHealthy = wait.AwaitingOperator.Count == 0 && isRunning;
        Show(files.Secrets.LinesFor('-', reply.DeletedSecrets));
        if (report is not null && isRunning)
        {
            await report.PrintServicesAsync();
        }

        call.Output.Print(
            ToJson(reply, isHealthy),
            Summary(
                reply,
                isDetached,
                isRunning && Start is not { IsPartial: true } && found.All(item => item.StoppedServices.Count == 0),
                wait.AwaitingOperator,
                isProject: report is not null || call.Project is not null
            )
        );
        if (report is not null && isRunning)
        {
            await report.PrintUrlsAsync(found[0]);
        }

        foreach (
            var component in call.Output.IsJson
                ? []
                : found.Where(component => component.Instances.Any(instance => instance.NextRunMs > 0))
        )
        {
            Report.Note(
                call.Terminal,
                $"{component.Name} runs next at "
                    + $"{call.Output.Time(component.Instances.Where(instance => instance.NextRunMs > 0).Min(instance => instance.NextRunMs))}; "
                    + $"'{Suggestion.Trigger.For(component.Name)}' runs it now."
            );
        }
    }

    public static JsonObject ToJson(ApplyComponentsReply reply, bool isHealthy) =>
        new()
        {
            ["index"] = reply.Index,
            ["components"] = JsonText.Array(reply.Components.Zip(reply.Versions), item =>
            {
                var json = ComponentJson.Diff(item.First);
                json["version"] = item.Second;
                return json;
            }),
            ["healthy"] = isHealthy,
        };

    /// <summary>Returns what applying would change.</summary>
    public async Task<PlanComponentsReply> Plan()
    {
        var request = new PlanComponentsRequest
        {
            Files = { files.Files },
            Former = previous,
            Namespace = Namespace,
        };
        var folders = files.Secrets.Project is { } project ? new NodeFolderCheck(project) : null;
        request.NodePaths.Add(folders?.Paths ?? []);
        var plan = await call.Read(options => call.Daemon.Components.PlanComponentsAsync(request, options));
        plan.Notes.Add(folders?.Notes ?? []);
        if (RequiresData)
        {
            folders?.Require(plan);
        }

        return files.Secrets.RemoveResolvedWaits(plan);
    }

    /// <summary>Returns null unless a compose project is applied alone.</summary>
    private async Task<ProjectReport?> ShortReportAsync(PlanComponentsReply plan)
    {
        if (IsVerbose || call.Output.IsJson || files.Files.Count != 1 || files.Secrets.Project is not { } project)
        {
            return null;
        }

        var report = new ProjectReport(call, files.Secrets.Component, project);
        await report.PrepareAsync(plan);
        return report;
    }

    private IEnumerable<string> Describe(IEnumerable<ComponentDiff> changes, PlanComponentsReply plan, ProjectReport? report) =>
        report is null
            ?
            [
                .. ComponentFormatter.Lines(changes, call.Project is not null),
                .. files.Secrets.Lines,
                .. OtherLines,
                .. ComponentFormatter.Steps(call, plan),
                .. ComponentFormatter.Notes(plan),
            ]
            : [.. report.Changes(changes), .. files.Secrets.Lines, .. OtherLines, .. report.Notes(plan)];

    private async Task<IReadOnlyList<Component>> WaitAsync(HealthyWait wait, ApplyComponentsReply reply)
    {
        var versions = reply.Components.Zip(reply.Versions).ToDictionary(item => item.First.Name, item => item.Second);
        if (Start is null)
        {
            return await wait.Run(versions);
        }

        // An update comes first, so that no service that has exited runs again in its old version.
        var isChanged = reply.Components.Any(diff => diff.Change != "unchanged");
        var found = isChanged ? await wait.Run(versions) : [];
        await Start.WaitAsync();
        if (!isChanged && !Start.IsPartial)
        {
            found = await wait.Run(versions);
        }

        await Start.RequireServersAsync();
        return found;
    }

    private async Task OfferToMoveUsersAsync(PlanComponentsReply plan)
    {
        foreach (var diff in plan.Components.Where(diff => diff.Change == "changed"))
        {
            if (int.TryParse(diff.Fields.FirstOrDefault(field => field.Path == "count")?.New, out var count))
            {
                await new UserEvacuation(call, diff.Name).OfferAsync(count, moves: false, asks: true);
            }
        }
    }

    private async Task Confirm(PlanComponentsReply plan)
    {
        if (ComponentFormatter.Changes(plan) || plan.ReturnsData || OtherLines.Any() || files.Secrets.Values.Count > 0)
        {
            await Question.Confirm(call, yes: false, "The cluster will make these changes.");
        }
    }

    private async Task ConfirmMajorChangesAsync(PlanComponentsReply plan)
    {
        if (plan.MajorChanges.Count == 0)
        {
            return;
        }

        var changes = Visible.Sanitize(string.Join(" ", plan.MajorChanges));
        if (!call.Terminal.CanPrompt)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed. With this deploy, {changes}",
                "add --postgres-major when you are sure"
            );
        }

        await Question.Confirm(call, yes: false, changes);
    }

    /// <summary>
    /// Applies the change. The request includes the versions on which the plan was based, so that it fails if a component was
    /// changed concurrently.
    /// </summary>
    public Task<ApplyComponentsReply> Apply(PlanComponentsReply plan, long? ifVersion, ProjectChange? project) =>
        call.Write(
            (id, options) =>
            {
                var request = new ApplyComponentsRequest
                {
                    RequestId = id,
                    Files = { files.Files },
                    Former = previous,
                    SeenVersions = { plan.Versions },
                    Project = project,
                    Commit = Commit,
                    ChangesMajor = plan.MajorChanges.Count > 0,
                    Namespace = Namespace,
                };
                if (ifVersion is { } version)
                {
                    request.IfVersion = version;
                }

                return call.Daemon.Components.ApplyComponentsAsync(request, options);
            },
            ApplyTimeout
        );

    /// <summary>
    /// Whether the change affects health checks, configuration files or the number of processes. Nodes report the effect of such
    /// a change with a delay, so instances may still appear healthy at first.
    /// </summary>
    private static bool IsReportedLater(ComponentDiff diff) =>
        diff.Change == "changed"
        && diff.Fields.Any(field =>
            $".{field.Path}" is var path
            && (
                path.Contains(".checks", StringComparison.Ordinal)
                || path.Contains(".files", StringComparison.Ordinal)
                || (path.StartsWith(".parts", StringComparison.Ordinal) && path.EndsWith(".count", StringComparison.Ordinal))
            )
        );

    public void Show(IEnumerable<string> lines)
    {
        if (!call.Output.IsJson)
        {
            lines.ToList().ForEach(line => call.Terminal.Out.WriteLine(Visible.InFile(line)));
        }
    }

    private static string Summary(
        ApplyComponentsReply reply,
        bool isDetached,
        bool isRunning,
        SortedDictionary<string, string> paused,
        bool isProject
    )
    {
        var changed = reply.Components.Count(diff => diff.Change != "unchanged");
        var (noun, members, list) = isProject ? ("project", "services", "ps") : ("component", "instances", "component list");
        var what = $"{reply.Components.Count} {noun}{(reply.Components.Count == 1 ? "" : "s")} applied, {changed} changed";
        if (isDetached)
        {
            return $"{what}. See 'pryvd {list}'.";
        }

        if (paused.Count == 0)
        {
            return $"{what}{(isRunning ? $"; all {members} are healthy" : "")}.";
        }

        return Visible.Sanitize($"{what}. {string.Join(" ", paused.Values.Select(Sentence.WithPeriod))}");
    }
}
