using Microsoft.Extensions.DependencyInjection;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Images;
using Pryvd.Membership;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>
/// Creates and registers the gRPC services that work on the replicated state. Also creates the audit log for calls on the local
/// socket.
/// </summary>
internal sealed class StateServices
{
    private readonly TokenService _tokens;
    private readonly GrantService _grants;
    private readonly NodeService _nodes;
    private readonly VarService _vars;
    private readonly EventService _events;
    private readonly SnapshotService _snapshots;
    private readonly ComponentService _components;
    private readonly ArtifactService _artifacts;
    private readonly RouteService _routes;
    private readonly MetricsService _metrics;
    private readonly NetworkService _network;
    private readonly NamespaceService _namespaces;
    private readonly LogService _logs;
    private readonly ExecService _exec;
    private readonly PortService _ports;
    private readonly AuditService _auditRecords;
    private readonly JobService _jobs;
    private readonly UserService _users;
    private readonly BackupService _backups;
    private readonly DataCopyService _copies;
    private readonly ClusterRestoreService _restores;
    private readonly ReceiverService _receivers;

    public StateServices(
        NodeHost host,
        LeaderCalls leader,
        ArtifactStore artifacts,
        Serilog.ILogger log,
        WatchLimits? limits = null
    )
    {
        var bounds = limits ?? WatchLimits.Default;
        var reads = new Reads(host);
        var writes = new Writes(host, leader);
        var watches = new Watches(host, bounds);
        Audit = new AuditLog(host, log);
        _tokens = new TokenService(host, leader, reads, writes);
        _grants = new GrantService(host, leader, reads, writes);
        _nodes = new NodeService(host, reads, writes, watches);
        _vars = new VarService(host, reads, writes, watches, new Secrets(host, leader, Audit));
        _events = new EventService(reads, watches);
        _snapshots = new SnapshotService(host, bounds);
        _artifacts = new ArtifactService(artifacts, new ImageExport(host, leader, artifacts), Caller.GrantOf);
        _components = new ComponentService(
            host,
            leader,
            reads,
            writes,
            watches,
            new RollbackArtifacts(host, artifacts),
            _artifacts,
            Audit
        );
        _routes = new RouteService(host, watches);
        _metrics = new MetricsService(host);
        _network = new NetworkService(host, reads, writes);
        _namespaces = new NamespaceService(host, reads, writes);
        _logs = new LogService(host, watches, Audit);
        _exec = new ExecService(host, Audit, _artifacts, new CommandMasker(host, leader));
        _ports = new PortService(host, Audit);
        _auditRecords = new AuditService(host, reads);
        _jobs = new JobService(host, leader, reads, writes, watches, _logs);
        _users = new UserService(host, leader, reads, writes, watches);
        var backups = new ClusterBackups(host, leader);
        Access = new AccessCheck(host, backups);
        _backups = new BackupService(host, leader, writes, backups);
        _copies = new DataCopyService(host, leader, writes, backups, _artifacts);
        _restores = new ClusterRestoreService(host, reads, writes);
        _receivers = new ReceiverService(host, leader);
    }

    /// <summary>The interceptor that must wrap all calls on the local socket.</summary>
    public AuditLog Audit { get; }

    /// <summary>The interceptor that must run inside the audit log.</summary>
    public AccessCheck Access { get; }

    /// <summary>Registers the leader-side handlers for writes.</summary>
    public void Register()
    {
        _tokens.Register();
        _grants.Register();
        _vars.Register();
        _network.Register();
        _namespaces.Register();
        _components.Register();
        _jobs.Register();
        _users.Register();
        _backups.Register();
        _copies.Register();
        _restores.Register();
    }

    public IServiceCollection AddTo(IServiceCollection services) =>
        services
            .AddGrpcService(_tokens)
            .AddGrpcService(_grants)
            .AddGrpcService(_nodes)
            .AddGrpcService(_vars)
            .AddGrpcService(_events)
            .AddGrpcService(_snapshots)
            .AddGrpcService(_components)
            .AddGrpcService(_artifacts)
            .AddGrpcService(_routes)
            .AddGrpcService(_metrics)
            .AddGrpcService(_network)
            .AddGrpcService(_namespaces)
            .AddGrpcService(_logs)
            .AddGrpcService(_exec)
            .AddGrpcService(_ports)
            .AddGrpcService(_auditRecords)
            .AddGrpcService(_jobs)
            .AddGrpcService(_users)
            .AddGrpcService(_backups)
            .AddGrpcService(_restores)
            .AddGrpcService(_receivers)
            .AddGrpcService(_copies);
}
