using System.Text.Json.Nodes;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class HttpsExport
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb(
            "export",
            "Print the built-in component file for HTTPS, so that you can edit and apply it yourself",
            "pryvd https export > https.yaml"
        ).WithAction(globals, call =>
        {
            var yaml = FrontDoorFile.Read();
            call.Output.Print(new JsonObject { ["yaml"] = yaml }, yaml.TrimEnd('\n'));
            return Task.CompletedTask;
        });
}
