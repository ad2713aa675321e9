using System.Diagnostics;
using System.Globalization;
using Pryvd.Hosting;
using Pryvd.Model.Networking;
using Pryvd.Network;

namespace Pryvd.Agent.Networking;

/// <summary>Loads the node's nftables table, and resets connections that the new rules no longer allow.</summary>
internal sealed class Firewall(NetworkTools tools)
{
    private const string DockerChain = "DOCKER-USER";
    private const int SocketsPerCommand = 100;
    private const string ForwardingSetting = "/proc/sys/net/ipv4/ip_forward";

    /// <summary>The matches of iptables for connections to the private network, and for those that were translated into it.</summary>
    private const string ByDestination = "--ctorigdst";
    private const string ByTarget = "--ctreplsrc";

    /// <summary>
    /// After listing the nftables rules, wait this many times as long as the listing took before listing them again.
    /// </summary>
    private const int ListingBudget = 100;

    private (long At, TimeSpan Duration) _lastListing;
    private volatile string _bridgeProblem = "";

    /// <summary>Why the rules between the containers of an instance are not loaded, or an empty string.</summary>
    public string BridgeProblem => _bridgeProblem;

    /// <summary>
    /// Loads the whole nftables table, or only the changes if an earlier version of the table is already loaded.
    /// </summary>
    public async Task LoadAsync(NetworkPlan? current, NetworkPlan plan, CancellationToken cancel)
    {
        var script = current is null ? Ruleset.Full(plan) : Ruleset.Difference(current, plan);
        if (script.Length > 0)
        {
            await tools.RunAsync(["nft", "-f", "-"], cancel, script);
        }

        if (current?.BridgeScript != plan.BridgeScript || _bridgeProblem.Length > 0)
        {
            await LoadBridgeRulesAsync(plan.BridgeScript, cancel);
        }
    }

    /// <summary>A kernel without nftables for bridges must not take the rest of the network down.</summary>
    private async Task LoadBridgeRulesAsync(string script, CancellationToken cancel)
    {
        var (_, error) = await tools.TryAsync(["nft", "-f", "-"], cancel, script.Length > 0 ? script : BridgeRules.Removal);
        _bridgeProblem =
            error is null || script.Length == 0
                ? ""
                : $"services of one project reach each other without a common network, because nft failed ({error}); it needs a "
                    + "kernel with CONFIG_NF_TABLES_BRIDGE";
    }

    /// <summary>
    /// Whether the nftables table still contains its rules. A full check lists a chain, which takes a second in the largest
    /// clusters because nft reads all set elements. Full checks are therefore rate-limited, and other calls check only that the
    /// table exists.
    /// </summary>
    public async Task<bool> IsIntactAsync(CancellationToken cancel)
    {
        if (Stopwatch.GetElapsedTime(_lastListing.At) < _lastListing.Duration * ListingBudget)
        {
            // Test whether the nftables table exists by dry-running a change to it. Any nft list command would cost more, because
            // even 'list tables' reads all set elements.
            var trial = $"add element {Ruleset.Table} {Ruleset.Restricted} {{ 0.0.0.0 }}";
            return (await tools.TryAsync(["nft", "--check", trial], cancel)).Error is null;
        }

        var startedAt = Stopwatch.GetTimestamp();
        var (output, _) = await tools.TryAsync(["nft", "--terse", $"list chain {Ruleset.Table} {Ruleset.IngressChain}"], cancel);
        _lastListing = (startedAt, Stopwatch.GetElapsedTime(startedAt));
        return output.Contains($"@{Ruleset.Closed}", StringComparison.Ordinal);
    }

