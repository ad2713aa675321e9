using System.Text.Json.Nodes;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class HttpsExport
{
    public static Verb Create(GlobalOptions globals)
    {
        var ports = ProxyPortsOption.Create();
        return new Verb(
            "export",
            "Print the built-in component file for HTTPS, so that you can edit and apply it yourself",
            "pryvd https export > https.yaml"
        )
        {
            ports,
        }.WithAction(globals, call =>
        {
            var yaml = FrontDoorFile.Read(call.Value(ports) ?? ProxyPorts.Default);
            call.Output.Print(new JsonObject { ["yaml"] = yaml }, yaml.TrimEnd('\n'));
            return Task.CompletedTask;
        });
    }
}
