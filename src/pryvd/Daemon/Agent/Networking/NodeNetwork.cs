using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Containers;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;
using Pryvd.Network;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Agent.Networking;

/// <summary>
/// Keeps this node's WireGuard tunnel, nftables table and host names in sync with the cluster state. They stay in place when the
/// daemon stops, so traffic continues. Does nothing if the private network has never been enabled.
/// </summary>
internal sealed partial class NodeNetwork : IDisposable
{
    private static readonly TimeSpan VerifyInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LookupInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ListingTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StartPollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>How often nft is asked for the rules while the datagram probe finds them in place.</summary>
    private static readonly TimeSpan RulesInterval = TimeSpan.FromSeconds(10);

    /// <summary>Delay between network updates, so that the changes in a busy cluster are applied in batches.</summary>
    private static readonly TimeSpan PassInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// How long the firewall still protects an instance's ports after its assignment is removed, in addition to the instance's
    /// grace period.
    /// </summary>
    private static readonly TimeSpan DepartureMargin = TimeSpan.FromSeconds(10);

    private readonly ClusterSession _session;
    private readonly NetworkTools _tools;
    private readonly Func<string> _bind;
    private readonly Tunnel _tunnel;
    private readonly VxlanLink _vxlan;
    private readonly Firewall _firewall;
    private readonly EngineFirewall _engineFirewall;
    private readonly LinkMonitor _links;
    private readonly NetworkKeyReporter _keyReporter;
    private readonly ContainerNames _containers;
    private readonly RulesProbe _rulesProbe = new();
    private readonly SemaphoreSlim _wakeUp = new(0);
    private readonly ConcurrentDictionary<Assignment, long> _departed = new(ReferenceEqualityComparer.Instance);
    private List<Assignment> _assigned = [];
    private volatile IReadOnlySet<NodeId> _down = new HashSet<NodeId>();
    private volatile NetworkPlan? _plan;
    private volatile string _error = "";
    private ClusterState? _plannedState;

    /// <summary>Whether the nftables table seems to be missing and must be checked at once.</summary>
    private volatile bool _isSuspect;

    /// <summary>
    /// True if another program removed pryvd's firewall rules, until the connections that broke as a result have been reset.
    /// </summary>
    private bool _wasRemoved;
    private volatile string _hostsError = "";
    private volatile string _dockerError = "";
    private (ClusterState State, DateTime HostsWritten)? _named;

    /// <summary>Completed while the private network is set up.</summary>
    private TaskCompletionSource _on = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The Raft log index of the cluster state from which the firewall rules were last built.</summary>
    private long _protectedIndex;
    private LogIndex? _reportedIndex;
    private long _verifiedAt;
    private long _rulesVerifiedAt;
    private long _lookedUpAt;

    /// <param name="bind">Returns the address on which instances listen.</param>
    public NodeNetwork(ClusterSession session, LeaderCalls leader, NetworkTools tools, Func<string> bind, Func<Engine> engine)
    {
        (_session, _tools, _bind) = (session, tools, bind);
        _keyReporter = new NetworkKeyReporter(session, leader);
        _tunnel = new Tunnel(tools);
        _vxlan = new VxlanLink(tools, _tunnel);
        _firewall = new Firewall(tools);
        _engineFirewall = new EngineFirewall(tools, session.Context.Logger, Clock);
        _links = new LinkMonitor(_tunnel, Self, Clock);
        _containers = new ContainerNames(session, engine, WakeUp);
        Forwarder = new ContainerForwarder(session, tools, engine, WakeUp);
    }

    /// <summary>Works with and without the private network.</summary>
    public ContainerForwarder Forwarder { get; }

    /// <summary>
    /// Receives the log index that the network reflects, or null when the network is no longer set up. If it returns false, it is
    /// called again after the next update.
    /// </summary>
    public Func<LogIndex?, bool> TryReportIndex { get; set; } = _ => false;

    public IEnumerable<NodeWarning> Warnings
    {
        get
        {
            if (Problem is { Length: > 0 } problem)
            {
                return [new NodeWarning(NodeWarningKind.NetworkSetupFailed, problem)];
            }

            return _plan is null ? [] : _links.Broken.Select(peer => new NodeWarning(NodeWarningKind.NetworkLinkBroken, peer));
        }
    }

