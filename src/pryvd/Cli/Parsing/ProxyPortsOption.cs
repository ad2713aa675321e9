using System.CommandLine;
using Pryvd.Hosting;

namespace Pryvd.Cli.Parsing;

internal static class ProxyPortsOption
{
    public const string Name = "--proxy-ports";

    public static Option<ProxyPorts?> Create() =>
        new(Name)
        {
            Description = "Run the proxy on these ports instead of 80 and 443, behind the machine's own web server",
            HelpName = "HTTP,HTTPS",
            CustomParser = result =>
            {
                var ports = ProxyPorts.Parse(result.Tokens[0].Value);
                if (ports is null)
                {
                    result.AddError($"{Name} needs two different port numbers, such as 8080,8443.");
                }

                return ports;
            },
        };
}
