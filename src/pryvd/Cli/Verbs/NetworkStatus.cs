using System.Globalization;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class NetworkStatus
{
    private static readonly TimeSpan MeasureTimeout = TimeSpan.FromSeconds(30);

    public static Verb Create(GlobalOptions globals) =>
        new Verb(
            "status",
            "Measure the connections between the nodes, and list the internal host names and the public ports",
            "pryvd network status"
        ).WithAction(globals, async call =>
        {
            var reply = await ReadAsync(call);
            call.Output.Print(
                NetworkText.ToJson(reply),
                reply.Enabled
                    ? $"The private network is on: {NetworkText.Describe(reply.Settings)}."
                    : "The private network is off; 'pryvd network enable' turns it on."
            );
            if (!call.Output.IsJson)
            {
                PrintTables(call.Terminal, reply);
            }

            if (NetworkText.Problems(reply).ToList() is { Count: > 0 } problems)
            {
                Report.Errors(call.Terminal, problems);
                return ExitCode.Failed;
            }

            return ExitCode.Done;
        });

    public static Task<GetNetworkReply> ReadAsync(Call call) =>
        call.Once(
            options => call.Daemon.Network.GetNetworkAsync(new GetNetworkRequest { Probe = true }, options),
            MeasureTimeout
        );

    private static void PrintTables(Terminal terminal, GetNetworkReply reply)
    {
        var links = new TextTable("FROM", "TO", "STATE", "HANDSHAKE", "ROUND TRIP");
        foreach (var (node, link) in reply.Nodes.SelectMany(node => node.Links.Select(link => (node.Name, link))))
        {
            links.Row(
                node,
                link.Peer,
                link.State,
                link.HandshakeAgeMs < 0 ? "never" : $"{Age.Format(link.HandshakeAgeMs)} ago",
                link.RoundTripUs < 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"{link.RoundTripUs / 1000.0:0.0} ms")
            );
        }

        var names = new TextTable("NAME", "ADDRESS", "PORTS");
        foreach (var name in reply.Names)
        {
            names.Row(name.Name, name.Address, name.AllPorts ? "all" : string.Join(' ', name.Ports));
        }

        var ports = new TextTable("OPEN TO THE OUTSIDE", "PORT", "NODE", "NUMBER");
        foreach (var port in reply.PublicPorts.Concat(reply.ExposedPorts))
        {
            ports.Row(port.Instance, port.Name, port.Node, NetworkText.NumberOf(port));
        }

        foreach (var table in new[] { links, names, ports }.Where(table => table.Count > 0))
        {
            terminal.Out.WriteLine();
            table.Print(terminal);
        }
    }
}
