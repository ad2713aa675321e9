using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Hosting;
using Pryvd.Model.Networking;

namespace Pryvd.Cli.Setup;

/// <summary>Checks that no program and no firewall of a machine is in the way of the proxy, the name server or the tunnel.</summary>
internal static partial class PortChecks
{
    private const int DnsPort = 53;

    private static readonly int[] WebPorts = [80, 443];

    public static IEnumerable<string> Problems(MachineSurvey machine, NodeRequirements requirements)
    {
        // On a machine that already is a node, the listeners may be the cluster's own.
        if (machine.ClusterId.Length == 0)
        {
            foreach (var taken in FindTaken(machine, requirements.ProxyPorts))
            {
                yield return $"{taken}, which the proxy needs. Stop that program, or put the proxy behind it with --proxy-ports.";
            }

            foreach (var taken in FindTaken(machine, requirements.HasNameServer ? [DnsPort] : []))
            {
                yield return $"{taken}, which the cluster's name server needs. Stop that program, or let it listen only on 127.0.0.1.";
            }
        }

        string[] ports =
        [
            $"{DaemonOptions.DefaultPeerPort}/tcp",
            .. requirements.ProxyPorts.Intersect(WebPorts).Select(port => $"{port}/tcp"),
            .. requirements.HasNameServer ? [$"{DnsPort}/tcp", $"{DnsPort}/udp"] : (string[])[],
        ];
        foreach (var obstacle in requirements.HasNetwork ? machine.Firewall.FindObstacles(PrivateNetwork.DefaultPort, ports) : [])
        {
            yield return $"{obstacle}.";
        }
    }

    /// <summary>Returns the taken ports that only a feature which is still off would need.</summary>
    public static IEnumerable<string> Warnings(MachineSurvey machine, NodeRequirements requirements)
    {
        if (machine.ClusterId.Length > 0 || !requirements.MayServe)
        {
            return [];
        }

        var web = FindTaken(machine, requirements.ProxyPorts.Count == 0 ? WebPorts : []);
        var dns = FindTaken(machine, requirements.HasNameServer ? [] : [DnsPort]);
        return
        [
            .. web.Select(taken => $"{taken}. While it does, 'pryvd https enable' needs --proxy-ports."),
            .. dns.Select(taken => $"{taken}. While it does, the machine cannot serve a delegated name."),
        ];
    }

    /// <summary>Returns one clause for each program that has some of the ports.</summary>
    private static IEnumerable<string> FindTaken(MachineSurvey machine, IReadOnlyList<int> ports) =>
        from line in machine.Listeners
        let match = Listener().Match(line)
        where match.Success
        let port = int.Parse(match.Groups["port"].Value, CultureInfo.InvariantCulture)
        where ports.Contains(port)
        where port == DnsPort ? IsPublic(machine, match.Groups["host"].Value) : match.Groups["protocol"].Value == "tcp"
        group port by match.Groups["program"] is { Success: true } program ? program.Value : "another program" into owner
        select $"{owner.Key} listens on port {string.Join(" and ", owner.Distinct().Order())}";

    /// <summary>The name server binds only the node's own addresses, so a local resolver is no obstacle.</summary>
    private static bool IsPublic(MachineSurvey machine, string host) =>
        host is "0.0.0.0" or "*" or "[::]" || machine.Addresses.Contains(host);

    [GeneratedRegex("""\A(?<protocol>tcp|udp) (?<host>[^ %]+)(%\S+)?:(?<port>\d{1,5})( users:\(\("(?<program>[^"]+)")?""")]
    private static partial Regex Listener();
}
