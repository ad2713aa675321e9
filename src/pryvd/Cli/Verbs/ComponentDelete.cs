using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentDelete
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        var ifVersion = Flags.IfVersion();
        ifVersion.Description = "Only if the project has this version";
        var purge = new Option<bool>("--purge")
        {
            Description = "Also delete its data immediately, even if the project was deleted earlier. This cannot be undone",
        };
        var detach = new Option<bool>("--detach")
        {
            Description = "Do not wait until all services are gone [default: wait 5m, or --timeout]",
        };
        var yes = Flags.Yes();
        return new Verb(
            "delete",
            "Stop and delete a component with all its instances. For a week, 'component rollback' can restore it with its data",
            "pryvd component delete core",
            "pryvd component delete core --purge"
        )
        {
            name,
            ifVersion,
            purge,
            detach,
            yes,
        }.WithAction(globals, async call =>
        {
            var (component, isPurge) = (call.Value(name), call.Value(purge));
            await new UserEvacuation(call, component).NoteDeletionAsync(isPurge);

            if (!call.Value(yes))
            {
                var dataOutcome = "their variables and their data will be deleted permanently.";
                if (!isPurge)
                {
                    // Read the component first, so that the user is not asked to confirm deleting a component that does not
                    // exist.
                    var current = await call.Read(options =>
                        call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = component }, options)
                    );
                    dataOutcome = current.AfterDelete.Length > 0 ? current.AfterDelete : "its data stays on its nodes.";
                }

                await Question.Confirm(
                    call,
                    yes: false,
                    $"All services of {Visible.Sanitize(component)} will be stopped and removed; {Visible.Sanitize(dataOutcome)}"
                );
            }

            var reply = await call.Write(
                (id, options) =>
                {
                    var request = new DeleteComponentRequest
                    {
                        RequestId = id,
                        Name = component,
                        Data = isPurge ? "purged" : "expires",
                    };
                    if (call.Value(ifVersion) is { } version)
                    {
                        request.IfVersion = version;
                    }

                    return call.Daemon.Components.DeleteComponentAsync(request, options);
                }
            );
            call.Output.Print(
                JsonViews.Write(reply),
                isPurge
                    ? $"{Visible.Sanitize(component)} is being deleted with all its data."
                    : $"{Visible.Sanitize(component)} is being deleted; the deletion is complete when "
                        + "'pryvd ps' no longer shows it."
            );
            VarSet.PrintNotes(call, reply.Notes);
            await (call.Value(detach) ? Task.CompletedTask : new EndWait(call, component).Deleted());
            if (isPurge)
            {
                await new CopyListing(call).NoteAfterPurgeAsync(component);
            }
        });
    }
}