    private string Problem =>
        new[]
        {
            _error,
            _keyReporter.Rejection,
            _hostsError,
            _dockerError,
            _engineFirewall.Problem,
            _plan is null ? "" : _firewall.BridgeProblem,
            _plan is null ? "" : _vxlan.Problem,
        }.FirstOrDefault(text => text.Length > 0, "");

    /// <summary>Whether the tunnel is not up yet, and no attempt to set it up has failed.</summary>
    private bool IsSettingUp => _plan is null && _error.Length == 0;

    private bool IsLookupDue => Clock.GetElapsedTime(_lookedUpAt) > LookupInterval;

    private NodeId Self => new(_session.NodeId);

    private TimeProvider Clock => _session.Clock;

    private ClusterState State => _session.Store.Read().State;

    /// <summary>
    /// Removes the private network's entire configuration from the machine, including the node's WireGuard key.
    /// </summary>
    /// <exception cref="NetworkException">A network tool such as ip or nft failed.</exception>
    public static async Task RemoveAsync(NetworkTools tools, CancellationToken cancel)
    {
        if (!Directory.Exists(tools.Folder))
        {
            return;
        }

        var tunnel = new Tunnel(tools);
        await new VxlanLink(tools, tunnel).RemoveAsync(cancel);
        await tunnel.RemoveAsync(cancel);
        await new Firewall(tools).RemoveAsync(await ReadRangeAsync(tools, cancel), cancel);
        Directory.GetFiles(tools.Folder).ToList().ForEach(File.Delete);
        try
        {
            HostsFile.Update(HostsFile.MachinePath, []);
        }
        catch (FileNotFoundException)
        {
            // A machine without a hosts file has no names to remove.
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The empty folder remains, so that the removal is tried again.
            throw new NetworkException($"its host names could not be removed from {HostsFile.MachinePath}: {failure.Message}");
        }

        Directory.Delete(tools.Folder);
    }

    /// <summary>Runs until the given task completes.</summary>
    public async Task RunAsync(Task ended)
    {
        using var stop = new CancellationTokenSource();
        Task Supervise(string name, TimeSpan interval, Func<CancellationToken, Task> work) =>
            _session.Faults.RunWithRestartAsync(
                new PeriodicTask(name, interval, _ => UnlessStoppedAsync(work, stop.Token)),
                ended
            );

        await CatchUpAsync(ended);

        // List the running containers first. Otherwise, after a daemon restart, the new network configuration would omit them and
        // cut them off.
        var listed = Task.WhenAny(Directory.Exists(_tools.Folder) ? _containers.RefreshAsync() : Task.CompletedTask);
        await Task.WhenAny(listed, ended, Task.Delay(ListingTimeout, Clock));
        async Task NameContainersAsync(CancellationToken cancel)
        {
            await listed.WaitAsync(cancel);
            await _containers.RefreshAsync();
        }

        var all = Task.WhenAll(
            Supervise("setting up the private network", PassInterval, FollowAsync),
            Supervise("reporting this node's network key", PollInterval, WhenOn(_keyReporter.ReportAsync)),
            Supervise("naming containers", PollInterval, WhenOn(NameContainersAsync)),
            Supervise("watching the firewall rules", PollInterval, WhenOn(_ => WatchRulesAsync())),
            Supervise(
                "watching the container engine's rules",
                PollInterval,
                WhenOn(cancel => _engineFirewall.WatchAsync(_containers.Running, cancel))
            ),
            Supervise("probing unresponsive nodes", PollInterval, WhenOn(FindDownAsync)),
            Supervise("probing the private network", ProbeInterval, WhenOn(WatchLinksAsync))
        );
        await Task.WhenAny(ended, all);
        await stop.CancelAsync();
        await all;
    }

    /// <summary>
    /// Waits until this node has set up the private network, if it is enabled. After a reboot, a program would otherwise run
    /// before it can reach other nodes. Returns without an error if the setup fails or takes too long.
    /// </summary>
    public Task WaitUntilReadyAsync(CancellationToken cancel) => WaitUntilReadyAsync(_session.Store.Read(), cancel);

