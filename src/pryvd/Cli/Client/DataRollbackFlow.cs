using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Cli.Client;

/// <summary>
/// Returns a project to an earlier version and to the data that this version left. The cluster does both if it has recorded the
/// restore point. Otherwise the code goes first, because the newer version would migrate the restored data again.
/// </summary>
internal sealed class DataRollbackFlow(Call call, string project, ComponentVersion target)
{
    private static readonly TimeSpan ArchivePollInterval = TimeSpan.FromSeconds(5);

    private readonly RestoreDataRequest _request = new()
    {
        Target = project,
        AtMs = target.RestorePointMs,
        Cause = "component rollback --data",
    };

    public async Task RunAsync(bool yes, bool detach, bool withoutMovedUsers)
    {
        if (await ProjectReport.ReadAsync(call, project, withParts: false) is { Component.Update.State: "paused" })
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed, because updates of {project} are paused, and the newer version would run on the restored data.",
                $"run '{Suggestion.Rollback.For(project)} --to {target.Version} --detach' and '{Suggestion.Resume.For(project)}' first"
            );
        }

        var plan = await PlanRestoreAsync();
        var previous = new FormerVersion
        {
            Component = project,
            Version = target.Version,
            WithData =
                target.ReturnsData
                && plan.Copies is [var only]
                && Math.Max(only.TimeMs, only.LatestTimeMs) == target.RestorePointMs,
        };
        var code = new ApplyFlow(call, ComponentFiles.None, previous);
        var changes = await code.Plan();
        if (!withoutMovedUsers)
        {
            RestoreFlow.RequireNoMovedUsers(plan);
        }

        code.Show(
            ComponentFormatter.Lines(changes.Components.Where(diff => diff.Change != "unchanged"), call.Project is not null)
        );
        Describe(plan).ToList().ForEach(line => Report.Note(call.Terminal, line));
        await Question.Confirm(call, yes, $"{project} returns to version {target.Version} and to that data.");
        var applied = await code.Apply(changes, ifVersion: null, project: null);
        try
        {
            await (previous.WithData ? Task.CompletedTask : new RestoreFlow(call, _request).RestoreAsync(plan, detach));
        }
        catch (Exception failure) when (failure is RpcException or CliException && !call.Stop.IsCancellationRequested)
        {
            Report.Note(
                call.Terminal,
                "the code is rolled back, but the restore has not succeeded. "
                    + $"'{Suggestion.Rollback.For(project)} --to {target.Version} --data' starts it again."
            );
            throw;
        }

        if (!detach)
        {
            await new HealthyWait(call).Run(new Dictionary<string, long> { [project] = applied.Versions[0] });
        }
    }

    private IEnumerable<string> Describe(RestorePlan plan)
    {
        var oldestMs = plan.Copies.Min(copy => copy.TimeMs);
        return
        [
            .. plan.Warnings.Where(warning => warning.Code != RestoreCodes.EarlierMoment).Select(warning => warning.Message),
            .. plan.Copies.Select(copy =>
                $"The data of {call.NameOf(copy.Instance)} is replaced with {new CopyListing(call).Describe(copy)}."
            ),
            $"This undoes all writes since {call.Output.Time(oldestMs)}, {DescribeMoment(target.RestorePointMs - oldestMs)}. "
                + "The current data is kept for a day.",
        ];
    }

    private string DescribeMoment(long earlierMs)
    {
        if (!target.RestorePointAtStop)
        {
            return $"{Age.Format(earlierMs)} before the next version was deployed, also those that version {target.Version} made "
                + "while the next one was being loaded";
        }

        return earlierMs < Operations.RestoreMoment.ResolutionMs
            ? "just before the next version started"
            : $"{Age.Format(earlierMs)} before the next version started";
    }

    private async Task<RestorePlan> PlanRestoreAsync()
    {
        var plan = await ReadPlanAsync();
        if (IsArchiveBehind(plan))
        {
            Report.Note(call.Terminal, "waiting until the database has archived its last commits before the deploy.");
        }

        while (IsArchiveBehind(plan))
        {
            await Task.Delay(ArchivePollInterval, call.Terminal.Clock, call.Stop);
            plan = await ReadPlanAsync();
        }

        if (plan.Obstacles is [{ Code: RestoreCodes.DifferentMoments, MomentMs: > 0 } older])
        {
            _request.AtMs = Math.Min(older.MomentMs, target.RestorePointMs);
            plan = await ReadPlanAsync();
        }

        return plan is { Obstacles.Count: 0, Copies.Count: > 0 }
            ? plan
            : throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed. {plan.Obstacles.FirstOrDefault()?.Message ?? "The database of that version is not deployed."}",
                $"'{Suggestion.DataList.For(project)}' shows all copies. With 'standby: continuous', every deploy is preceded by one"
            );
    }

    private static bool IsArchiveBehind(RestorePlan plan) =>
        plan.Warnings.Any(warning => warning.Code == RestoreCodes.ArchiveBehind);

    /// <summary>Leaves out a data folder without volumes, whose old backup says nothing about the writes that are undone.</summary>
    private async Task<RestorePlan> ReadPlanAsync()
    {
        var plan = await call.Once(options => call.Daemon.Data.PlanRestoreAsync(_request, options), Call.DefaultLongTimeout);
        var main = Model.Components.SpecJson.Read(target.SpecJson);
        bool Matters(string instance) => instance.Split('/')[0] != project || DataSet.HasFiles(main) || !main.HasDatabases;
        return new RestorePlan
        {
            Copies = { plan.Copies.Where(copy => Matters(copy.Instance)) },
            Warnings = { plan.Warnings.Where(notice => Matters(notice.Instance)) },
            Obstacles = { plan.Obstacles.Where(notice => Matters(notice.Instance)) },
        };
    }
}
