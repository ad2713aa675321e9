using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;
using Pryvd.Operations;

namespace Pryvd.Cli.Verbs;

internal static class ComponentRollback
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        var to = Versions.Option(
            "--to",
            "The version to restore [default: the last version that ran and differs from the current one]"
        );
        var detach = ComponentArguments.Detach();
        var yes = Flags.Yes();
        var data = new Option<bool>("--data")
        {
            Description =
                "Also restore the data from just before the update; requires 'update: { rollback: data }'. The newer data is retained for a day",
        };
        return new Verb(
            "rollback",
            "Restore a previous version of a component as a new version. For a deleted component, restore its last "
                + "version and its data",
            "pryvd component rollback core",
            "pryvd component rollback core --to 3 --yes",
            "pryvd component rollback core --data"
        )
        {
            name,
            to,
            data,
            detach,
            yes,
        }.WithAction(globals, async call =>
        {
            var component = call.Value(name);
            var history = await Versions.Read(call, component, new ReadMode());
            var version = call.Value(to)
                ?? (
                    history.RollbackTo > 0
                        ? history.RollbackTo
                        : throw CliException.Failed(
                            $"There is no earlier version of {Visible.Sanitize(component)} to go back to.",
                            $"'pryvd component history {Visible.Sanitize(component)}' shows the stored versions"
                        )
                );
            var previous = new FormerVersion { Component = component, Version = version };
            previous.WithData = call.Value(data) && await ClusterReturnsDataAsync(call, component, version);

            // Until 0.7: if any node runs a release older than 0.5, the CLI itself starts the jobs that restore the data.
            var restorable =
                call.Value(data) && !previous.WithData
                    ? await ConfirmDataRollbackAsync(call, component, version, call.Value(yes))
                    : [];

            // Apply the previous component version without waiting for it to become healthy. It may keep failing until the data
            // from before the update has been restored too.
            await new ApplyFlow(call, ComponentFiles.None, previous).Run(
                call.Value(yes),
                call.Value(detach) || restorable.Count > 0,
                ifVersion: null
            );
            var code = ExitCode.Done;
            foreach (var instance in restorable)
            {
                var reply = await BackupRestore.SendAsync(
                    call,
                    new RestoreBackupRequest
                    {
                        Instance = instance,
                        Copy = RestoreJob.PreUpdate,
                        Cause = "component rollback --data",
                    }
                );
                code = Math.Max(
                    code,
                    await JobStart.FollowAsync(
                        call,
                        reply,
                        call.Value(detach),
                        $"restores the previous data of {Visible.Sanitize(instance)}"
                    )
                );
            }

            if (history.Deleted is null && !call.Output.IsJson)
            {
                Report.Note(
                    call.Terminal,
                    "your component file is unchanged, so applying it again undoes this rollback. "
                        + $"'pryvd component export {Visible.Sanitize(component)}' prints the file of the running version."
                );
            }

            return code;
        });
    }

    private static async Task<bool> ClusterReturnsDataAsync(Call call, string component, long version)
    {
        var request = new PlanComponentsRequest
        {
            Former = new FormerVersion
            {
                Component = component,
                Version = version,
                WithData = true,
            },
        };
        var plan = await call.Read(options => call.Daemon.Components.PlanComponentsAsync(request, options));
        return plan.ReturnsData;
    }

    /// <summary>Asks the user to confirm the data rollback. Returns the instances whose pre-update data was retained.</summary>
    private static async Task<IReadOnlyList<string>> ConfirmDataRollbackAsync(Call call, string component, long version, bool yes)
    {
        var reply = await call.Read(options =>
            call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = component, Mode = new ReadMode() }, options)
        );
        var restorable = reply
            .Component.Instances.Where(instance => instance.Standby is { } standby && standby.KeptVersion > version)
            .ToList();
        if (restorable.Count == 0)
        {
            throw CliException.Failed(
                $"{Visible.Sanitize(component)} has no data copy from the time when version {version} was running.",
                "with 'update: { rollback: data }' in its file, each update keeps a copy of the data; 'pryvd backup restore' restores a backup"
            );
        }

        var now = call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        var ages = restorable.Select(instance =>
            $"The data of {instance.Id} is rolled back to the copy from "
            + $"{call.Output.Time(instance.Standby.KeptMomentMs)}, which is "
            + $"{Age.Format(Math.Max(0, now - instance.Standby.KeptMomentMs))} old."
        );
        await Question.Confirm(call, yes, $"{string.Join("\n", ages)}\nThe current data is kept as a separate copy for a day.");
        return [.. restorable.Select(instance => instance.Id)];
    }
}