    /// <summary>Returns a message if nft or the kernel would reject the rules, otherwise null. Loads nothing.</summary>
    public async Task<string?> FindRejectionAsync(CancellationToken cancel)
    {
        var first = PrivateNetwork.ParseRange(NetworkChecks.DefaultRanges[0])!.Value;
        var network = new PrivateNetwork(first, PrivateNetwork.DefaultPort, PrivateNetwork.DefaultMtu);
        var plan = new NetworkPlan(
            network,
            network.At(2),
            new Dictionary<string, WireGuardPeer>(),
            new Dictionary<Service, Targets>(),
            new HashSet<TableElement>()
        );
        var (_, error) = await tools.TryAsync(["nft", "--check", "-f", "-"], cancel, Ruleset.Full(plan));
        return error is null
            ? null
            : $"nft rejects the rules of the private network ({error}); it needs nft {Prerequisite.Nft.Minimum} or newer, and a "
                + "kernel with the nftables modules for NAT";
    }

    /// <summary>
    /// Returns a message if Docker uses its nftables back end, otherwise null. That back end drops packets to unpublished ports in a
    /// table of its own, and has no chain for the exception of <see cref="PassDockerAsync"/>.
    /// </summary>
    public async Task<string?> FindDockerConflictAsync(CancellationToken cancel) =>
        (await tools.TryAsync(["nft", "--check", "add chain ip docker-bridges pryvd"], cancel)).Error is null
            ? "Docker's nftables back end blocks the private ports of containers; set \"firewall-backend\": \"iptables\" in "
                + "/etc/docker/daemon.json, and restart Docker"
            : null;

    public async Task RemoveAsync(string range, CancellationToken cancel)
    {
        await tools.RunAsync(["nft", "-f", "-"], cancel, Ruleset.Removal);
        await LoadBridgeRulesAsync("", cancel);
        if (range.Length > 0 && NetworkTools.Find("iptables") is not null)
        {
            // A failure is ignored. The command fails if Docker is not installed, and then there is no rule to remove.
            _ = await tools.TryAsync(DockerRule("-D", ByDestination, range), cancel);
            _ = await tools.TryAsync(DockerRule("-D", ByTarget, range), cancel);

            // The kernel refuses this while Docker or another program uses the chain.
            _ = await tools.TryAsync(["iptables", "-w", "-X", DockerChain], cancel);
        }
    }

    /// <summary>
    /// Lets traffic from the private network reach container ports that Docker does not publish. Docker's firewall rules would
    /// drop this traffic even though pryvd's own rules accept it. This method therefore adds one rule to the chain that Docker
    /// provides for other programs.
    /// </summary>
    public Task PassDockerAsync(string range, CancellationToken cancel) => AddDockerRuleAsync(ByDestination, range, cancel);

    /// <summary>
    /// Lets the node route connections from the outside into the tunnel. A node without containers has routing turned off, and
    /// Docker drops all routed packets that are not its own.
    /// </summary>
    public async Task AllowForwardingAsync(string range, CancellationToken cancel)
    {
        await EnableForwardingAsync(tools, cancel);
        if (NetworkTools.Find("iptables") is not null)
        {
            // At boot, Docker may create its chain only later, and then keeps the rules in it. This fails if the chain exists.
            _ = await tools.TryAsync(["iptables", "-w", "-N", DockerChain], cancel);
        }

        await AddDockerRuleAsync(ByTarget, range, cancel);
    }

    public static async Task<bool> IsForwardingAsync(CancellationToken cancel) =>
        (await File.ReadAllTextAsync(ForwardingSetting, cancel)).Trim() != "0";

    public static async Task EnableForwardingAsync(NetworkTools tools, CancellationToken cancel)
    {
        if (!await IsForwardingAsync(cancel))
        {
            await tools.RunAsync(["tee", ForwardingSetting], cancel, "1");
        }
    }

    private async Task AddDockerRuleAsync(string match, string range, CancellationToken cancel)
    {
        if (
            NetworkTools.Find("iptables") is not null
            && (await tools.TryAsync(DockerRule("-C", match, range), cancel)).Error is not null
            && (await tools.TryAsync(["iptables", "-w", "-S", DockerChain], cancel)).Error is null
        )
        {
            await tools.RunAsync(DockerRule("-I", match, range), cancel);
        }
    }

