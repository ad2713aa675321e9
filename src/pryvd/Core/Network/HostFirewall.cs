namespace Pryvd.Network;

/// <summary>The state of ufw and firewalld on a machine. Each text is empty if that firewall is missing or not running.</summary>
/// <param name="Ufw">The output of 'ufw status verbose'.</param>
/// <param name="DefaultZone">The output of 'firewall-cmd --get-default-zone'.</param>
/// <param name="ActiveZones">The output of 'firewall-cmd --get-active-zones'.</param>
internal sealed record HostFirewall(string Ufw, string DefaultZone, string ActiveZones)
{
    /// <summary>Matches all of pryvd's network interfaces, in both ufw and firewalld rules.</summary>
    private const string Interfaces = Ruleset.InterfacePrefix + "+";

    public const string UfwCommands =
        $"ufw allow in on {Interfaces} && ufw route allow in on {Interfaces} && ufw route allow out on {Interfaces}";

    public const string FirewalldCommands =
        $"firewall-cmd --permanent --zone=trusted --add-interface={Interfaces} && firewall-cmd --reload";

    /// <summary>Returns an error message for each active firewall that has no rule for pryvd's network interfaces.</summary>
    /// <param name="port">The UDP port of the tunnel.</param>
    /// <param name="others">Further ports that the suggested commands open, such as 443/tcp.</param>
    public IEnumerable<string> FindObstacles(int port, IReadOnlyList<string> others)
    {
        string[] ports = [$"{port}/udp", .. others];
        string Describe(string firewall, string open, string commands) =>
            $"{firewall} must allow UDP port {port} and the interfaces of the private network; run "
            + $"'{string.Concat(ports.Select(item => $"{open}{item} && "))}{commands}'";

        if (Has(Ufw, "Status: active") && !Has(Ufw, "allow (incoming)") && !Has(Ufw, $" on {Ruleset.InterfacePrefix}"))
        {
            yield return Describe("ufw", "ufw allow ", UfwCommands);
        }

        if (DefaultZone.Trim() is not ("" or "trusted") && !Has(ActiveZones, $" {Ruleset.InterfacePrefix}"))
        {
            yield return Describe("firewalld", "firewall-cmd --permanent --add-port=", FirewalldCommands);
        }
    }

    private static bool Has(string output, string text) => output.Contains(text, StringComparison.Ordinal);
}