    /// <summary>
    /// Prepares an instance's start: waits for the firewall and the tunnel, and adds the known host names to a container's
    /// request.
    /// </summary>
    /// <exception cref="DriverException">The instance's ports would be unprotected.</exception>
    public async Task<StartRequest> PrepareAsync(StartRequest request, CancellationToken cancel)
    {
        var view = _session.Store.Read();
        if (view.State.Cluster?.Network is null)
        {
            return request;
        }

        await WaitUntilReadyAsync(view, cancel);
        var hasInternal =
            view.State.Running.Components.GetValueOrDefault(request.Instance.Component)?.Spec is { } spec
            && new NetworkMembers(view.State).ClientsIn(spec).Any(service => service.IsInternal);
        if (hasInternal && request.Container is { Network: { } network } container)
        {
            request = request with { Container = container with { Network = network with { HasInternal = true } } };
        }

        if (!IsProtected(view.Position.Index) && (hasInternal || NamespaceName.IsQualified(request.Instance.Component)))
        {
            throw new DriverException(
                "The project was not started, because this node has not loaded the firewall rules that isolate it. "
                    + "See 'pryvd network status'."
            );
        }

        var assignment = view.State.Running.Assignments.Find(request.Instance.Parent);
        if (!IsProtected(view.Position.Index) && assignment is not null && NetworkPlanner.PrivatePorts(assignment).Any())
        {
            throw new DriverException(
                "The project was not started, because its ports would be open outside the cluster: this node has not set up "
                    + $"the private network{(_error.Length > 0 ? $" ({_error})" : " yet")}. See 'pryvd network status'."
            );
        }

        return _containers.AddNames(request, view.State);
    }

    /// <inheritdoc cref="ContainerNames.Observe"/>
    public void Observe(DriverInstance run) => _containers.Observe(run);

    /// <summary>Measures this node's tunnel connections to the other nodes.</summary>
    public async Task<NetworkNode> MeasureAsync(CancellationToken cancel)
    {
        var state = State;
        var node = new NetworkNode { Problem = Problem };
        if (_plan is { } plan && plan.Network == state.Cluster?.Network)
        {
            node.Links.Add(await _links.MeasureAsync(state, cancel));
        }
        else if (node.Problem.Length == 0)
        {
            node.Problem = "the node has not set up the network yet";
        }

        return node;
    }

    /// <exception cref="NetworkException">The tracked connections could not be listed.</exception>
    public async Task<IEnumerable<ServiceCall>> ListCallsAsync(CancellationToken cancel) =>
        State is { Cluster.Network: { } network } state
            ? ServiceCall.FindAll(state, _containers.Addresses, await _firewall.ListFlowsAsync(["-d", network.Range], cancel))
            : [];

    public void Dispose()
    {
        _rulesProbe.Dispose();
        _wakeUp.Dispose();
    }

    private static string RangePath(NetworkTools tools) => Path.Combine(tools.Folder, "range");

    /// <summary>Returns the range for which the machine is set up, or an empty string.</summary>
    private static async Task<string> ReadRangeAsync(NetworkTools tools, CancellationToken cancel) =>
        File.Exists(RangePath(tools)) ? await File.ReadAllTextAsync(RangePath(tools), cancel) : "";

    private static async Task UnlessStoppedAsync(Func<CancellationToken, Task> work, CancellationToken stop)
    {
        try
        {
            await work(stop);
        }
        catch (Exception end) when (end is OperationCanceledException or StoreException && stop.IsCancellationRequested)
        {
            // This node has stopped taking part in the cluster.
        }
    }

    private async Task WaitUntilReadyAsync(ReadView view, CancellationToken cancel)
    {
        if (view.State.Cluster?.Network is null)
        {
            return;
        }

        var startedAt = Clock.GetTimestamp();
        WakeUp();
        while ((!IsProtected(view.Position.Index) || IsSettingUp) && Clock.GetElapsedTime(startedAt) < StartTimeout)
        {
            await Task.Delay(StartPollInterval, Clock, cancel);
        }
    }

    private bool IsProtected(LogIndex index) => Volatile.Read(ref _protectedIndex) >= index.Value;

    private void WakeUp()
    {
        if (_wakeUp.CurrentCount == 0)
        {
            _wakeUp.Release();
        }
    }

