using Pryvd.Hosting;
using Pryvd.Specs.Units;

namespace Pryvd.Cli.Setup;

/// <summary>
/// Tests whether machines can reach each other on the port that nodes use, before anything is installed on them.
/// </summary>
internal static class PeerPortCheck
{
    /// <summary>
    /// A script that listens on the cluster's peer port until its standard input closes. Without a listener, the test could not
    /// distinguish an unused port from a firewall that rejects connections. If the daemon already listens on the port, the script
    /// exits and the daemon accepts the test connections.
    /// </summary>
    public static string ListenerScript(string handler = "/bin/true") =>
        $"""
            systemd-socket-activate --accept --listen=0.0.0.0:{DaemonOptions.DefaultPeerPort} {handler} >/dev/null 2>&1 &
            for _ in $(seq 50); do
              if cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | grep -qE ':{DaemonOptions.DefaultPeerPort:X4} [0-9A-F]+:0000 0A'; then break; fi
              sleep 0.1
            done
            echo ready
            cat >/dev/null
            kill $! 2>/dev/null || true
            wait
            """;

    /// <summary>Runs <paramref name="action"/> while all the machines accept connections on the peer port.</summary>
    public static Task WhileListeningAsync(IEnumerable<RemoteMachine> machines, Func<Task> action) =>
        machines.Aggregate(action, (inner, machine) => () => machine.WhileRunningAsync(ListenerScript(), inner))();

    /// <summary>Returns the target addresses that the machine can connect to.</summary>
    public static async Task<IReadOnlySet<HostAndPort>> ReachableAsync(RemoteMachine from, IReadOnlyList<HostAndPort> targets)
    {
        var probes = targets.Select(
            (target, number) =>
                $"(timeout 4 bash -c ': <\"/dev/tcp/$0/$1\"' {ShellQuote.Quote(target.Host)} {target.Port} && echo {number}) &\n"
        );
        var numbers = (await from.RunAsync("test the ports of the other machines", string.Concat(probes) + "wait")).Split('\n');
        return targets.Where((_, number) => numbers.Contains($"{number}")).ToHashSet();
    }
}
