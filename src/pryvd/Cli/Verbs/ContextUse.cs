using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ContextUse
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NAME")
        {
            Description =
                $"Name of the context, as shown by 'context list'; '{ContextFile.Default}' is the daemon of this machine",
        };
        return new Verb("use", "Send commands to this cluster from now on", "pryvd context use prod", "pryvd context use default")
        {
            name,
        }.WithAction(globals, call =>
        {
            var file = ContextFile.Read(call.Terminal);
            var chosen = call.Value(name);
            file.Find(chosen);
            file.Current = chosen;
            file.Write();
            call.Output.Print(new JsonObject { ["name"] = chosen }, $"Commands go to {chosen} now.");
            return Task.CompletedTask;
        });
    }
}
