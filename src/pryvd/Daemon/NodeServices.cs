using System.Runtime.Versioning;
using Microsoft.Extensions.Logging;
using Pryvd.Agent;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Images;
using Pryvd.Api;
using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.LogCollection;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Operations.Work;
using Pryvd.Sessions;

namespace Pryvd;

/// <summary>
/// The services that live as long as the daemon: its cluster membership, its node agent, and its connection to the guard process.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class NodeServices : IAsyncDisposable
{
    private readonly GuardDriver _driver;

    /// <param name="isService">Whether this daemon runs as a systemd service.</param>
    public NodeServices(DaemonOptions options, ILogger logger, bool isService)
    {
        Host = new NodeHost(options, TimeProvider.System, logger, () => Agent!);
        Leader = new LeaderCalls(Host);
        Artifacts = ArtifactStore.Create(Host);
        Health = new NodeHealth(Host);
        _driver = new GuardDriver(options.DataDir);
        var driver = new LazyDriver(_driver, GuardFolder.In(options.DataDir).Path);
        Agent = new NodeAgent(Host, Leader, Artifacts, driver, new NodeImages(options.ContainerEngine))
        {
            Operations = (context, local, stop) =>
                NodeOperations.RunAsync(context, local, new ImageUpdateWork(Host, Leader, Artifacts).Kinds, stop),
            CreateStandbyKinds = StandbyScheduler.CreateKinds,
            CreateUpdatePoint = (context, assignment) => new UpdatePoint(context, assignment),
            BackupRepositoryCheck = RepositoryProbe.RunAsync,
            IsService = isService,
        };
    }

    public NodeHost Host { get; }

    public LeaderCalls Leader { get; }

    public ArtifactStore Artifacts { get; }

    public NodeHealth Health { get; }

    public NodeAgent Agent { get; }

    /// <param name="dashboardCertificateExpiry">
    /// The expiry time of the dashboard's certificate, or null if the dashboard has no certificate.
    /// </param>
    public void RegisterSessionTasks(DaemonLogSink daemonLog, DateTimeOffset? dashboardCertificateExpiry)
    {
        new SessionTasks(Host, Leader, Agent, () => MachineWarnings(dashboardCertificateExpiry)).Register();
        Host.Started += session => _ = Host.SuperviseAsync(session, new LogSender(Host, session, daemonLog).RunAsync());
        Host.Started += session =>
        {
            if (session is MemberSession member)
            {
                var registries = new RegistryWatch(Host, member, Leader, Agent.IsService);
                _ = Host.SuperviseAsync(session, session.Faults.RunWithRestartAsync(registries.Periodic, session.Ended));
            }
        };
    }

    public ValueTask DisposeAsync()
    {
        Agent.Dispose();
        return _driver.DisposeAsync();
    }

    private IEnumerable<NodeWarning> MachineWarnings(DateTimeOffset? dashboardCertificateExpiry)
    {
        var warnings = HostWarnings
            .Collect(Host.Session, Agent.Context, dashboardCertificateExpiry)
            .Concat(Agent.Context?.Network.Warnings ?? [])
            .Concat(Agent.Returned.Select(project => project.Warning));
        return _driver.OtherRelease is { } release
            ? warnings.Append(new NodeWarning(NodeWarningKind.GuardOutdated, release))
            : warnings;
    }
}
