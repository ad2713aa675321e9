using System.Security.Cryptography;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Exec;
using Pryvd.Agent.Files;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Images;
using Pryvd.Agent.Monitoring;
using Pryvd.Agent.Networking;
using Pryvd.Agent.Runner;
using Pryvd.Agent.Traffic;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Agent;

/// <summary>
/// Runs this node's instances, for as long as the daemon runs. A new event loop is started each time the node becomes active in a
/// cluster. Only one loop runs at a time.
/// </summary>
internal sealed class NodeAgent(NodeHost host, LeaderCalls leader, ArtifactStore artifacts, IDriver driver, NodeImages images)
    : IWorkloads,
        IDisposable
{
    private static readonly TimeSpan PrepareStopTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan StopAllTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Timeout for secrets that the leader has to decrypt.</summary>
    private static readonly TimeSpan SecretTimeout = TimeSpan.FromSeconds(3);

    private readonly SecretCache _secrets = new(
        (items, cancel) =>
            new SecretDecryptor(host, leader).OpenAsync(
                items,
                new Actor(host.RequireSession().NodeName, -1, 0),
                DateTime.UtcNow + SecretTimeout,
                cancel
            )
    );

    private readonly SemaphoreSlim _sessionLock = new(1);
    private readonly ExecSessions _execSessions = new();
    private readonly HomeSizes _homeSizes = new(host.Clock);
    private volatile AgentRunner? _runner;

    public InstanceCounts Counts { get; } = new();

    public PortConnections Ports { get; } = new();

    public TrafficStats Traffic { get; } = new(host.Clock);

    public MetricHistory Metrics { get; } = new();

    /// <summary>
    /// Compose projects that were migrated to pryvd but have since been started again outside pryvd on this node.
    /// </summary>
    public IReadOnlyList<ReturnedProject> Returned { get; private set; } = [];

    /// <summary>Whether the daemon runs under systemd and is therefore started again after a reboot.</summary>
    public bool IsService { get; init; }

    /// <summary>Executes the job steps that are assigned to this node, until cancelled.</summary>
    public required Func<AgentContext, LocalStore, CancellationToken, Task> Operations { get; init; }

    /// <summary>Both kinds of standby copy data with the code of operations, which is in a higher layer.</summary>
    public required Func<StandbyContext, InstanceId, StandbyKinds> CreateStandbyKinds { get; init; }

    public required Func<AgentContext, Assignment, Upgrades.IUpdatePoint> CreateUpdatePoint { get; init; }

    /// <summary>
    /// Checks that the backup repository can be opened. Returns an error message, or an empty string on success. The first
    /// argument is null while the node is not active in a cluster.
    /// </summary>
    public required Func<AgentContext?, CancellationToken, Task<string>> BackupRepositoryCheck { get; init; }

    /// <summary>The agent's dependencies. Null while the node is not active in a cluster.</summary>
    public AgentContext? Context => _runner?.Context;

    /// <summary>Null while the node has tag plugins that have not run yet.</summary>
    public IReadOnlyDictionary<string, string>? PluginTags =>
        _runner?.PluginTags ?? (Directory.Exists(host.Options.TagPlugins) ? null : PluginResults.None.Items);

    private NetworkTools NetworkTools => NetworkTools.For(driver, host.Folder.Path);

    /// <summary>Runs the agent until the given cluster session ends. Instances keep running afterwards.</summary>
    public async Task RunAsync(ClusterSession session)
    {
        await _sessionLock.WaitAsync();
        try
        {
            using var local = LocalStore.Open(host.Folder.LocalPath);
            using var fetcher = new ArtifactFetcher(artifacts, sha256 => AgentContext.PeersFor(session, sha256));
            var self = Self(session);
            RestrictLogFolder(self.Paths);
            AgentSelf SelfNow()
            {
                var privateAddress = session.Store.Read().State.AddressOf(AddressKeys.Node(self.Node));
                return self with
                {
                    Address = privateAddress?.ToString() ?? HostOf(host.Address),
                    Bind = $"{host.OwnAddress.Local}",
                    HasPrivateNetwork = privateAddress is not null,
                };
            }

            using var network = new NodeNetwork(session, leader, NetworkTools, () => SelfNow().Bind, () => images.Engine);
            var restarts = new RestartHistory(local, host.Clock);
            var senders = new Mirroring.MirrorSenders(session, self.Paths, driver, leader, restarts);
            var receiver = new Mirroring.MirrorReceiver(session, self.Paths, driver);
            var standbys = new StandbyContext(session, leader, self.Paths, driver, receiver, new StandbyRegistry());
            var gates = new Mirroring.GateKeeper(session, self.Paths, driver);
            var lapses = new Mirroring.LapsedLeases(() => session.Store.Read().State, self.Node);
            var gated = new Mirroring.GatedDriver(driver, gates, lapses);
            var context = new AgentContext
            {
                GetSelf = SelfNow,
                Session = session,
                Driver = gated,
                Gates = gates,
                Lapses = lapses,
                ExecSessions = _execSessions,
                CreateUpdatePoint = CreateUpdatePoint,
                Memory = new MemoryFile(local),
                Versions = new VersionInstaller(self, fetcher, UnpackLimits.Default, driver, images)
                {
                    StayOf = (component, content) =>
                        VersionRetentionPolicy.RetentionOf(session.Store.Read().State.Running, component, content),
                },
                Images = images,
                Network = network,
                Counts = Counts,
                Work = new WorkJournal(local),
                UserReplicas = new UserReplicaJournal(local),
                Restarts = restarts,
                ReportReturnedProjects = projects => Returned = projects,
                Hooks = new HookRunner(() => session.Store.Read().State, SelfNow, _secrets, gated),
                Folders = new HomeFolders(self.Paths, session.ClusterId, host.Clock),
                Storage = new Storage.StorageManager(session, self.Paths, driver),
                Senders = senders,
                MirrorReadiness = new Mirroring.MirrorReadiness(self.Paths, IsService ? driver : null),
                StandbyManager = new StandbyManager(standbys, CreateStandbyKinds),
                Leader = leader,
                Secrets = _secrets,
                Files = new RenderedFiles(self.Paths),
                IsService = IsService,
                Metrics = Metrics,
                ReplicateArtifacts = stop => ArtifactReplicator.RunAsync(session, artifacts, fetcher, stop),
                FetchArtifacts = stop => ArtifactReplicator.CopyAsync(session, artifacts, fetcher, stop),
            };
            var runner = new AgentRunner(
                context,
                stop => Operations(context, local, stop),
                new NodeMeter(host.Folder.Path, self.Paths.Homes),
                new TagPlugins(host.Options.TagPlugins, error => host.Logger.LogWarning("{Problem}", error)) { Driver = driver }
            );
            _runner = runner;
            var run = runner.RunAsync();
            await Task.WhenAll(
                run,
                network.RunAsync(run),
                session.Faults.RunWithRestartAsync(new UserLookup(session, self.UserLookup).Periodic(run), run),
                session.Faults.RunWithRestartAsync(
                    "reading the logs of proxies",
                    () => new TrafficCollector(context, local, Traffic).RunAsync(run),
                    run
                ),
                session.Faults.RunWithRestartAsync(context.Certificates.Periodic(context, run), run),
                session.Faults.RunWithRestartAsync(
                    "collecting this node's metrics",
                    () => new MetricSampler(session, driver.ListAsync, Metrics, Traffic, host.Folder.Path).RunAsync(run),
                    run
                )
            );
        }
        finally
        {
            _runner = null;
            _sessionLock.Release();
        }
    }

    /// <summary>
    /// Prepares for a planned stop of the daemon, so that instances with a lease keep running while the daemon is down.
    /// </summary>
    public Task PrepareStopAsync() => _runner?.PrepareStopAsync(PrepareStopTimeout) ?? Task.CompletedTask;

    /// <summary>
    /// Handles a machine shutdown: notifies the cluster, then stops the instances as their component files specify.
    /// </summary>
    /// <param name="extendTimeout">Called with the maximum time that the shutdown may take.</param>
    public Task ShutDownMachineAsync(Action<TimeSpan> extendTimeout) =>
        _runner?.ShutDownMachineAsync(extendTimeout) ?? Task.CompletedTask;

    /// <summary>Applies an operator's decision about an instance whose data folder is missing on this node.</summary>
    /// <exception cref="RpcException">The decision was rejected or could not be applied.</exception>
    public Task<DecideDataReply> DecideDataAsync(DecideDataRequest request, CancellationToken cancel) =>
        _runner?.DecideDataAsync(request, cancel) ?? throw Errors.NoLeader("This node is changing its cluster membership");

    public Task<(string Output, string? Problem)> RunCommandAsync(
        IReadOnlyList<string> command,
        TimeSpan timeout,
        int maxOutput,
        CancellationToken cancel
    ) => HostCommand.RunAsync(driver, command, timeout, maxOutput, cancel);

    /// <summary>Renders the configuration that an instance on this node would get if it started now.</summary>
    /// <exception cref="RpcException">The instance is not on this node.</exception>
    public Task<RenderInstanceReply> RenderAsync(RenderInstanceRequest request, CancellationToken cancel) =>
        _runner?.RenderAsync(request, cancel) ?? throw Errors.NoLeader("This node is changing its cluster membership");

    /// <summary>Returns the status of each program (part) in a component's instances on this node.</summary>
    public async Task<ReadPartsReply> ReadPartsAsync(ReadPartsRequest request, CancellationToken cancel)
    {
        var (runner, session) = (RequireRunner(), host.RequireSession());
        var reply = await runner.ReadPartsAsync(request.Component, cancel);
        var running = session.Store.Read().State.Running;
        if (
            runner.Context.StartedUpdates.HasFailedDeployStarted(running, request.Component, session.Time.NowMs) is { } hasStarted
        )
        {
            reply.FailedDeployStarted = hasStarted;
        }

        return reply;
    }

    /// <summary>Restarts one program (part) of an instance on this node.</summary>
    /// <exception cref="RpcException">The requested program (part) is not running on this node.</exception>
    public Task<RestartPartReply> RestartPartAsync(RestartPartRequest request, CancellationToken cancel) =>
        RequireRunner().RestartPartAsync(request, cancel);

    public Task<string> CheckBackupRepositoryAsync(CancellationToken cancel) => BackupRepositoryCheck(Context, cancel);

    public Task<NetworkNode> MeasureNetworkAsync(CancellationToken cancel) =>
        RequireRunner().Context.Network.MeasureAsync(cancel);

    public async Task<Pryv.Internal.V1.ReadCallsReply> ReadCallsAsync(CancellationToken cancel)
    {
        try
        {
            var calls = await RequireRunner().Context.Network.ListCallsAsync(cancel);
            var items = calls.Select(call => new Pryv.Internal.V1.ReadCallsReply.Types.Item
            {
                Client = call.Client,
                Server = call.Server,
                Service = call.Service,
            });
            return new Pryv.Internal.V1.ReadCallsReply { Calls = { items } };
        }
        catch (NetworkException failure)
        {
            throw Errors.Conflict($"The connections could not be listed: {failure.Message}");
        }
    }

    public Task<TestNodeNetworkReply> TestNetworkAsync(TestNodeNetworkRequest request, CancellationToken cancel)
    {
        var session = host.RequireSession();
        return NetworkPreflight.RunAsync(NetworkTools, session.Store.Read().State, session.NodeName, request, cancel);
    }

    public IReadOnlyList<HostTraffic> ReadTraffic() => Traffic.Read();

    public Pryv.Internal.V1.ReadRequestCountsReply ReadRequestCounts(Pryv.Internal.V1.ReadRequestCountsRequest request) =>
        Traffic.Outcomes.Read(request.Components);

    public IReadOnlyCollection<KeyValuePair<InstanceId, StandbyCopy>> ReadStandbys() => Context?.Standbys.All ?? [];

    public IReadOnlyCollection<KeyValuePair<InstanceId, ReplayLag>> ReadReplayLags() => Context?.ReplayLags.ToArray() ?? [];

    public GetFiguresReply ReadMetrics(GetFiguresRequest request)
    {
        var reply = Metrics.Read(request);
        Context?.Senders.Monitor.AddWaitsTo(reply);
        if (request is { WithSpace: true, Subject: "" } && Context is { } context)
        {
            var meter = new Mirroring.DataMeter(driver, host.Clock, host.Logger);
            var homes = context.Session.Store.Read().State.Running.Assignments.On(context.Self.Node);
            _homeSizes.AddTo(
                reply,
                [.. homes.Where(home => home is { HomeMade: true, Spec.KeepsData: true }).Select(home => home.Instance)],
                async instance => (await meter.TryMeasureAsync(context.Self.Paths.Home(instance), CancellationToken.None))?.Bytes
            );
        }

        return reply;
    }

    private AgentRunner RequireRunner() => _runner ?? throw Errors.NoLeader("This node is changing its cluster membership");

    /// <summary>Runs a program in an instance on this node until the program exits or the client disconnects.</summary>
    /// <exception cref="RpcException">The operator's command could not be started.</exception>
    public Task ExecAsync(
        ProgramOrder request,
        IAsyncStreamReader<ProgramInput> from,
        IServerStreamWriter<ProgramOutput> to,
        CancellationToken cancel
    ) =>
        Context is { } context
            ? _execSessions.RunAsync(context, request, from, to, cancel)
            : throw Errors.NoLeader("This node is changing its cluster membership");

    public Task ForwardPortAsync(
        PortTarget target,
        IAsyncStreamReader<PortData> from,
        IServerStreamWriter<PortData> to,
        CancellationToken cancel
    ) =>
        Context is { } context
            ? Ports.ServeAsync(context, target, Duplex.Over(from, to), confirm: () => Task.CompletedTask, cancel)
            : throw Errors.Conflict("This node is changing its cluster membership; connect again.");

    /// <summary>
    /// Stops all instance processes after the node has left its cluster, because the cluster may start the same instances
    /// elsewhere. The driver kills a process that outlasts its grace period.
    /// </summary>
    public Task StopAllRunsAsync() => StopRunsAsync(isLeaving: true);

    public Task StopInstancesAsync() => StopRunsAsync(isLeaving: false);

    public void Dispose() => _sessionLock.Dispose();

    private async Task StopRunsAsync(bool isLeaving)
    {
        await _sessionLock.WaitAsync();
        try
        {
            using var timeout = new CancellationTokenSource(StopAllTimeout);
            using var local = LocalStore.Open(host.Folder.LocalPath);
            var assignments = new MemoryFile(local).Read().Accepted;
            var runs = await driver.ListAsync(timeout.Token);
            foreach (var run in runs.Where(run => run.End is null))
            {
                await StopRunAsync(run, assignments.GetValueOrDefault(run.Instance)?.Stop ?? StopPolicy.Default, timeout.Token);
            }

            if (isLeaving)
            {
                await Task.WhenAll(runs.Select(run => driver.DiscardAsync(run, timeout.Token)));
                await NodeNetwork.RemoveAsync(NetworkTools, CancellationToken.None);
                await ContainerForwarder.RemoveAsync(NetworkTools, CancellationToken.None);
            }
        }
        catch (NetworkException failure)
        {
            host.Logger.LogWarning("The private network could not be removed from this machine: {Reason}", failure.Message);
        }
        catch (Exception failure)
            when (failure is IOException or DriverException or GuardLostException or OperationCanceledException or StoreException)
        {
            host.Logger.LogWarning("This node's instances could not be stopped: {Reason}. Stop them manually", failure.Message);
        }
        finally
        {
            _sessionLock.Release();
        }
    }

    /// <summary>
    /// Stops one process. A failure is logged instead of thrown, so that the remaining processes are still stopped.
    /// </summary>
    private async Task StopRunAsync(DriverInstance run, StopPolicy stop, CancellationToken cancel)
    {
        try
        {
            await driver.StopAsync(run.Instance, run.Run, stop, cancel);
            host.Logger.LogInformation("{Instance} is stopped because the cluster may run it on another node", run.Instance);
        }
        catch (DriverException failure)
        {
            host.Logger.LogWarning(
                "{Instance} could not be stopped: {Reason}. Stop the instance manually",
                run.Instance,
                failure.Message
            );
        }
    }

    /// <summary>
    /// Keeps other users of the machine from reading component logs. The guard process creates the subfolders and writes the
    /// logs.
    /// </summary>
    private static void RestrictLogFolder(AgentPaths paths)
    {
        const UnixFileMode ownerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        Directory.CreateDirectory(paths.Logs, ownerOnly);
        File.SetUnixFileMode(paths.Logs, ownerOnly);
    }

    /// <summary>
    /// Builds the description of this node, with a new random id on each call. The id is needed because report sequence numbers
    /// restart whenever the node reconnects to its cluster.
    /// </summary>
    private AgentSelf Self(ClusterSession session) =>
        new(
            new NodeId(session.NodeId),
            Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8)),
            session.NodeName,
            host.Options.Datacenter,
            HostOf(host.Address),
            Path.GetFullPath(host.Options.Socket),
            new AgentPaths(Path.GetFullPath(host.Folder.Path))
        )
        {
            Bind = $"{host.OwnAddress.Local}",
            User = Environment.UserName,
            Locale = LoginLocale.Read(),
            StatsdPort = host.Options.Statsd,
        };

    /// <summary>Returns the host of "host:port" or "[host]:port".</summary>
    private static string HostOf(string address) => address[..address.LastIndexOf(':')].Trim('[', ']');
}
