using Pryvd.Network;

namespace Pryvd.Agent.Networking;

/// <summary>
/// Checks the rules of ufw and firewalld to see whether they would drop packets from the WireGuard tunnel. A real test is
/// possible only once the private network is on, and by then the old ports are already closed.
/// </summary>
internal static class HostFirewalls
{
    /// <summary>Matches all of pryvd's network interfaces, in both ufw and firewalld rules.</summary>
    private const string Interfaces = Ruleset.InterfacePrefix + "+";

    public const string UfwCommands =
        $"ufw allow in on {Interfaces} && ufw route allow in on {Interfaces} && ufw route allow out on {Interfaces}";

    public const string FirewalldCommands =
        $"firewall-cmd --permanent --zone=trusted --add-interface={Interfaces} && firewall-cmd --reload";

    /// <summary>Returns an error message for each active host firewall that has no rule for pryvd's network interfaces.</summary>
    /// <exception cref="NetworkException">A program could not be run.</exception>
    public static async Task<List<string>> FindObstaclesAsync(NetworkTools tools, int port, CancellationToken cancel)
    {
        var problems = new List<string>();
        var ufw = await QueryAsync(tools, ["ufw", "status", "verbose"], cancel);
        if (Has(ufw, "Status: active") && !Has(ufw, "allow (incoming)") && !Has(ufw, $" on {Ruleset.InterfacePrefix}"))
        {
            problems.Add(Describe("ufw", port, $"ufw allow {port}/udp && {UfwCommands}"));
        }

        // The command fails if firewalld is not running.
        var zone = (await QueryAsync(tools, ["firewall-cmd", "--get-default-zone"], cancel)).Trim();
        if (
            zone is not ("" or "trusted")
            && !Has(await QueryAsync(tools, ["firewall-cmd", "--get-active-zones"], cancel), $" {Ruleset.InterfacePrefix}")
        )
        {
            problems.Add(Describe("firewalld", port, $"firewall-cmd --permanent --add-port={port}/udp && {FirewalldCommands}"));
        }

        return problems;
    }

    private static string Describe(string firewall, int port, string commands) =>
        $"{firewall} must allow UDP port {port} and the interfaces of the private network; run '{commands}'";

    private static bool Has(string output, string text) => output.Contains(text, StringComparison.Ordinal);

    /// <summary>Returns the output of a command, or an empty string if the program is missing or fails.</summary>
    private static async Task<string> QueryAsync(NetworkTools tools, string[] command, CancellationToken cancel)
    {
        if (NetworkTools.Find(command[0]) is null)
        {
            return "";
        }

        var (output, error) = await tools.TryAsync(command, cancel);
        return error is null ? output : "";
    }
}