    /// <summary>
    /// Resets connections whose target no longer exists, by closing the client's socket. A firewall rule would not work, because
    /// a client waiting for a reply sends no packets. Clients that are still connecting are skipped, because their next attempt
    /// reaches a new target.
    /// </summary>
    /// <param name="pids">The pid of one process in each container with its own network, by container address.</param>
    public async Task ResetAsync(NetworkPlan plan, IReadOnlyDictionary<Ipv4, int> pids, CancellationToken cancel)
    {
        var stale = (await ListFlowsAsync(plan, cancel)).Where(flow => !plan.Allows(flow)).ToList();
        await EndAsync(stale, pids, cancel);
    }

    /// <summary>
    /// Closes the sockets on this node and in its containers whose other end is on a node that is gone. They would otherwise wait
    /// for a reply, or hold the locks of a client, until the program gives up.
    /// </summary>
    /// <inheritdoc cref="ResetAsync" path="/param"/>
    public async Task ResetGoneAsync(NetworkPlan plan, IReadOnlyDictionary<Ipv4, int> pids, CancellationToken cancel)
    {
        var flows = await ListFlowsAsync(["-p", "tcp", "-d", plan.Network.Range], cancel);
        var ends = flows.Where(flow => !flow.IsClosed).Select(plan.FindGoneEnd).OfType<(Ipv4 Local, Ipv4 Gone)>();
        foreach (var group in ends.GroupBy(end => pids.GetValueOrDefault(end.Local), end => $"dst {end.Gone}"))
        {
            await CloseAsync(group.Key, group.Distinct(), cancel);
        }
    }

    /// <summary>
    /// Forgets the forwarded connections whose target is gone. The next packet of such a client then gets a reset from the new
    /// target, or from this node. Datagrams follow their port at once.
    /// </summary>
    /// <inheritdoc cref="ResetAsync" path="/param"/>
    public async Task ResetForwardedAsync(
        NetworkPlan? earlier,
        NetworkPlan plan,
        IReadOnlyDictionary<Ipv4, int> pids,
        CancellationToken cancel
    )
    {
        foreach (var port in plan.Forwarding.RevokedSince(earlier?.Forwarding))
        {
            var flows = await ListFlowsAsync(["-p", "tcp", "--dport", Text(port)], cancel);
            await EndAsync([.. flows.Where(plan.IsStaleForward)], pids, cancel);
        }

        var redirected = plan.Forwarding.RedirectedSince(earlier?.Forwarding).ToHashSet();
        var datagrams = redirected.Count > 0 ? await ListFlowsAsync(["-p", "udp"], cancel) : [];
        foreach (var port in datagrams.Select(flow => flow.Service.Port).Intersect(redirected))
        {
            // The command fails if the flows have just expired.
            _ = await tools.TryAsync(["conntrack", "-D", "-p", "udp", "--dport", Text(port)], cancel);
        }
    }

    private async Task EndAsync(List<Flow> stale, IReadOnlyDictionary<Ipv4, int> pids, CancellationToken cancel)
    {
        await CloseClientsAsync(stale, pids, cancel);
        foreach (var (service, target) in stale.Select(flow => (flow.Service, flow.Target)).Distinct())
        {
            // The command fails if the connection tracking entries no longer exist, which is harmless.
            _ = await tools.TryAsync(
                [
                    .. (string[])["conntrack", "-D", "-p", service.Protocol, "-d", $"{service.Address}"],
                    .. (string[])
                        ["--dport", Text(service.Port), "-r", $"{target.Address}", "--reply-port-src", Text(target.Port)],
                ],
                cancel
            );
        }
    }

