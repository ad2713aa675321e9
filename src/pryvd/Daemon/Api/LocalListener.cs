using Grpc.AspNetCore.Server;
using Grpc.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Pryvd.Agent.Artifacts;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Serves the public API, gRPC reflection and health checks on the local socket.</summary>
internal static class LocalListener
{
    public const int MaxMessageBytes = 8 * 1024 * 1024;

    /// <param name="connectionMiddleware">Sees each connection first, and may handle it with a protocol other than gRPC.</param>
    /// <param name="limits">Resource limits for watches.</param>
    public static WebApplication Build(
        SocketFile socket,
        NodeHost host,
        LeaderCalls leader,
        ArtifactStore artifacts,
        NodeHealth health,
        Serilog.ILogger log,
        Func<ConnectionDelegate, ConnectionDelegate> connectionMiddleware,
        WatchLimits? limits = null
    )
    {
        var state = new StateServices(host, leader, artifacts, log, limits);
        state.Register();
        var raft = new RaftService(host, leader);
        raft.Register(leader);
        var builder = GrpcApp.CreateBuilder(log, StoreFaults.ToRpcException, MaxMessageBytes);
        builder
            .WebHost.ConfigureKestrel(kestrel =>
                kestrel.ListenUnixSocket(socket.Path, listen => listen.Use(connectionMiddleware))
            )
            .UseSockets(sockets => sockets.CreateBoundListenSocket = _ => socket.Bind());
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>>(_ => new LargeBlockPool());
        builder.Services.AddSingleton(services => new ReflectionServiceImpl(Descriptors(services)));
        builder.Services.AddSingleton(services => new ReflectionV1ServiceImpl(Descriptors(services)));
        builder.Services.Configure<GrpcServiceOptions>(options =>
        {
            options.Interceptors.Add<AuditLog>();
            options.Interceptors.Add<AccessCheck>();

            // A failure outside a handler, such as a request that cannot be read, is not logged. Tell the caller its cause.
            options.EnableDetailedErrors = true;
        });
        state
            .AddTo(builder.Services)
            .AddSingleton(state.Audit)
            .AddSingleton(state.Access)
            .AddGrpcService(health.Service)
            .AddGrpcService(raft)
            .AddGrpcService(new ClusterService(host, leader))
            .AddGrpcService(new StreamRelay(host, state.Audit))
            .AddGrpcService<ReflectionServiceImpl>()
            .AddGrpcService<ReflectionV1ServiceImpl>();
        return builder.BuildGrpcApp();
    }

    private static IEnumerable<Google.Protobuf.Reflection.ServiceDescriptor> Descriptors(IServiceProvider services) =>
        services.GetServices<GrpcService>().Select(service => service.Descriptor);
}
