using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NamespaceDelete
{
    public static Verb Create(GlobalOptions globals)
    {
        var (name, yes) = (NamespacePut.Name(), Flags.Yes());
        var purge = new Option<bool>("--purge")
        {
            Description = "Also delete its data and variables immediately. This cannot be undone",
        };
        var detach = new Option<bool>("--detach")
        {
            Description = "Do not wait until all instances are gone [default: wait 5m, or --timeout]",
        };
        var verb = new Verb(
            "delete",
            "Delete a namespace and its components. For a week, they can be restored with their data",
            "pryvd namespace delete staging",
            "pryvd namespace delete pr-17 --purge --yes"
        )
        {
            name,
            purge,
            detach,
            yes,
        };
        return verb.WithAction(globals, async call =>
        {
            var space = NamespaceList.Find(await NamespaceList.ReadAsync(call, new ReadMode()), call.Value(name));
            var request = new DeleteNamespaceRequest { Name = space.Name, Purge = call.Value(purge) };
            var components = space.Components.Count > 0 ? $" with {string.Join(", ", space.Components)}" : "";
            var data = request.Purge ? " All its data will be deleted permanently." : "";
            foreach (var component in space.Components)
            {
                await new UserEvacuation(call, component).NoteDeletionAsync(request.Purge);
            }

            await Question.Confirm(call, call.Value(yes), $"The namespace {space.Name} will be deleted{components}.{data}");
            var reply = await call.Write(request, options => call.Daemon.Namespaces.DeleteNamespaceAsync(request, options));
            call.Output.Print(JsonViews.Write(reply), $"The namespace {space.Name} is deleted.");
            VarSet.PrintNotes(call, reply.Notes);
            foreach (var component in call.Value(detach) ? [] : space.Components)
            {
                await new EndWait(call, component).Deleted();
            }
        });
    }
}
