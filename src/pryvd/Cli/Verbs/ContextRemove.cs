using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ContextRemove
{
    public static Verb Create(Kit kit)
    {
        var name = new Argument<string>("NAME") { Description = "Name of the context, as shown by 'context list'" };
        return new Verb("remove", "Remove a saved context; the cluster itself is not affected", "pryvd context remove prod") { name }.Does(kit, call =>
        {
            var file = ContextFile.Read(call.Terminal);
            var gone = call.Value(name);
            if (!file.Addresses.Remove(gone))
            {
                throw file.Unknown(gone);
            }

            var wasUsed = file.Current == gone;
            file.Current = wasUsed ? ContextFile.Default : file.Current;
            file.Write();
            call.Output.Print(new JsonObject { ["name"] = gone }, wasUsed ? $"Context {gone} was removed. Commands go to the daemon of this machine again." : $"Context {gone} was removed.");
            return Task.CompletedTask;
        });
    }
}