    /// <summary>
    /// Waits briefly for the latest cluster state. After a daemon restart, the locally stored state may be older than the
    /// nftables rules that are already loaded, and must not overwrite them.
    /// </summary>
    private async Task CatchUpAsync(Task ended)
    {
        var startedAt = Clock.GetTimestamp();
        while (Directory.Exists(_tools.Folder) && !ended.IsCompleted && Clock.GetElapsedTime(startedAt) < CatchUpTimeout)
        {
            var read = _session.ReadIndexAsync();
            await Task.WhenAny(read, ended, Task.Delay(CatchUpTimeout, Clock));
            if (!read.IsCompletedSuccessfully || await read is not null)
            {
                return;
            }

            await Task.Delay(PassInterval, Clock);
        }
    }

    private Func<CancellationToken, Task> WhenOn(Func<CancellationToken, Task> work) =>
        async cancel =>
        {
            await Volatile.Read(ref _on).Task.WaitAsync(cancel);
            await work(cancel);
        };

    private Task WatchRulesAsync()
    {
        if (_plan is { } plan && !_rulesProbe.IsDropped(plan.Address))
        {
            _isSuspect = true;
            WakeUp();
        }

        return Task.CompletedTask;
    }

    private async Task FindDownAsync(CancellationToken cancel)
    {
        var changed = _session.Store.WorkloadChanged;
        var state = State;
        var down = await _links.FindDownAsync(state, cancel);
        if (!down.SetEquals(_down))
        {
            _down = down;
            WakeUp();
        }

        if (!state.Nodes.Active.Any(node => node.IsUnresponsive))
        {
            await changed.WaitAsync(cancel);
        }
    }

    private Task WatchLinksAsync(CancellationToken cancel) =>
        State is { Cluster.Network: not null } state ? _links.WatchAsync(state, cancel) : Task.CompletedTask;

    /// <summary>Updates the network once, and then waits until another update is needed.</summary>
    private async Task FollowAsync(CancellationToken cancel)
    {
        var changed = _session.Store.WorkloadChanged;
        var view = _session.Store.Read();
        try
        {
            await ApplyAsync(view, cancel);
            _error = "";
            ReportIndex(_plan is null ? null : view.Position.Index);
        }
        catch (Exception failure) when (failure is NetworkException or IOException or UnauthorizedAccessException)
        {
            if (_error != failure.Message)
            {
                _session.Context.Logger.LogWarning("The private network could not be set up: {Reason}", failure.Message);
            }

            (_error, _plan) = (failure.Message, null);
            ReportIndex(null);
        }

        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var woken = _wakeUp.WaitAsync(VerifyInterval, waiting.Token);
        await Task.WhenAny(changed, woken);
        await waiting.CancelAsync();
        _plannedState = woken.IsCompletedSuccessfully ? null : _plannedState;
    }

    private void ReportIndex(LogIndex? index)
    {
        if (index != _reportedIndex && TryReportIndex(index))
        {
            _reportedIndex = index;
        }
    }

    private async Task ApplyAsync(ReadView view, CancellationToken cancel)
    {
        var state = view.State;
        if (state.Nodes.Find(Self) is not { } node)
        {
            // The node is still catching up with the cluster, so it is not yet known whether the private network is enabled.
            return;
        }

        if (state.Cluster?.Network is null || node.IsRemoved)
        {
            await TurnOffAsync(cancel);
            return;
        }

        if (NetworkChecks.IsLoopback(node.Host))
        {
            throw new NetworkException("the node has a loopback address");
        }

        await VerifyAsync(cancel);
        if (_plan is null || !HasSameInputs(state) || !_departed.IsEmpty || IsLookupDue)
        {
            var plan = NetworkPlanner.Plan(state, ReadLocal(state))
                ?? throw new NetworkException("the range of the network has no address left for this node");
            await ApplyAsync(plan, node, view.Position.Index, cancel);
            _plannedState = state;
        }

        Volatile.Write(ref _protectedIndex, view.Position.Index.Value);
        WriteNames(state);
    }

