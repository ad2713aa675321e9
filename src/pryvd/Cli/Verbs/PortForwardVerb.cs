using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class PortForwardVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var instance = new Argument<string>("INSTANCE")
        {
            HelpName = "SERVICE",
            Description = "A service, as for 'pryvd exec'. With replicas, connections go to the primary",
        };
        var ports = new Argument<string>("PORT")
        {
            Description = "The service's TCP port. LOCAL:PORT listens on another number, and :PORT on any free one",
        };
        return new Verb(
            "port-forward",
            "Forward a port on 127.0.0.1 to a service on any node, until Ctrl-C",
            "pryvd port-forward shop/db 5432",
            "pryvd port-forward shop/db 15432:5432"
        )
        {
            instance,
            ports,
        }.WithAction(globals, async call =>
        {
            var (local, remote) = Parse(call.Value(ports));
            var client = new PortClient(call, new PortTarget { Instance = call.Value(instance), Port = remote });
            await client.CheckAsync();
            using var listener = new TcpListener(IPAddress.Loopback, local);
            try
            {
                listener.Start();
            }
            catch (SocketException failure)
            {
                throw CliException.Failed(
                    $"Cannot listen on port {local}: {failure.Message}.",
                    $"':{remote}' uses any free port"
                );
            }

            call.Output.Item(
                new JsonObject { ["address"] = $"{listener.LocalEndpoint}" },
                $"Forwarding {listener.LocalEndpoint} to port {remote} of {call.Value(instance)}. Ctrl-C stops."
            );
            await client.ServeAsync(listener);
        });
    }

    private static (int Local, int Remote) Parse(string text)
    {
        var fields = text.Split(':', 2);
        return
            TryParse(fields[0].Length > 0 ? fields[0] : "0", out var local) && TryParse(fields[^1], out var remote) && remote > 0
            ? (local, remote)
            : throw CliException.Usage($"'{text}' is not a valid port; write 5432, 15432:5432 or :5432.");
    }

    private static bool TryParse(string text, out ushort port) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port);
}
