using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Guard.Containers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Asks the supervising guard process to cut the programs of a cloned component off from the network. An environment variable
/// identifies these programs, so health checks, hooks and <c>exec</c> sessions are cut off too.
/// </summary>
internal sealed class CloneIsolation(AgentPaths paths)
{
    private const string Table = "inet pryvd_clones";
    private const string Bridges = $"\"{InstanceNetwork.IsolatedBridgePrefix}*\"";
    private const int FirewallTimeoutMs = 10_000;

    /// <summary>
    /// Firewall rules that block traffic from the container networks of isolated clones. A container engine's internal network
    /// has no route to the outside, but without these rules its containers could still reach the node itself.
    /// </summary>
    private const string FirewallRules = $$"""
        add table {{Table}}
        flush table {{Table}}
        add chain {{Table}} input { type filter hook input priority -10; }
        add chain {{Table}} forward { type filter hook forward priority -10; }
        add rule {{Table}} input iifname {{Bridges}} reject
        add rule {{Table}} forward iifname {{Bridges}} oifname != {{Bridges}} reject
        """;

    private static readonly string[] NftPaths = ["/usr/sbin/nft", "/sbin/nft", "/usr/bin/nft"];

    public static bool AppliesTo(IReadOnlyDictionary<string, string> environment) =>
        environment.ContainsKey(InstanceVariables.Isolated);

    /// <summary>
    /// Installs firewall rules that keep the containers of all isolated clones from reaching this node or other networks.
    /// </summary>
    /// <exception cref="DriverException">The firewall rules could not be installed.</exception>
    public static async Task CloseNodeAsync(IDriver driver, CancellationToken cancel)
    {
        var nft = NftPaths.FirstOrDefault(File.Exists)
            ?? throw new DriverException("Isolating a clone with several containers needs the program nft. Install nftables.");
        var command = new CommandRequest(
            [nft, FirewallRules],
            new Dictionary<string, string>(),
            "/",
            User: null,
            FirewallTimeoutMs,
            NullDevice.Path,
            NullDevice.Path
        );
        if (await driver.RunAsync(command, cancel) is not { ExitCode: 0 })
        {
            throw new DriverException(
                $"The clone is not started, because nft could not create the table '{Table}' that isolates it. "
                    + "Check that 'nft list ruleset' works on this node."
            );
        }
    }

    /// <summary>Returns the sandbox settings for a program of an isolated clone, or null for any other program.</summary>
    public GuardIsolation? For(IReadOnlyDictionary<string, string> environment, IReadOnlyList<PublishedPort> ports)
    {
        if (!AppliesTo(environment))
        {
            return null;
        }

        var component = environment[InstanceVariables.Component];
        return new GuardIsolation
        {
            Instance = environment[InstanceVariables.Instance],
            DataFolder = paths.Data,
            Hidden = { paths.Homes, paths.Scratches },
            Writable = { $"{paths.Homes}/{component}", $"{paths.Scratches}/{component}", $"{paths.Versions}/{component}" },
            Forwarding = new GuardForwarding
            {
                Host = ports.Count > 0 ? ports[0].Host : "",
                Ports = { ports.ToDictionary(port => port.Node, port => port.Inside) },
            },
        };
    }
}
