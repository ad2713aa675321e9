using System.Runtime.Versioning;
using Microsoft.AspNetCore.Builder;
using Pryvd.Api;
using Pryvd.Hosting;
using Pryvd.Metrics;
using Pryvd.Metrics.Statsd;
using Pryvd.Operations.Work;
using Pryvd.PeerPort;
using Pryvd.ServiceDns;
using Pryvd.Web;

namespace Pryvd;

/// <summary>The daemon's endpoints: the peer port, the local socket, and DNS, StatsD, OTLP and HTTP where they are configured.</summary>
[SupportedOSPlatform("linux")]
internal sealed class DaemonListeners(NodeServices node, Serilog.ILogger log) : IAsyncDisposable
{
    private readonly Stack<IAsyncDisposable> _opened = new();
    private WebApplication? _peers;
    private WebApplication? _local;
    private WebServer? _web;

    /// <exception cref="StartupException">An address cannot be bound.</exception>
    public async Task StartAsync(SocketFile socket, RemoteAccess? remoteCallers)
    {
        var (host, options) = (node.Host, node.Host.Options);
        var masker = new CommandMasker(host, node.Leader);
        var streams = StreamServer.Create(node.Agent, async (caller, exec) =>
            AuditLog.RemoteExecStarted(
                log,
                caller,
                exec.Instance,
                await masker.MaskAsync(exec.Instance, ExecService.CommandOf(exec))
            )
        );
        var httpConnections = new Http1ConnectionListener();
        _peers = Track(
            await PeerListener.StartAsync(
                options.Listen,
                host,
                node.Leader,
                node.Artifacts,
                streams,
                node.Health,
                log,
                httpConnections.ServeAsync
            )
        );

        _local = Track(
            LocalListener.Build(socket, host, node.Leader, node.Artifacts, node.Health, log, httpConnections.RouteByProtocol)
        );
        if (options.Dns is { } dnsAddress)
        {
            Track(DnsServer.Open(dnsAddress, host, log));
        }

        _web = Track(await WebServer.StartAsync(httpConnections, _local, StartMetrics(), options.Http, log, remoteCallers));
        await _local.StartAsync(CancellationToken.None);
    }

    /// <summary>Finishes the open requests. The peer port closes last, because local requests may depend on other nodes.</summary>
    public async Task StopAsync()
    {
        await Task.WhenAll(_local!.StopAsync(), _web!.StopAsync());
        await _peers!.StopAsync();
    }

    public async ValueTask DisposeAsync()
    {
        while (_opened.TryPop(out var listener))
        {
            await listener.DisposeAsync();
        }
    }

    private NodeMetrics StartMetrics()
    {
        var statsd = new StatsdSeries();
        var metrics = new NodeMetrics(node.Host, node.Agent.Counts, statsd);
        var forwarder = node.Host.Options.StatsdForward is { } server
            ? Track(new StatsdForwarder(server, metrics, TimeProvider.System, () => node.Host.Session?.Problems))
            : null;
        if (node.Host.Options.Statsd is { } port)
        {
            Track(StatsdListener.Open(port, node.Host, statsd, forwarder));
        }

        if (node.Host.Options.Otlp is { } receiver)
        {
            Track(OtlpExporter.Start(metrics, receiver, log, TimeProvider.System, () => node.Host.Session?.Problems));
        }

        return metrics;
    }

    private T Track<T>(T listener)
        where T : IAsyncDisposable
    {
        _opened.Push(listener);
        return listener;
    }
}
