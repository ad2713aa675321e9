using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Cli.Client;

/// <summary>Shows the daemon's plan for a restore, asks for confirmation, starts the restore and follows its jobs.</summary>
internal sealed class RestoreFlow(Call call, RestoreDataRequest request)
{
    private readonly CopyListing _listing = new(call);

    public static Option<bool> WithoutMovedUsers() =>
        new(MovedUsers.Flag) { Description = "Restore although users who have moved to the project since then lose their data" };

    /// <exception cref="CliException">The plan would leave a moved user without data.</exception>
    public static void RequireNoMovedUsers(RestorePlan plan)
    {
        var moved = plan.Warnings.Where(warning => warning.Code == RestoreCodes.MovedUsers).ToList();
        if (moved.Count > 0)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed. {string.Join(' ', moved.Select(warning => warning.Message))}",
                $"then run the command again with {MovedUsers.Flag}"
            );
        }
    }

    /// <summary>Returns the plan and prints its warnings.</summary>
    /// <exception cref="CliException">An instance of the target cannot be restored.</exception>
    public async Task<RestorePlan> PlanAsync()
    {
        var plan = await call.Once(options => call.Daemon.Data.PlanRestoreAsync(request, options), Call.DefaultLongTimeout);
        plan.Warnings.ToList().ForEach(warning => Report.Note(call.Terminal, warning.Message));
        return request.Lost || plan.Obstacles.Count == 0 ? plan : throw ErrorOf(plan.Obstacles[0], request.OnlyBackups);
    }

    public async Task<int> RunAsync(bool yes, bool detach, bool withoutMovedUsers)
    {
        var plan = await PlanAsync();
        if (!withoutMovedUsers && !request.Lost)
        {
            RequireNoMovedUsers(plan);
        }

        if (plan.Copies.Count > 0)
        {
            await ConfirmAsync(plan, yes);
        }

        return await RestoreAsync(plan, detach);
    }

    /// <summary>Carries out a plan that the user has confirmed.</summary>
    public async Task<int> RestoreAsync(RestorePlan plan, bool detach)
    {
        var reply = plan.Copies.Count > 0 ? await StartAsync(plan) : new RestoreDataReply();

        var failures = plan
            .Obstacles.Concat(reply.Obstacles)
            .Select(obstacle =>
                CliException.Failed(
                    obstacle.Message,
                    $"'{Suggestion.Explain.For(obstacle.Instance)}' shows other ways to recover it"
                )
            )
            .ToList();
        if (request.Lost && (detach || reply.Jobs.Count + failures.Count == 0))
        {
            call.Output.Print(
                new JsonObject { ["jobs"] = JsonText.Array(reply.Jobs, job => JsonValue.Create(job)) },
                reply.Jobs.Count + failures.Count == 0
                    ? "No project has lost its data."
                    : $"Jobs {string.Join(", ", reply.Jobs)} are restoring the projects; 'pryvd job list' shows the progress."
            );
        }
        else
        {
            failures.AddRange(await FollowAsync(reply, detach));
        }

        return failures.Count == 0
            ? ExitCode.Done
            : throw CliException.Failed(string.Join('\n', failures.Select(failure => failure.Message)), failures[0].Hint);
    }

    public static CliException ErrorOf(RestoreNotice obstacle, bool onlyBackups)
    {
        var hint = onlyBackups
            ? $"'{Suggestion.BackupList.For(obstacle.Instance)}' shows the backups; --from selects any of them"
            : $"'{Suggestion.DataList.For(obstacle.Instance)}' shows all copies; 'pryvd restore --from COPY' restores any of them";
        return obstacle.Code switch
        {
            RestoreCodes.NoInstance => new CliException(ExitCode.NotFound, obstacle.Message),
            RestoreCodes.DifferentMoments => new CliException(
                ExitCode.Conflict,
                $"Nothing was changed. {obstacle.Message}",
                obstacle.MomentMs > 0
                    ? $"run the command again with --at {DateTimeOffset.FromUnixTimeMilliseconds(obstacle.MomentMs).UtcDateTime:s}Z, "
                        + $"or for {obstacle.Targets[0]}"
                    : $"run the command again for {obstacle.Targets[0]}"
            ),
            RestoreCodes.SeveralClusters when onlyBackups => CliException.Usage(obstacle.Message, hint),
            _ => new CliException(ExitCode.NotFound, obstacle.Message, hint),
        };
    }

    private async Task ConfirmAsync(RestorePlan plan, bool yes)
    {
        var lines = plan
            .Copies.Select(copy => $"The data of {call.NameOf(copy.Instance)} is replaced with {_listing.Describe(copy)}.")
            .ToList();
        if (
            request is { HasAtMs: false, Lost: false }
            && plan.Copies.Any(copy => RecoveryPoint.Parse(copy.Id).UntilMs is not null)
        )
        {
            lines.Add("To leave out the commits of a mistake, name an earlier time with --at.");
        }

        await Question.Confirm(
            call,
            yes,
            $"{string.Join('\n', lines)}\nLater writes will be missing. Any current data is kept for a day."
        );
        if (yes)
        {
            lines.ForEach(line => Report.Note(call.Terminal, line));
        }
    }

    private async Task<RestoreDataReply> StartAsync(RestorePlan plan)
    {
        var planned = new RestoreDataRequest(request) { Sources = { plan.Copies.Select(RestorePlanner.SourceOf) } };
        return await call.Write(
            (id, options) => call.Daemon.Data.RestoreAsync(new RestoreDataRequest(planned) { RequestId = id }, options),
            Call.DefaultLongTimeout
        );
    }

    /// <summary>Follows every job, even after one has failed, and returns the failures.</summary>
    private async Task<List<CliException>> FollowAsync(RestoreDataReply reply, bool detach)
    {
        var failures = new List<CliException>();
        foreach (var (job, source) in reply.Jobs.Zip(reply.Sources))
        {
            try
            {
                await JobStart.FollowAsync(
                    call,
                    new WriteReply { Index = reply.Index, Versions = { job } },
                    detach,
                    $"restores {call.NameOf(source.Instance)}"
                );
                if (!detach && !request.Lost)
                {
                    await NoteUndoAsync(source.Instance, job);
                }
            }
            catch (Exception) when (call.Stop.IsCancellationRequested && reply.Jobs.Count > 1)
            {
                Report.Note(call.Terminal, "the restore jobs of the other projects also continue; 'pryvd job list' shows them.");
                throw;
            }
            catch (CliException failure)
            {
                failures.Add(failure);
            }
        }

        return failures;
    }

    private async Task NoteUndoAsync(string instance, long job)
    {
        var reply = await _listing.OnNodesAsync(instance.Split('/')[0], measure: false);
        var retired = CopyCodes.Format(CopyRole.Retired);

        // The restore job keeps the data that it replaced, one copy for each replica. Only the primary's copy has a time.
        if (reply.Copies.Where(copy => copy.Job == job && copy.Role == retired).MaxBy(copy => copy.TimeMs) is { } previous)
        {
            Report.Note(
                call.Terminal,
                $"'{Suggestion.RestoreCopy.For(previous.Id)}' undoes the restore of {call.NameOf(instance)}."
            );
        }
    }
}
