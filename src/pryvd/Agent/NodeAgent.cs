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

/// <summary>The agent of this node over all sessions of the daemon: one at a time follows the session that is there (a member's or an observer's).</summary>
internal sealed class NodeAgent(NodeHost host, LeaderCalls leader, ArtifactStore artifacts, IDriver driver, NodeImages images) : IWorkloads, IDisposable
{
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(10);

    /// <summary>How long a secret is waited for when the leader must open it.</summary>
    private static readonly TimeSpan SecretPatience = TimeSpan.FromSeconds(3);

    private readonly OpenedSecrets _secrets = new((items, cancel) => new SecretOpening(host, leader).OpenAsync(
        items, new Actor(host.RequireSession().NodeName, -1, 0), DateTime.UtcNow + SecretPatience, cancel));

    private readonly SemaphoreSlim _turn = new(1);
    private readonly ProgramRuns _programs = new();
    private volatile AgentRunner? _running;

    public InstanceCounts Counts { get; } = new();

    public TrafficBook Traffic { get; } = new(host.Clock);

    public FigureBook Figures { get; } = new();

    /// <summary>Compose projects that run here again after they were taken over.</summary>
    public IReadOnlyList<ReturnedProject> Returned { get; private set; } = [];

    /// <summary>Whether systemd runs this daemon, and so starts it again with the machine.</summary>
    public bool IsService { get; init; }

    /// <summary>Does what operations want of this node, until it is cancelled.</summary>
    public required Func<AgentParts, LocalStore, CancellationToken, Task> Operations { get; init; }

    /// <summary>Opens the backup repository and returns the error, or an empty string. The argument is null between two sessions.</summary>
    public required Func<AgentParts?, CancellationToken, Task<string>> BackupRepositoryCheck { get; init; }

    /// <summary>What the agent works with; null between two sessions.</summary>
    public AgentParts? Parts => _running?.Parts;

