using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Client;

/// <summary>Checks that the proxy can listen on every node. Otherwise it would take the ports as soon as their owner restarts.</summary>
internal static class FreeProxyPorts
{
    private const int MaxAlternatives = 10;

    /// <param name="command">The command line to repeat with other ports.</param>
    /// <exception cref="CliException">A project or another program has one of the ports.</exception>
    public static async Task RequireAsync(Call call, ProxyPorts ports, string command)
    {
        var owners = await FindOwnersAsync(call, ports);
        if (owners.Count == 0)
        {
            return;
        }

        var hint = "nothing was changed. Free the ports, and run the command again";
        foreach (var other in Enumerable.Range(0, MaxAlternatives).Select(step => new ProxyPorts(8080 + step, 8443 + step)))
        {
            if ((await FindOwnersAsync(call, other)).Count == 0)
            {
                hint += $", or run the proxy behind their owner: '{command} {ProxyPortsOption.Name} {other}'";
                break;
            }
        }

        throw new CliException(ExitCode.Conflict, $"The proxy cannot listen on its ports. {string.Join(' ', owners)}", hint);
    }

    private static async Task<IReadOnlyList<string>> FindOwnersAsync(Call call, ProxyPorts ports)
    {
        var request = new TestProgramsRequest { ProxyPorts = { ports.All } };
        var reply = await call.Once(options => call.Daemon.Nodes.TestProgramsAsync(request, options), ProgramPreflight.Timeout);
        return reply.TakenPorts;
    }
}
