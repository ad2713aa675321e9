using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Setup;

namespace Pryvd.Cli.Verbs;

internal static class ContextRemove
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NAME") { Description = "Name of the context, as shown by 'context list'" };
        return new Verb("remove", "Remove a saved context; the cluster itself is not affected", "pryvd context remove prod")
        {
            name,
        }.WithAction(globals, call =>
        {
            var file = ContextFile.Read(call.Terminal);
            var removed = call.Value(name);
            if (!file.Addresses.Remove(removed))
            {
                throw file.NotFound(removed);
            }

            var wasUsed = file.Current == removed;
            file.Current = wasUsed ? ContextFile.Default : file.Current;
            file.Write();
            new SavedPackages(file, removed).Clear();
            call.Output.Print(
                new JsonObject { ["name"] = removed },
                wasUsed
                    ? $"Context {removed} was removed. Commands go to the daemon of this machine again."
                    : $"Context {removed} was removed."
            );
            return Task.CompletedTask;
        });
    }
}