    /// <summary>Runs until the session ends; what runs on the node goes on.</summary>
    public async Task RunAsync(ClusterSession session)
    {
        await _turn.WaitAsync().ConfigureAwait(false);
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
                session.Faults.KeepAsync("figures of this node", () => new FigureWatch(session, driver.ListAsync, Figures, Traffic, host.Folder.Path).RunAsync(run), run)).ConfigureAwait(false);
        }
        finally
        {
            _running = null;
            _turn.Release();
        }
    }

    /// <summary>A planned stop: what is held on a lease is kept over it.</summary>
    public Task PrepareStopAsync() => _running?.PrepareStopAsync(StopPatience) ?? Task.CompletedTask;

    /// <summary>The machine goes down: what runs here is stopped as its file says, and the cluster knows of it before.</summary>
    /// <param name="takes">Told how long it may take.</param>
    public Task EndMachineAsync(Action<TimeSpan> takes) => _running?.EndMachineAsync(takes) ?? Task.CompletedTask;

    /// <summary>Carries out what somebody decided on a home of this node that has no data.</summary>
    /// <exception cref="RpcException">It was refused or failed; the message says why.</exception>
    public Task<DecideDataReply> DecideDataAsync(DecideDataRequest request, CancellationToken cancel) =>
        _running?.DecideDataAsync(request, cancel) ?? throw Errors.NoLeader("This node is between two steps of its membership");

    /// <summary>Runs a command that lists machines.</summary>
    /// <returns>What it printed; and what went wrong, or null.</returns>
    public Task<(string Output, string? Problem)> RunCommandAsync(IReadOnlyList<string> command, TimeSpan patience, int maxOutput, CancellationToken cancel) =>
        FactProgram.RunAsync(driver, command, patience, maxOutput, cancel);

    /// <summary>What an instance of this node would be configured with if it started now.</summary>
    /// <exception cref="RpcException">It is not here; the message says so.</exception>
    public Task<RenderInstanceReply> RenderAsync(RenderInstanceRequest request, CancellationToken cancel) =>
        _running?.RenderAsync(request, cancel) ?? throw Errors.NoLeader("This node is between two steps of its membership");

    /// <summary>How the parts of a component's instances on this node are.</summary>
    public Task<ReadPartsReply> ReadPartsAsync(ReadPartsRequest request, CancellationToken cancel) => Running().ReadPartsAsync(request.Component, cancel);

    /// <summary>Restarts one part of an instance of this node.</summary>
    /// <exception cref="RpcException">It does not run here.</exception>
    public Task<RestartPartReply> RestartPartAsync(RestartPartRequest request, CancellationToken cancel) => Running().RestartPartAsync(request, cancel);

    public Task<string> CheckBackupRepositoryAsync(CancellationToken cancel) => BackupRepositoryCheck(Parts, cancel);

    public IReadOnlyList<HostTraffic> ReadTraffic() => Traffic.Read();

    public IReadOnlyCollection<KeyValuePair<InstanceId, StandbyCopy>> ReadStandbys() => Parts?.Standbys.All ?? [];

    public GetFiguresReply ReadMetrics(GetFiguresRequest request) => Figures.Read(request);

    private AgentRunner Running() => _running ?? throw Errors.NoLeader("This node is between two steps of its membership");

    /// <summary>Runs a program in an instance of this node, until it ends or nobody is there any more.</summary>
    /// <exception cref="RpcException">It was not run; the message says why.</exception>
    public Task RunProgramAsync(ProgramOrder order, IAsyncStreamReader<ProgramInput> from, IServerStreamWriter<ProgramOutput> to, CancellationToken over) =>
        Parts is { } parts ? _programs.RunAsync(parts, order, from, to, over) : throw Errors.NoLeader("This node is between two steps of its membership");

    /// <summary>The node has left its cluster, which may run the same elsewhere: all that runs here is asked to stop; the driver kills it after its grace.</summary>
    public async Task EndRunsAsync()
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            using var patience = new CancellationTokenSource(EndPatience);
            using var local = LocalStore.Open(host.Folder.LocalPath);
            var obeyed = new MemoryFile(local).Read().Obeyed;
            foreach (var run in (await driver.ListAsync(patience.Token).ConfigureAwait(false)).Where(run => run.End is null))
            {
                await EndRunAsync(run, obeyed.GetValueOrDefault(run.Instance)?.Stop ?? StopPolicy.Default, patience.Token).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (failure is IOException or DriverException or GuardLostException or OperationCanceledException or StoreException)
        {
            host.Logger.LogWarning("What runs here for the cluster that this node leaves could not be stopped: {Reason}. Stop it by hand", failure.Message);
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose() => _turn.Dispose();

    /// <summary>One that cannot be stopped leaves the others no less to be stopped.</summary>
    private async Task EndRunAsync(DriverInstance run, StopPolicy stop, CancellationToken cancel)
    {
        try
        {
            await driver.StopAsync(run.Instance, run.Run, stop, cancel).ConfigureAwait(false);
            host.Logger.LogInformation("{Instance} is stopped: this node leaves its cluster", run.Instance);
        }
        catch (DriverException failure)
        {
            host.Logger.LogWarning("{Instance} could not be stopped: {Reason}. Stop it by hand", run.Instance, failure.Message);
        }
    }

    /// <summary>What components say is not for everybody on the machine; the guard, which writes it, makes the folders below.</summary>
    private static void CloseLogs(AgentPaths paths)
    {
        const UnixFileMode ownerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        Directory.CreateDirectory(paths.Logs, ownerOnly);
        File.SetUnixFileMode(paths.Logs, ownerOnly);
    }

    /// <summary>Reports are numbered anew in each session, so each has a run id of its own.</summary>
    private AgentSelf Self(ClusterSession session) => new(
        new NodeId(session.NodeId), Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8)), session.NodeName, host.Options.Datacenter, HostOf(host.Address), Path.GetFullPath(host.Options.Socket), new AgentPaths(Path.GetFullPath(host.Folder.Path)))
    {
        Bind = $"{host.Own.Local}",
        User = Environment.UserName,
        Locale = LoginLocale.Read(),
        StatsdPort = host.Options.Statsd,
    };

    /// <summary>host:port or [host]:port without the port.</summary>
    private static string HostOf(string address) => address[..address.LastIndexOf(':')].Trim('[', ']');
}
