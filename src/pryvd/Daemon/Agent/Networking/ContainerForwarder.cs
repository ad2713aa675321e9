using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Guard;
using Pryvd.Guard.Containers;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Network;
using Pryvd.Sessions;

namespace Pryvd.Agent.Networking;

/// <summary>
/// Applies each <see cref="InstanceForwarding"/> to the containers and the ports of this node. The rules stay in place when the
/// daemon stops. Does nothing on a node whose parts have one container each and publish no UDP port.
/// </summary>
/// <param name="changed">Called when <see cref="Serving"/> or <see cref="FindOneOff"/> may have changed.</param>
internal sealed class ContainerForwarder(ClusterSession session, NetworkTools tools, Func<Engine> engine, Action changed)
{
    private const string ProblemKey = "forwarding";

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>The node's rules are loaded again at this interval, because another program may have flushed them.</summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(10);

    private readonly Channel<bool> _requested = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite }
    );

    /// <summary>The forwarding that is in effect in each container. A container that starts again has lost its rules.</summary>
    private readonly Dictionary<(string Id, int Pid), ClientForwarding> _applied = [];

    private volatile AgentEffect.Forward? _request;
    private volatile List<RunningContainer> _running = [];
    private volatile Dictionary<InstanceId, Ipv4[]> _serving = [];
    private HashSet<(int Port, Ipv4 Target)> _datagramPorts = [];
    private bool _isSupported;
    private bool _hasNodeRules;

    /// <summary>Whether a previous daemon may have left rules behind. Null before the first pass.</summary>
    private bool? _hasUnknownRules;

    public IReadOnlyDictionary<InstanceId, Ipv4[]> Serving => _serving;

    /// <summary>Removes the node's rules after its instances were stopped for good, so that their ports are free again.</summary>
    /// <exception cref="NetworkException">nft failed.</exception>
    public static async Task RemoveAsync(NetworkTools tools, CancellationToken cancel)
    {
        if (File.Exists(MarkerOf(tools)))
        {
            await tools.RunAsync(["nft", "-f", "-"], cancel, ForwardingRules.ForNode(TableOf(tools), [], RoutesLoopback));
            File.Delete(MarkerOf(tools));
        }
    }

    public void Request(AgentEffect.Forward request)
    {
        _request = request;
        _requested.Writer.TryWrite(true);
        if (request.Processes.Any(process => process.Assignment.IsOneOff))
        {
            changed();
        }
    }

    /// <summary>Returns the service of the one-off container with this process, or null.</summary>
    public ProcessSpec? FindOneOff(int pid) =>
        _request?.Processes.FirstOrDefault(process => process.Pid == pid && process.Assignment.IsOneOff)?.Assignment.Spec;

    /// <exception cref="IOException">The container has not been listed yet.</exception>
    public string AddressOf(int pid) =>
        Find(pid)?.Address?.ToString()
        ?? throw new IOException("the container engine has not reported the container's address yet");

    public async Task RunAsync(Func<AgentEvent, ValueTask> post, CancellationToken stop)
    {
        for (var lastError = ""; ; )
        {
            var error = _request is { } request ? await TryApplyAsync(request, post, stop) : "";
            if (error.Length > 0 && error != lastError)
            {
                session.Context.Logger.LogWarning("The forwarding between containers could not be updated: {Reason}", error);
            }

            lastError = error;
            session.Problems.Set(
                ProblemKey,
                error.Length > 0 ? new NodeWarning(NodeWarningKind.ForwardingFailed) { Detail = error } : null
            );
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(stop);
            await Task.WhenAny(
                _requested.Reader.WaitToReadAsync(waiting.Token).AsTask(),
                Task.Delay(error.Length > 0 ? RetryInterval : RefreshInterval, session.Clock, waiting.Token)
            );
            await waiting.CancelAsync();
            stop.ThrowIfCancellationRequested();
            _requested.Reader.TryRead(out _);
        }
    }

    /// <summary>This empty file exists while any rule may be loaded.</summary>
    private static string MarkerOf(NetworkTools tools) => Path.Combine(Path.GetDirectoryName(tools.Folder)!, "forwarding");

    private static string TableOf(NetworkTools tools) =>
        $"pryvd_ports_{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(tools.Folder)), 0, sizeof(uint))}";

    internal static bool NeedsForwarding(ServiceProcess process) =>
        process.IsAlternate
        || process.Assignment.Parent?.Spec.Parts.Any(InstanceForwarding.HasSeveralContainers) == true
        || process.Assignment.Spec.Ports.Any(port => port.Protocol != PortProtocol.Tcp);

    /// <summary>Podman lets packets from the loopback address onto its bridges. Docker runs a proxy process instead.</summary>
    private static bool RoutesLoopback(ServiceContainer container) =>
        new KernelRoutes().BridgeOf(container.Endpoint) is { } bridge
        && File.ReadAllText($"/proc/sys/net/ipv4/conf/{bridge}/route_localnet").StartsWith('1');

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static bool IsAlive(int pid) => File.Exists($"/proc/{Text(pid)}/net/dev");

    private RunningContainer? Find(int pid) => _running.Find(container => container.Pid == pid);

    /// <summary>Returns the first error, or an empty string. One failure does not keep the other rules from being loaded.</summary>
    private async Task<string> TryApplyAsync(
        AgentEffect.Forward request,
        Func<AgentEvent, ValueTask> post,
        CancellationToken cancel
    )
    {
        var errors = new List<string>();
        async Task TryAsync(Func<Task> step)
        {
            try
            {
                await step();
            }
            catch (Exception failure)
                when (failure is NetworkException or GuardException or IOException or UnauthorizedAccessException)
            {
                errors.Add(failure.Message);
            }
        }

        _hasUnknownRules ??= File.Exists(MarkerOf(tools));
        var isInUse = _hasUnknownRules.Value || _hasNodeRules || _applied.Count > 0;
        List<InstanceForwarding> instances = [];
        if (isInUse || request.Processes.Any(NeedsForwarding))
        {
            await TryAsync(async () => instances = await PlanAsync(request.Processes, isInUse, cancel));
            if (errors.Count > 0)
            {
                return errors[0];
            }
        }

        Publish(instances);
        await TryAsync(() => ApplyToNodeAsync(instances, cancel));
        foreach (var instance in instances)
        {
            foreach (var client in instance.Containers)
            {
                await TryAsync(() => ApplyToClientAsync(Find(client.Process.Pid)!, instance.For(client), cancel));
            }
        }

        if (errors.Count > 0)
        {
            return errors[0];
        }

        _hasUnknownRules = false;
        if (isInUse && !_hasNodeRules && _applied.Count == 0)
        {
            File.Delete(MarkerOf(tools));
        }

        var supported = instances.Where(instance => instance.SupportsAlternates).Select(instance => instance.Assignment.Instance);
        await post(new AgentEvent.Forwarded(request.Sequence, supported.ToHashSet()));
        return "";
    }

    /// <summary>Returns nothing on a machine where the rules cannot be loaded.</summary>
    private async Task<List<InstanceForwarding>> PlanAsync(
        IReadOnlyList<ServiceProcess> processes,
        bool isInUse,
        CancellationToken cancel
    )
    {
        _isSupported = _isSupported || isInUse || await ProbeAsync(cancel);
        if (!_isSupported)
        {
            return [];
        }

        var pids = processes.Select(process => process.Pid).ToHashSet();
        _running = _running.FindAll(container => pids.Contains(container.Pid) || IsAlive(container.Pid));
        if (pids.Any(pid => Find(pid) is null))
        {
            _running = await RunningContainers.ListAsync(engine(), _running).WaitAsync(cancel);
        }

        _applied
            .Keys.Except(_running.Select(container => (container.Id, container.Pid)))
            .ToList()
            .ForEach(key => _applied.Remove(key));
        var state = session.Store.Read().State;
        return
        [
            .. from process in processes
            let endpoint = Find(process.Pid)?.Endpoint
            where endpoint is not null
            group new ServiceContainer(process, endpoint) by process.Assignment.Instance.Parent into containers
            select new InstanceForwarding(state, [.. containers]),
        ];
    }

    /// <summary>Whether the programs are installed, and the kernel would accept the rules.</summary>
    private async Task<bool> ProbeAsync(CancellationToken cancel)
    {
        var sample = ForwardingRules.ForClient([new Redirect(new Ipv4(1), [new Ipv4(2)])]);
        return NetworkTools.Find("nft") is not null
            && NetworkTools.Find("nsenter") is not null
            && (await tools.TryAsync(["nft", "--check", "-f", "-"], cancel, sample)).Error is null;
    }

    private void Publish(List<InstanceForwarding> instances)
    {
        var serving = instances.SelectMany(instance => instance.Targets).ToDictionary();
        if (
            serving.Count != _serving.Count
            || serving.Any(part => !part.Value.SequenceEqual(_serving.GetValueOrDefault(part.Key, [])))
        )
        {
            _serving = serving;
            changed();
        }
    }

    private async Task ApplyToNodeAsync(List<InstanceForwarding> instances, CancellationToken cancel)
    {
        var targets = instances
            .SelectMany(instance => instance.PortTargets)
            .Where(target => target.Endpoint.Ports.Count > 0)
            .ToList();
        if (targets.Count > 0 || _hasNodeRules || _hasUnknownRules == true)
        {
            await LoadAsync([], ForwardingRules.ForNode(TableOf(tools), targets, RoutesLoopback), cancel);
            _hasNodeRules = targets.Count > 0;
        }

        var published =
            from container in instances.SelectMany(instance => instance.Containers)
            from port in container.Endpoint.Ports
            where port.Protocol == "udp"
            select (port.Number, container.Address);
        var forwarded =
            from target in targets
            from port in ForwardingRules.ForwardedPorts(target)
            where port.Spare.Protocol == "udp"
            select (port.Regular, target.Address);
        HashSet<(int Port, Ipv4 Target)> ports = [.. published, .. forwarded];
        _datagramPorts.SymmetricExceptWith(ports);
        var moved = _datagramPorts.Select(item => item.Port).ToHashSet();
        _datagramPorts = ports;
        if (moved.Count > 0 && NetworkTools.Find("conntrack") is not null)
        {
            // A published range has hundreds of ports, of which few have a flow.
            var (flows, _) = await tools.TryAsync(["conntrack", "-L", "-p", "udp"], cancel);
            foreach (
                var port in flows.Split('\n').Select(Flow.Parse).OfType<Flow>().Select(flow => flow.Service.Port).Intersect(moved)
            )
            {
                await ForgetDatagramsAsync([], ["--dport", Text(port)], cancel);
            }
        }
    }

    private async Task ApplyToClientAsync(RunningContainer client, ClientForwarding wanted, CancellationToken cancel)
    {
        var applied = _applied.GetValueOrDefault((client.Id, client.Pid));
        string[] enter = ["nsenter", "--net", "--target", Text(client.Pid)];
        if (applied is null && !wanted.IsNeeded && !await HasUnknownRulesAsync(enter, cancel))
        {
            return;
        }

        try
        {
            var moved = wanted.RedirectedSince(applied);
            if (applied is null || moved.Count > 0)
            {
                await LoadAsync(enter, ForwardingRules.ForClient(wanted.Redirects), cancel);
            }

            // The balanced addresses are announced only after their rules are loaded.
            if (applied?.Hosts.SequenceEqual(wanted.Hosts) != true && client.HostsPath.Length > 0)
            {
                HostsFile.Edit(client.HostsPath, text => HostsText.UpdateParts(text, wanted.Hosts));
            }

            foreach (var address in moved.Where(address => applied is not null || !ServiceNames.IsBalanced($"{address}")))
            {
                await ForgetDatagramsAsync(enter, ["-d", $"{address}"], cancel);
            }

            _applied[(client.Id, client.Pid)] = wanted;
        }
        catch (Exception failure) when (failure is NetworkException or IOException && !IsAlive(client.Pid))
        {
            // The container has just exited, and its rules have ended with it.
        }
    }

    private async Task<bool> HasUnknownRulesAsync(string[] enter, CancellationToken cancel) =>
        _hasUnknownRules == true
        && (await tools.TryAsync([.. enter, "nft", $"list table {ForwardingRules.ClientTable}"], cancel)).Error is null;

    private async Task LoadAsync(string[] enter, string script, CancellationToken cancel)
    {
        File.OpenHandle(MarkerOf(tools), FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite).Dispose();
        await tools.RunAsync([.. enter, "nft", "-f", "-"], cancel, script);
    }

    /// <summary>A steady sender keeps its flow alive, and with it the old target. conntrack fails if there is no such flow.</summary>
    private async Task ForgetDatagramsAsync(string[] enter, string[] filter, CancellationToken cancel)
    {
        if (NetworkTools.Find("conntrack") is not null)
        {
            _ = await tools.TryAsync([.. enter, "conntrack", "-D", "-p", "udp", .. filter], cancel);
        }
    }
}
