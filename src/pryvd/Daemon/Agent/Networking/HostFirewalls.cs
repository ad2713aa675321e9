using Pryvd.Network;

namespace Pryvd.Agent.Networking;

/// <summary>
/// Checks the rules of ufw and firewalld to see whether they would drop packets from the WireGuard tunnel. A real test is
/// possible only once the private network is on, and by then the old ports are already closed.
/// </summary>
internal static class HostFirewalls
{
    /// <summary>Returns an error message for each active host firewall that has no rule for pryvd's network interfaces.</summary>
    /// <exception cref="NetworkException">A program could not be run.</exception>
    public static async Task<List<string>> FindObstaclesAsync(NetworkTools tools, int port, CancellationToken cancel)
    {
        var firewall = new HostFirewall(
            await QueryAsync(tools, ["ufw", "status", "verbose"], cancel),
            await QueryAsync(tools, ["firewall-cmd", "--get-default-zone"], cancel),
            await QueryAsync(tools, ["firewall-cmd", "--get-active-zones"], cancel)
        );
        return [.. firewall.FindObstacles(port, [])];
    }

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
