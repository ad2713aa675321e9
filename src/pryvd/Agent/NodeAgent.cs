using System.Security.Cryptography;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Files;
using Pryvd.Agent.Facts;
using Pryvd.Agent.Images;
using Pryvd.Agent.Measuring;
using Pryvd.Agent.Programs;
using Pryvd.Agent.Runner;
using Pryvd.Agent.Traffic;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Agent;

/// <summary>
/// The node's agent for the lifetime of the daemon. It starts a runner for each cluster session (member or observer), one at a
/// time.
/// </summary>
internal sealed class NodeAgent(NodeHost host, LeaderCalls leader, ArtifactStore artifacts, IDriver driver, NodeImages images) : IWorkloads, IDisposable
{
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(10);

    /// <summary>Timeout for secrets that the leader has to decrypt.</summary>
    private static readonly TimeSpan SecretPatience = TimeSpan.FromSeconds(3);

    private readonly OpenedSecrets _secrets = new((items, cancel) => new SecretOpening(host, leader).OpenAsync(
        items, new Actor(host.RequireSession().NodeName, -1, 0), DateTime.UtcNow + SecretPatience, cancel));

    private readonly SemaphoreSlim _turn = new(1);
    private readonly ProgramRuns _programs = new();
    private volatile AgentRunner? _running;

    public InstanceCounts Counts { get; } = new();

    public TrafficBook Traffic { get; } = new(host.Clock);

    public FigureBook Figures { get; } = new();

    /// <summary>Compose projects that are running on this node again although pryvd took them over.</summary>
    public IReadOnlyList<ReturnedProject> Returned { get; private set; } = [];

    /// <summary>Whether the daemon runs under systemd and is therefore started again after a reboot.</summary>
    public bool IsService { get; init; }

    /// <summary>Runs this node's share of operations until cancelled.</summary>
    public required Func<AgentParts, LocalStore, CancellationToken, Task> Operations { get; init; }

    /// <summary>Opens the backup repository and returns the error, or an empty string. The argument is null between two sessions.</summary>
    public required Func<AgentParts?, CancellationToken, Task<string>> BackupRepositoryCheck { get; init; }

    /// <summary>The agent's dependencies. Null between sessions.</summary>
    public AgentParts? Parts => _running?.Parts;

    /// <summary>Runs until the session ends. Instances keep running afterwards.</summary>
    public async Task RunAsync(ClusterSession session)
    {
        await _turn.WaitAsync();
        try
        {
            using var local = LocalStore.Open(host.Folder.LocalPath);
            using var fetcher = new ArtifactFetcher(artifacts, sha256 => AgentParts.PeersFor(session, sha256));
            var self = Self(session);
            CloseLogs(self.Paths);
            AgentSelf SelfNow() => self with { Address = HostOf(host.Address), Bind = $"{host.Own.Local}" };
            var parts = new AgentParts
            {
                SelfNow = SelfNow,
                Session = session,
                Driver = driver,
                Programs = _programs,
                Memory = new MemoryFile(local),
                Versions = new VersionMaker(self, fetcher, UnpackLimits.Default, driver, images)
                {
                    StayOf = (component, content) => FormerVersions.StayOf(session.Store.Read().State.Running, component, content),
                },
                Images = images,
                Counts = Counts,
                Work = new WorkMemory(local),
                Restarts = new RestartBook(local, host.Clock),
                TellReturned = projects => Returned = projects,
                Hooks = new HookRunner(() => session.Store.Read().State, SelfNow, _secrets, driver),
                Folders = new HomeFolders(self.Paths, session.ClusterId, host.Clock),
                Leader = leader,
                Secrets = _secrets,
                Files = new FileFolder(self.Paths),
                IsService = IsService,
                Mirror = stop => ArtifactMirror.RunAsync(session, artifacts, fetcher, stop),
            };
            var runner = new AgentRunner(
                parts, stop => Operations(parts, local, stop), new NodeMeter(host.Folder.Path), new TagPlugins(host.Options.TagPlugins, problem => host.Logger.LogWarning("{Problem}", problem)) { Driver = driver });
            _running = runner;
            var run = runner.RunAsync();
            await Task.WhenAll(
                run,
                session.Faults.KeepAsync("reading the logs of proxies", () => new TrafficWatch(parts, local, Traffic).RunAsync(run), run),
                session.Faults.KeepAsync(parts.Certificates.Periodic(parts, run), run),
                session.Faults.KeepAsync("collecting this node's metrics", () => new FigureWatch(session, driver.ListAsync, Figures, Traffic, host.Folder.Path).RunAsync(run), run));
        }
        finally
        {
            _running = null;
            _turn.Release();
        }
    }

    /// <summary>Prepares for a planned stop of the daemon, so that instances with a lease keep running through it.</summary>
    public Task PrepareStopAsync() => _running?.PrepareStopAsync(StopPatience) ?? Task.CompletedTask;

    /// <summary>
    /// Handles a machine shutdown: notifies the cluster, then stops the instances as their component files specify.
    /// </summary>
    /// <param name="takes">Receives the time that the shutdown may take.</param>
    public Task EndMachineAsync(Action<TimeSpan> takes) => _running?.EndMachineAsync(takes) ?? Task.CompletedTask;

