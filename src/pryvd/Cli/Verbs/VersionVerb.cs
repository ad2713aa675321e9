using System.Text.Json.Nodes;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class VersionVerb
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb("version", "Print the version of this program", "pryvd version -o json").WithAction(globals, call =>
        {
            call.Output.Print(new JsonObject { ["version"] = ProgramVersion.Full }, $"pryvd {ProgramVersion.Full}");
            return Task.CompletedTask;
        });
}