    /// <summary>
    /// Writes the private network's host names if they have changed, or if another program has modified the machine's hosts file.
    /// </summary>
    private void WriteNames(ClusterState state)
    {
        var isCurrent =
            _named?.State is { } named
            && ReferenceEquals(named.Addresses, state.Addresses)
            && ReferenceEquals(named.Running.Components, state.Running.Components);
        if (isCurrent && _hostsError.Length == 0 && _named?.HostsWritten == File.GetLastWriteTimeUtc(HostsFile.MachinePath))
        {
            return;
        }

        var names = NetworkNames.All(state);
        _containers.Publish(state, names);
        try
        {
            HostsFile.Update(HostsFile.MachinePath, names);
            _hostsError = "";
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _hostsError = $"its names cannot be written: {failure.Message}";
        }

        _named = (state, File.GetLastWriteTimeUtc(HostsFile.MachinePath));
    }

    private bool HasSameInputs(ClusterState state) =>
        _plannedState is { } planned
        && ReferenceEquals(planned.Running, state.Running)
        && ReferenceEquals(planned.Nodes, state.Nodes)
        && ReferenceEquals(planned.Cluster, state.Cluster);

    private async Task TurnOffAsync(CancellationToken cancel)
    {
        if (_on.Task.IsCompleted)
        {
            Volatile.Write(ref _on, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        if (_plan is { } plan)
        {
            // Resets open connections before removing the nftables table. Without the table, their packets would be sent to the
            // default gateway.
            await _firewall.ResetAsync(plan with { Services = new Dictionary<Service, Targets>() }, _containers.Pids, cancel);
        }

        (_plan, _hostsError, _dockerError, _keyReporter.Key) = (null, "", "", "");
        _engineFirewall.Forget();
        await RemoveWithNamesAsync(cancel);
    }

    private async Task RemoveWithNamesAsync(CancellationToken cancel)
    {
        _named = null;
        if (PrivateNetwork.ParseRange(await ReadRangeAsync(_tools, cancel)) is { } first)
        {
            _containers.RemoveNames(new PrivateNetwork(first, PrivateNetwork.DefaultPort, PrivateNetwork.DefaultMtu));
        }

        await RemoveAsync(_tools, cancel);
    }

    /// <summary>
    /// Checks that the nftables table and the interfaces still exist. If another program has removed them, marks the network
    /// configuration as not applied, so that it is applied again.
    /// </summary>
    private async Task VerifyAsync(CancellationToken cancel)
    {
        if (_plan is null || (!_isSuspect && Clock.GetElapsedTime(_verifiedAt) < VerifyInterval))
        {
            return;
        }

        var areRulesDue = _isSuspect || Clock.GetElapsedTime(_rulesVerifiedAt) >= RulesInterval;
        _verifiedAt = Clock.GetTimestamp();
        if (areRulesDue)
        {
            (_rulesVerifiedAt, _isSuspect) = (_verifiedAt, false);
        }

        if (!Tunnel.IsUp() || (areRulesDue && !await _firewall.IsIntactAsync(cancel)))
        {
            _session.Context.Logger.LogWarning(
                "Another program removed rules or interfaces of the private network; restoring them"
            );
            (_plan, _wasRemoved) = (null, true);
            _engineFirewall.Suspect();
        }
    }

    private async Task ApplyAsync(NetworkPlan plan, Model.Node self, LogIndex index, CancellationToken cancel)
    {
        var current = _plan is { } old && (old.Network, old.Address) == (plan.Network, plan.Address) ? old : null;
        if (current is null)
        {
            await BeginAsync(plan, cancel);
        }
        else
        {
            // Keep a container's route for as long as nftables forwards connections to it.
            await _tunnel.UpdateRoutesAsync(plan, plan.OwnContainers.Concat(current.OwnContainers), cancel);
        }

        // Load the firewall rules first, so that ports are protected even if the tunnel cannot be set up.
        await _firewall.LoadAsync(current, plan, cancel);
        Volatile.Write(ref _protectedIndex, index.Value);
        if (current is null)
        {
            await _tunnel.SetUpAsync(plan, cancel);
        }

        await _tunnel.UpdateRoutesAsync(plan, plan.OwnContainers, cancel);
        var isLookupDue = IsLookupDue;
        await _tunnel.UpdatePeersAsync(plan, self, isLookupDue, cancel);
        await _vxlan.ApplyAsync(plan, current is null || isLookupDue, cancel);
        _keyReporter.Key = _tunnel.Key.Announced;
        _plan = plan;
        _on.TrySetResult();
        await _firewall.ResetUnforwardedAsync(current, plan, cancel);
        if (_wasRemoved)
        {
            await _firewall.ResetAllAsync(plan, _containers.Pids, cancel);
            _wasRemoved = false;
        }

        if (current is null || plan.Revokes(current))
        {
            await _firewall.ResetAsync(plan, _containers.Pids, cancel);
        }

        if (current is null || !plan.Live.IsSupersetOf(current.Live))
        {
            await _firewall.ResetGoneAsync(plan, _containers.Pids, cancel);
        }

        await _firewall.ResetForwardedAsync(current, plan, _containers.Pids, cancel);
        if (_containers.Addresses.Count > 0 && (current is null || isLookupDue || !current.Elements.SetEquals(plan.Elements)))
        {
            await _firewall.PassDockerAsync(plan.Network.Range, cancel);
        }

        if (plan.Forwarding.IsActive && (isLookupDue || current?.Forwarding.IsActive != true))
        {
            await _firewall.AllowForwardingAsync(plan.Network.Range, cancel);
        }

        await _firewall.RedirectDatagramsAsync(current, plan, cancel);
        if (isLookupDue)
        {
            _dockerError = await _firewall.FindDockerConflictAsync(cancel) ?? "";
            _lookedUpAt = Clock.GetTimestamp();
        }
    }

    /// <summary>
    /// Records that the machine now has network settings to clean up later. Also removes any settings left from a previous
    /// address range.
    /// </summary>
    private async Task BeginAsync(NetworkPlan plan, CancellationToken cancel)
    {
        if (NetworkTools.DescribeMissing() is { } missing)
        {
            throw new NetworkException(missing);
        }

        if (await _tunnel.HasOtherAddressAsync(plan.Address, cancel))
        {
            _tools.CreateFolder();
            await RemoveWithNamesAsync(cancel);
        }

        _tools.CreateFolder();
        if (!File.Exists(RangePath(_tools)))
        {
            await File.WriteAllTextAsync(RangePath(_tools), plan.Network.Range, cancel);
        }
    }

    private LocalNetwork ReadLocal(ClusterState state)
    {
        var assigned = state.Running.Assignments.On(Self).ToList();
        foreach (var assignment in _assigned.Where(old => !HasSamePorts(old, state.Running.Assignments.Find(old.Instance))))
        {
            _departed[assignment] = Clock.GetTimestamp();
        }

        _assigned = assigned;
        foreach (var (assignment, since) in _departed)
        {
            if (Clock.GetElapsedTime(since) > DepartureMargin + TimeSpan.FromMilliseconds(assignment.Spec.MaxStopMs))
            {
                _departed.TryRemove(assignment, out _);
            }
        }

        return new LocalNetwork(Self, Ipv4.Parse(_bind()))
        {
            Containers = _containers.Addresses,
            Attached = ReadAttached(),
            Serving = Forwarder.Serving,
            Bridges = [.. Tunnel.InterfaceNames().Where(name => EngineBridge().IsMatch(name))],
            Down = _down,
            Departed = [.. _departed.Keys],
        };
    }

    private List<LocalContainer> ReadAttached()
    {
        var routes = new KernelRoutes();
        return
        [
            .. from container in _containers.Running
            where container.Endpoint is not null
            let bridge = routes.BridgeOf(container.Endpoint!)
            where bridge is not null
            select new LocalContainer(container.Instance, container.Endpoint!, bridge, Forwarder.FindOneOff(container.Pid)),
        ];
    }

    private static bool HasSamePorts(Assignment old, Assignment? now) =>
        now is not null && now.Node == old.Node && !old.AllPorts.Values.Except(now.AllPorts.Values).Any();

    /// <summary>
    /// Includes the bridges of isolated clones. With CNI the node has no route to them, so the traffic between their containers
    /// would be dropped as if it came from outside. The clones have their own firewall table.
    /// </summary>
    [GeneratedRegex(
        @"^(docker\d+|br-[0-9a-f]{12}|podman\d+|cni-podman\d+|"
            + NamespaceBridge.InternalPrefix
            + @"[\w-]+|"
            + InstanceNetwork.IsolatedBridgePrefix
            + @"\w+)$"
    )]
    private static partial Regex EngineBridge();
}
