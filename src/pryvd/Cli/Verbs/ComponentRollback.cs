using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Messages;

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
        var withoutMoved = RestoreFlow.WithoutMovedUsers();
        var postgresMajor = DeployConsent.PostgresMajorOption();
        var data = new Option<bool>("--data")
        {
            Description =
                "Undo the last deploy with its changes to the data, from the newest copy before it. The newer data is kept for a day",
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
            withoutMoved,
            postgresMajor,
            detach,
            yes,
        }.WithAction(globals, async call =>
        {
            var component = call.Value(name);
            var history = await Versions.Read(call, component, new ReadMode());
            var version = call.Value(to)
                ?? (call.Value(data) && history.DataRollbackTo > 0 ? history.DataRollbackTo : (long?)null)
                ?? (
                    history.RollbackTo > 0
                        ? history.RollbackTo
                        : throw CliException.Failed(
                            $"There is no earlier version of {Visible.Sanitize(component)} to go back to.",
                            $"'{Suggestion.History.For(Visible.Sanitize(component))}' shows the stored versions"
                        )
                );
            var target = history.Versions.FirstOrDefault(item => item.Version == version);
            if (call.Value(data) && history.Deleted is null && target is { RestorePointMs: > 0 })
            {
                NoteEarlierFailure(call, history, version);
                await new DataRollbackFlow(call, component, target).RunAsync(
                    call.Value(yes),
                    call.Value(detach),
                    call.Value(withoutMoved)
                );
            }
            else
            {
                var previous = new FormerVersion
                {
                    Component = component,
                    Version = version,
                    WithData = call.Value(data),
                };
                await new ApplyFlow(call, ComponentFiles.None, previous)
                {
                    MayChangeMajor = call.Value(postgresMajor) || call.Value(data),
                }.Run(call.Value(yes), call.Value(detach), ifVersion: null);
            }

            if (history.Deleted is null && !call.Output.IsJson)
            {
                var export = $" '{Suggestion.Export.For(Visible.Sanitize(component))}' prints the file of the running version.";
                Report.Note(
                    call.Terminal,
                    call.Project is null
                        ? $"your component file is unchanged, so applying it again undoes this rollback.{export}"
                        : "your file is unchanged, so the next 'pryvd up' undoes this rollback."
                );
            }

            return ExitCode.Done;
        });
    }

    /// <summary>A user who has tried a deploy twice may want the data from before the first attempt.</summary>
    private static void NoteEarlierFailure(Call call, GetComponentHistoryReply history, long target)
    {
        if (
            history.Versions.Where(item => item.Version < target).ToList()
            is [{ Fate: "failed" } failed, { RestorePointMs: > 0 } before, ..]
        )
        {
            Report.Note(
                call.Terminal,
                $"version {failed.Version} had already failed by then; '--to {before.Version}' returns to the data from before that deploy."
            );
        }
    }
}
