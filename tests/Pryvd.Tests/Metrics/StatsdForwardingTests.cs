using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Pryvd.Hosting;
using Pryvd.Metrics;
using Pryvd.Metrics.Statsd;
using Pryvd.Model.Components;
using Pryvd.Tests.Api;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Metrics;

/// <summary>V2: a node forwards the metrics of its instances, and its own, to a StatsD server.</summary>
public sealed class StatsdForwardingTests : IAsyncLifetime
{
    private readonly int _serverPort = FreePort();
    private TestNode _node = null!;
    private StatsdForwarder _forwarder = null!;
    private StatsdListener _listener = null!;
    private IPEndPoint _address = null!;

    public async Task InitializeAsync()
    {
        _node = await TestNode.InitAsync();
        await HealthyInstance.PutAsync(_node, "core", "", 21_000);
        _address = new IPEndPoint(IPAddress.Parse(StatsdAddress.For(new InstanceId("core", 0))), FreePort());
        var metrics = new NodeMetrics(_node.Host, _node.Counts, _node.Statsd);
        _forwarder = new StatsdForwarder(HostAndPort.Parse("127.0.0.1", _serverPort)!, metrics, TimeProvider.System, () => null);
        _listener = StatsdListener.Open(_address.Port, _node.Host, _node.Statsd, _forwarder);
    }

    public async Task DisposeAsync()
    {
        await _listener.DisposeAsync();
        await _forwarder.DisposeAsync();
        await _node.DisposeAsync();
    }

    [ProgramFact("collectd")]
    [Trait("Length", "Slow")]
    public async Task Collectd_stores_the_metrics_of_an_instance_and_of_the_daemon()
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(
            folder.In("collectd.conf"),
            $"""
            Hostname "test"
            BaseDir "{folder.In("")}"
            Interval 0.2
            LoadPlugin statsd
            LoadPlugin csv
            <Plugin statsd>
              Host "127.0.0.1"
              Port "{_serverPort}"
            </Plugin>
            <Plugin csv>
              DataDir "{folder.In("csv")}"
            </Plugin>

            """
        );
        bool Has(string name, string value) =>
            Directory.Exists(folder.In("csv/test/statsd"))
            && Directory
                .GetFiles(folder.In("csv/test/statsd"), $"{name}-2*")
                .Any(file => File.ReadAllText(file).Contains($",{value}", StringComparison.Ordinal));

        using var collectd = Process.Start("collectd", ["-f", "-C", folder.In("collectd.conf")]);
        try
        {
            await Within.UntilAsync(async () =>
            {
                await SendAsync("queue:7|g|#zone:a\nanswer:250:250|ms\norders:1|c");
                return Has("gauge-core.0.queue.zone.a", "7.0")
                    && Has("latency-core.0.answer-average", "0.25")
                    && Has("derive-core.0.orders", "");
            });
            await Within.UntilAsync(() => Has("gauge-pryvd.n1.pryvd_nodes.state.ready", "1.0"));
        }
        finally
        {
            collectd.Kill();
            await collectd.WaitForExitAsync();
        }
    }

    [Fact]
    public async Task The_first_line_after_the_return_of_a_server_is_not_lost()
    {
        var refused = RefusedDatagrams();
        _forwarder.Enqueue(["early:1|c"]);
        await Within.UntilAsync(() => RefusedDatagrams() > refused);
        using var server = new UdpClient(new IPEndPoint(IPAddress.Loopback, _serverPort));
        using var deadline = new CancellationTokenSource(Within.DefaultTimeout);

        _forwarder.Enqueue(["orders:3|c"]);

        var received = "";
        while (!received.Contains("orders:3|c", StringComparison.Ordinal))
        {
            received = Encoding.UTF8.GetString((await server.ReceiveAsync(deadline.Token)).Buffer);
        }
    }

    /// <summary>The kernel's count of datagrams to ports on which nobody listens.</summary>
    private static long RefusedDatagrams() =>
        long.Parse(
            File.ReadLines("/proc/net/snmp").Last(line => line.StartsWith("Udp: ", StringComparison.Ordinal)).Split(' ')[2],
            System.Globalization.CultureInfo.InvariantCulture
        );

    [Fact]
    public async Task A_dead_server_holds_up_no_line_and_gets_new_ones_when_it_returns()
    {
        _forwarder.Enqueue(Enumerable.Repeat("old:1|c", 5 * StatsdForwarder.MaxQueuedLines));
        await SendAsync("a:1|c\nb:1|c");
        await Within.UntilAsync(() => _node.Statsd.Lines == (2, 0));

        using var server = new UdpClient(new IPEndPoint(IPAddress.Loopback, _serverPort));
        await Within.UntilAsync(async () =>
        {
            await SendAsync("back:1|c");
            var received = new StringBuilder();
            while (server.Available > 0)
            {
                received.Append(Encoding.UTF8.GetString((await server.ReceiveAsync()).Buffer));
            }

            return received.ToString().Contains("core.0.back:1|c\n", StringComparison.Ordinal);
        });
    }

    private static int FreePort()
    {
        using var socket = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.Client.LocalEndPoint!).Port;
    }

    private async Task SendAsync(string lines)
    {
        using var client = new UdpClient(AddressFamily.InterNetwork);
        await client.SendAsync(Encoding.UTF8.GetBytes(lines), _address);
    }
}
