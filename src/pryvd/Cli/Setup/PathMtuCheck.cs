using Pryvd.Hosting;
using Pryvd.Specs.Units;

namespace Pryvd.Cli.Setup;

/// <summary>
/// Finds paths that drop full-sized packets without telling the sender. A connection opens on such a path, and then hangs. The
/// test uses TCP, because many networks block ping.
/// </summary>
internal static class PathMtuCheck
{
    /// <summary>More than one packet holds, even on a network with jumbo frames.</summary>
    private const int ProbeBytes = 20_000;

    /// <summary>Returns the probe to its sender.</summary>
    private static readonly string Listener = PeerPortCheck.ListenerScript($"--inetd /bin/sh -c 'head -c {ProbeBytes}'");

    /// <summary>Returns one problem for each new machine whose full-sized packets to or from another machine are lost.</summary>
    /// <param name="member">A node of the existing cluster, or null.</param>
    public static async Task<IEnumerable<string>> FindProblemsAsync(IReadOnlyList<NewNode> nodes, RemoteMachine? member)
    {
        // A running daemon has the port, and returns nothing.
        var targets = nodes.Where(node => node is { Peer: not null, Survey.IsPeerPortTaken: false }).ToList();
        var sources = nodes.Select(node => node.Machine).Append(member).OfType<RemoteMachine>().ToList();
        if (targets.Count == 0 || sources.Count < 2)
        {
            return [];
        }

        (NewNode Target, string Source)[][] stalled = [];
        Func<Task> probe = async () => stalled = await Task.WhenAll(sources.Select(source => FindStalledAsync(source, targets)));
        await targets.Aggregate(probe, (inner, node) => () => node.Machine.WhileRunningAsync(Listener, inner))();
        return from path in stalled.SelectMany(paths => paths)
            group path.Source by path.Target into target
            select $"{target.Key.Machine.Host}: small packets arrive from {Formatting.Lines.Names([.. target])}, but full-sized "
                + "ones are lost. Lower the MTU of the machines' interfaces to that of the network between them, for example "
                + "with 'ip link set eth0 mtu 1400', and keep it in their network configuration.";
    }

    private static async Task<(NewNode Target, string Source)[]> FindStalledAsync(RemoteMachine source, List<NewNode> nodes)
    {
        var targets = nodes.FindAll(node => node.Machine != source);
        var probes = targets.Select((target, number) => ProbeScript(target.Peer!, number));
        var lines = (await source.RunAsync("test the MTU of the network", string.Concat(probes) + "wait")).Split('\n');
        return
        [
            .. targets
                .Where((_, number) => lines.Contains($"open {number}") && !lines.Contains($"done {number}"))
                .Select(target => (target, source.Host)),
        ];
    }

    private static string ProbeScript(HostAndPort target, int number) =>
        $"""
            timeout 8 bash -c 'exec 3<>"/dev/tcp/$0/$1" || exit; echo open {number}
              head -c {ProbeBytes} /dev/zero >&3; head -c {ProbeBytes} <&3 >/dev/null; echo done {number}' {ShellQuote.Quote(
                target.Host
            )} {target.Port} &

            """;
}