    /// <summary>Applies an operator's decision about a home on this node whose data is missing.</summary>
    /// <exception cref="RpcException">The decision was rejected or could not be applied.</exception>
    public Task<DecideDataReply> DecideDataAsync(DecideDataRequest request, CancellationToken cancel) =>
        _running?.DecideDataAsync(request, cancel) ?? throw Errors.NoLeader("This node is changing its cluster membership");

    /// <summary>Runs a discovery command, which lists machines.</summary>
    /// <returns>The command's output, and an error message or null.</returns>
    public Task<(string Output, string? Problem)> RunCommandAsync(IReadOnlyList<string> command, TimeSpan patience, int maxOutput, CancellationToken cancel) =>
        FactProgram.RunAsync(driver, command, patience, maxOutput, cancel);

    /// <summary>Renders the configuration that an instance on this node would get if it started now.</summary>
    /// <exception cref="RpcException">The instance is not on this node.</exception>
    public Task<RenderInstanceReply> RenderAsync(RenderInstanceRequest request, CancellationToken cancel) =>
        _running?.RenderAsync(request, cancel) ?? throw Errors.NoLeader("This node is changing its cluster membership");

    /// <summary>Returns the status of the parts of a component's instances on this node.</summary>
    public Task<ReadPartsReply> ReadPartsAsync(ReadPartsRequest request, CancellationToken cancel) => Running().ReadPartsAsync(request.Component, cancel);

    /// <summary>Restarts one part of an instance on this node.</summary>
    /// <exception cref="RpcException">The part is not running on this node.</exception>
    public Task<RestartPartReply> RestartPartAsync(RestartPartRequest request, CancellationToken cancel) => Running().RestartPartAsync(request, cancel);

    public Task<string> CheckBackupRepositoryAsync(CancellationToken cancel) => BackupRepositoryCheck(Parts, cancel);

    public IReadOnlyList<HostTraffic> ReadTraffic() => Traffic.Read();

    public IReadOnlyCollection<KeyValuePair<InstanceId, StandbyCopy>> ReadStandbys() => Parts?.Standbys.All ?? [];

    public GetFiguresReply ReadMetrics(GetFiguresRequest request) => Figures.Read(request);

    private AgentRunner Running() => _running ?? throw Errors.NoLeader("This node is changing its cluster membership");

    /// <summary>Runs a program in an instance on this node until the program exits or the client disconnects.</summary>
    /// <exception cref="RpcException">The program could not be started.</exception>
    public Task RunProgramAsync(ProgramOrder order, IAsyncStreamReader<ProgramInput> from, IServerStreamWriter<ProgramOutput> to, CancellationToken over) =>
        Parts is { } parts ? _programs.RunAsync(parts, order, from, to, over) : throw Errors.NoLeader("This node is changing its cluster membership");

    /// <summary>
    /// Stops all runs after the node has left its cluster, which may start the same instances elsewhere. The driver kills a run
    /// after its grace period.
    /// </summary>
    public async Task EndRunsAsync()
    {
        await _turn.WaitAsync();
        try
        {
            using var patience = new CancellationTokenSource(EndPatience);
            using var local = LocalStore.Open(host.Folder.LocalPath);
            var obeyed = new MemoryFile(local).Read().Obeyed;
            foreach (var run in (await driver.ListAsync(patience.Token)).Where(run => run.End is null))
            {
                await EndRunAsync(run, obeyed.GetValueOrDefault(run.Instance)?.Stop ?? StopPolicy.Default, patience.Token);
            }
        }
        catch (Exception failure) when (failure is IOException or DriverException or GuardLostException or OperationCanceledException or StoreException)
        {
            host.Logger.LogWarning("This node is leaving its cluster, but its instances could not be stopped: {Reason}. Stop them manually", failure.Message);
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose() => _turn.Dispose();

    /// <summary>Logs a failure instead of throwing, so that the remaining runs are still stopped.</summary>
    private async Task EndRunAsync(DriverInstance run, StopPolicy stop, CancellationToken cancel)
    {
        try
        {
            await driver.StopAsync(run.Instance, run.Run, stop, cancel);
            host.Logger.LogInformation("{Instance} is stopped because this node is leaving its cluster", run.Instance);
        }
        catch (DriverException failure)
        {
            host.Logger.LogWarning("{Instance} could not be stopped: {Reason}. Stop it by hand", run.Instance, failure.Message);
        }
    }

    /// <summary>
    /// Keeps other users of the machine from reading component logs. The guard creates the subfolders and writes the logs.
    /// </summary>
    private static void CloseLogs(AgentPaths paths)
    {
        const UnixFileMode ownerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        Directory.CreateDirectory(paths.Logs, ownerOnly);
        File.SetUnixFileMode(paths.Logs, ownerOnly);
    }

    /// <summary>Report numbers restart in each session, so each session gets its own run id.</summary>
    private AgentSelf Self(ClusterSession session) => new(
        new NodeId(session.NodeId), Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8)), session.NodeName, host.Options.Datacenter, HostOf(host.Address), Path.GetFullPath(host.Options.Socket), new AgentPaths(Path.GetFullPath(host.Folder.Path)))
    {
        Bind = $"{host.Own.Local}",
        User = Environment.UserName,
        Locale = LoginLocale.Read(),
        StatsdPort = host.Options.Statsd,
    };

    /// <summary>Returns the host of "host:port" or "[host]:port".</summary>
    private static string HostOf(string address) => address[..address.LastIndexOf(':')].Trim('[', ']');
}
