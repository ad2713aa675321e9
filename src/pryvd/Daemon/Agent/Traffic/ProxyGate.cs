using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Networking;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Agent.Traffic;

/// <summary>
/// Refuses connections to the proxy while this node is cut off and can serve no route. Load balancers, keepalived and browsers
/// then use another node. The rule expires unless it is renewed, so a daemon that stops leaves the proxy open.
/// </summary>
internal sealed class ProxyGate(AgentContext context, NetworkTools tools)
{
    private const string Table = "inet pryvd_cut_off";
    private const string RemoveTable = $"table {Table}\ndelete table {Table}\n";
    private const int MaxProbedNodes = 8;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxLeaderSilence = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromMilliseconds(1_500);

    private bool _isClosed;

    public PeriodicTask Periodic => new("closing the proxy while the node is cut off", Interval, RunAsync);

    public static bool IsProxy(Assignment assignment) => assignment.Spec.Traffic.Length > 0;

    /// <summary>The daemon's own health check passes, because the proxy itself works.</summary>
    private static string RulesFor(List<int> ports) =>
        $$"""
            {{RemoveTable}}table {{Table}} {
              set ports { type inet_service; timeout 10s; elements = { {{string.Join(", ", ports)}} }; }
              chain input { type filter hook input priority -10; iifname != "lo" tcp dport @ports reject with tcp reset; }
              chain output { type filter hook output priority -10; oifname "lo" meta skuid != 0 tcp dport @ports reject with tcp reset; }
            }

            """;

    /// <summary>A refusal proves that the machine is reachable.</summary>
    private static async Task<bool> IsReachableAsync(string host, int port, CancellationToken cancel) =>
        await TcpProbe.ConnectAsync(host, port, ConnectTimeout, cancel) is SocketError.Success or SocketError.ConnectionRefused;

    private async Task RunAsync(CancellationToken cancel)
    {
        var state = context.Session.Store.Read().State;
        var proxies = state.Running.Assignments.On(context.Self.Node).Where(IsProxy);
        var ports = proxies.SelectMany(proxy => proxy.Spec.Ports).Select(port => port.Fixed).OfType<int>().Distinct().ToList();

        // Nodes with loopback addresses share one machine and its firewall.
        var isShared = IPAddress.TryParse(context.Self.Bind, out var address) && IPAddress.IsLoopback(address);
        var closes = ports.Count > 0 && !isShared && await IsCutOffAsync(state, ports[0], cancel);
        if (!closes && !_isClosed)
        {
            return;
        }

        var outcome = closes ? "refuses visitors, because this node is cut off and can serve no route" : "accepts visitors again";
        try
        {
            await tools.RunAsync(["nft", "-f", "-"], cancel, closes ? RulesFor(ports) : RemoveTable);
        }
        catch (NetworkException failure)
        {
            outcome = $"could not be {(closes ? "closed" : "opened")}: {failure.Message}";
        }

        if (closes != _isClosed)
        {
            context.Session.Context.Logger.LogWarning("The proxy {Outcome}.", outcome);
        }

        _isClosed = closes;
    }

    private async Task<bool> IsCutOffAsync(ClusterState state, int port, CancellationToken cancel)
    {
        var (self, hasLeader) = (context.Self.Node, context.Session.LeaderSilence < MaxLeaderSilence);
        if (
            hasLeader
            && state
                .Nodes.Find(self)
                ?.Warnings.Any(warning => warning.Kind is NodeWarningKind.NetworkLinkBroken or NodeWarningKind.NetworkSetupFailed)
                != true
        )
        {
            return false;
        }

        // Without a leader and a majority of the machines, leased instances have stopped. The other services of their projects
        // keep running, but cannot reach the data.
        var all = state.Running.Assignments.All;
        var withoutData = all.Where(item => item is { NeedsMajority: true, Spec.KeepsData: true })
            .Select(item => item.Spec.ProjectName)
            .ToHashSet(StringComparer.Ordinal);
        var targets = all.Where(item => item.Spec.Routes.Any(route => !route.IsPrivate) && state.Running.IsServing(item))
            .Where(item => hasLeader || !(item.NeedsMajority || withoutData.Contains(item.Spec.ProjectName)))
            .Select(item => item.Node)
            .ToHashSet();
        if (targets.Contains(self))
        {
            return false;
        }

        var others = all.Where(IsProxy)
            .Select(proxy => state.Nodes.Find(proxy.Node))
            .OfType<Node>()
            .Where(node => node.Id != self && !node.IsUnresponsive && !node.IsRemoved)
            .OrderBy(node => !targets.Contains(node.Id))
            .Take(MaxProbedNodes)
            .ToList();
        var answers = await Task.WhenAll(others.Select(node => IsReachableAsync(state.InstanceHostOf(node), port, cancel)));
        var reached = others.Where((_, index) => answers[index]).ToList();
        return 2 * reached.Count < others.Count && !reached.Exists(node => targets.Contains(node.Id));
    }
}