    /// <summary>
    /// Resets all connections that clients on this node have opened. While the nftables rules were missing, the kernel rejected
    /// the replies. A client could therefore wait forever for a server that has already closed the connection.
    /// </summary>
    /// <inheritdoc cref="ResetAsync" path="/param"/>
    public async Task ResetAllAsync(NetworkPlan plan, IReadOnlyDictionary<Ipv4, int> pids, CancellationToken cancel) =>
        await CloseClientsAsync(await ListFlowsAsync(plan, cancel), pids, cancel);

    /// <summary>
    /// Resets connections that reached a published port while no rule forwarded it. Podman reserves such a port with a listening
    /// socket that never answers.
    /// </summary>
    public async Task ResetUnforwardedAsync(NetworkPlan? earlier, NetworkPlan plan, CancellationToken cancel)
    {
        var filters = plan
            .Elements.Where(element => element.Set == Ruleset.Published && earlier?.Elements.Contains(element) != true)
            .Select(element => element.Key.Split(" . "))
            .Where(key => key[0] == "tcp")
            .Select(key => $"src {plan.Address}:{key[1]}");
        await CloseAsync(0, filters, cancel);
    }

    /// <summary>Forgets the UDP flows to containers whose address has changed. A steady sender would keep them alive forever.</summary>
    public async Task RedirectDatagramsAsync(NetworkPlan? earlier, NetworkPlan plan, CancellationToken cancel)
    {
        var moved = plan.RedirectedSince(earlier).ToList();
        var listed =
            moved.Count > 0 ? await tools.RunAsync(["conntrack", "-L", "-p", "udp", "-d", plan.Network.Range], cancel) : "";
        var addresses = listed.Split('\n').Select(Flow.Parse).OfType<Flow>().Select(flow => $"{flow.Service.Address}");
        foreach (var address in addresses.Intersect(moved))
        {
            // The command fails if there is no such flow.
            _ = await tools.TryAsync(["conntrack", "-D", "-p", "udp", "-d", address], cancel);
        }
    }

    private Task<IEnumerable<Flow>> ListFlowsAsync(NetworkPlan plan, CancellationToken cancel) =>
        ListFlowsAsync(["-d", plan.Network.ServiceRange], cancel);

    public async Task<IEnumerable<Flow>> ListFlowsAsync(string[] filter, CancellationToken cancel)
    {
        var listed = await tools.RunAsync(["conntrack", "-L", "-f", "ipv4", .. filter], cancel);
        return listed.Split('\n').Select(Flow.Parse).OfType<Flow>();
    }

    private async Task CloseClientsAsync(IEnumerable<Flow> flows, IReadOnlyDictionary<Ipv4, int> pids, CancellationToken cancel)
    {
        var open = flows.Where(flow => flow is { IsAnswered: true, IsClosed: false, Service.Protocol: "tcp" });
        foreach (var group in open.GroupBy(flow => pids.GetValueOrDefault(flow.Client.Address)))
        {
            await CloseAsync(group.Key, group.Select(SocketFilter), cancel);
        }
    }

    /// <param name="pid">A process in the container that has the sockets, or 0 for those of the node.</param>
    private async Task CloseAsync(int pid, IEnumerable<string> filters, CancellationToken cancel)
    {
        string[] prefix = pid == 0 ? [] : ["nsenter", "--net", "--target", Text(pid)];
        foreach (var chunk in filters.Chunk(SocketsPerCommand))
        {
            // A failure is ignored. The command fails if the container has just exited, and then its sockets are already closed.
            _ = await tools.TryAsync([.. prefix, "ss", "-K", "-tn", string.Join(" or ", chunk)], cancel);
        }
    }

    private static string SocketFilter(Flow flow) =>
        $"( src {flow.Client.Address}:{Text(flow.Client.Port)} and dst {flow.Service.Address}:{Text(flow.Service.Port)} )";

    private static string[] DockerRule(string action, string match, string range) =>
        ["iptables", "-w", action, DockerChain, .. $"-m conntrack --ctstate DNAT {match} {range} -j ACCEPT".Split(' ')];

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
