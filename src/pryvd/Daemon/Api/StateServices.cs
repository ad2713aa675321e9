using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Images;
using Pryvd.Membership;

namespace Pryvd.Api;

/// <summary>
/// Creates and registers the gRPC services that work on the replicated state. Also creates the audit log for calls on the local
/// socket.
/// </summary>
internal sealed class StateServices
{
    private readonly TokenService _tokens;
    private readonly NodeService _nodes;
    private readonly VarService _vars;
    private readonly EventService _events;
    private readonly SnapshotService _snapshots;
    private readonly ComponentService _components;
    private readonly ArtifactService _artifacts;
    private readonly RouteService _routes;
    private readonly MetricsService _metrics;
    private readonly NetworkService _network;
    private readonly LogService _logs;
    private readonly ExecService _exec;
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
        _nodes = new NodeService(host, reads, writes, watches);
        _vars = new VarService(reads, writes, watches, new Secrets(host, leader, Audit));
        _events = new EventService(reads, watches);
        _snapshots = new SnapshotService(host, bounds);
        _artifacts = new ArtifactService(artifacts, new ImageExport(host, leader, artifacts));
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
        _logs = new LogService(host, watches);
        _exec = new ExecService(host, Audit);
        _jobs = new JobService(host, leader, reads, writes, watches, _logs);
        _users = new UserService(host, leader, reads, writes, watches);
        var backups = new ClusterBackups(host, leader);
        _backups = new BackupService(host, leader, writes, backups);
        _copies = new DataCopyService(host, leader, writes, backups);
        _restores = new ClusterRestoreService(host, reads, writes);
        _receivers = new ReceiverService(host, leader);
    }

    /// <summary>The interceptor that must wrap all calls on the local socket.</summary>
    public AuditLog Audit { get; }

    /// <summary>Registers the leader-side handlers for writes.</summary>
    public void Register()
    {
        _tokens.Register();
        _nodes.Register();
        _vars.Register();
        _network.Register();
        _components.Register();
        _jobs.Register();
        _users.Register();
        _backups.Register();
        _copies.Register();
        _restores.Register();
    }

    public IServiceCollection AddTo(IServiceCollection services) =>
        services
            .AddSingleton(_tokens)
            .AddSingleton(_nodes)
            .AddSingleton(_vars)
            .AddSingleton(_events)
            .AddSingleton(_snapshots)
            .AddSingleton(_components)
            .AddSingleton(_artifacts)
            .AddSingleton(_routes)
            .AddSingleton(_metrics)
            .AddSingleton(_network)
            .AddSingleton(_logs)
            .AddSingleton(_exec)
            .AddSingleton(_jobs)
            .AddSingleton(_users)
            .AddSingleton(_backups)
            .AddSingleton(_restores)
            .AddSingleton(_receivers)
            .AddSingleton(_copies);

    public static void Map(IEndpointRouteBuilder app)
    {
        app.MapGrpcService<TokenService>();
        app.MapGrpcService<NodeService>();
        app.MapGrpcService<VarService>();
        app.MapGrpcService<EventService>();
        app.MapGrpcService<SnapshotService>();
        app.MapGrpcService<ComponentService>();
        app.MapGrpcService<RouteService>();
        app.MapGrpcService<MetricsService>();
        app.MapGrpcService<NetworkService>();
        app.MapGrpcService<LogService>();
        app.MapGrpcService<ExecService>();
        app.MapGrpcService<JobService>();
        app.MapGrpcService<UserService>();
        app.MapGrpcService<BackupService>();
        app.MapGrpcService<DataCopyService>();
        app.MapGrpcService<ClusterRestoreService>();
        app.MapGrpcService<ReceiverService>();
    }
}
