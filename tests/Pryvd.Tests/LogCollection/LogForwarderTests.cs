using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Pryv.V1;
using Pryvd.LogCollection;
using Pryvd.Model;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.LogCollection;

/// <summary>A collector's lines reach another system at least once.</summary>
public sealed class LogForwarderTests : IDisposable
{
    private const long HourMs = 3_600_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-forwarded-").FullName;
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(90));
    private readonly int _port = FreePort();
    private readonly LogStore _store;
    private readonly List<string> _written = [];
    private NodeWarning? _problem;
    private Process? _rsyslog;

    public LogForwarderTests() => _store = new LogStore(_folder, () => ClusterState.Empty.Vars, TimeProvider.System);

    private string Received => Path.Combine(_folder, "received");

    public void Dispose()
    {
        _rsyslog?.Kill();
        _rsyslog?.Dispose();
        _deadline.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [ProgramFact("rsyslogd")]
    public async Task Rsyslog_receives_every_line_through_restarts_of_either_side()
    {
        Append(10, category: "audit");
        await ForwardToSyslogAsync();
        Assert.NotNull(_problem);

        await StartRsyslogAsync();
        Append(30_000);
        var forwarding = ForwardToSyslogAsync();
        await UntilAsync(() => File.Exists(Received));
        await StopRsyslogAsync();
        await forwarding;

        Append(10, hoursAgo: 3);
        await StartRsyslogAsync();
        await ForwardToSyslogAsync();
        Assert.Null(_problem);
        await StopRsyslogAsync();
        Assert.Empty(_written.Except(await File.ReadAllLinesAsync(Received)));

        // Nothing is left to send, so the absent server is not noticed.
        await ForwardToSyslogAsync();
        Assert.Null(_problem);
    }

    [Fact]
    public async Task Lines_that_an_otlp_receiver_has_rejected_are_sent_again()
    {
        using var listener = new HttpListener { Prefixes = { $"http://127.0.0.1:{_port}/" } };
        listener.Start();
        Append(1, category: "security");
        foreach (var status in new[] { 503, 200 })
        {
            var forwarding = ForwardAsync(
                (lines, cancel) => OtlpLogDelivery.SendAsync(new Uri($"http://127.0.0.1:{_port}"), lines, cancel)
            );
            var call = await listener.GetContextAsync().WaitAsync(_deadline.Token);
            var record = (await JsonNode.ParseAsync(call.Request.InputStream))!["resourceLogs"]![0]!["scopeLogs"]![0]![
                "logRecords"
            ]![0]!;
            Assert.Equal(
                ("/v1/logs", "line 0 é", "security"),
                (
                    call.Request.RawUrl,
                    $"{record["body"]!["stringValue"]}",
                    $"{record["attributes"]![0]!["value"]!["stringValue"]}"
                )
            );
            call.Response.StatusCode = status;
            call.Response.Close();
            await forwarding;
            Assert.Equal(status == 200, _problem is null);
        }
    }

    private void Append(int count, string category = "", int hoursAgo = 0)
    {
        var lines = new List<CollectedLine>();
        for (var number = 0; number < count; number++)
        {
            var text = $"line {_written.Count} é";
            _written.Add(category.Length > 0 ? $"authpriv n1 pryvd {category} {text}" : $"user n1 shop/0 stdout {text}");
            lines.Add(
                new CollectedLine
                {
                    TimeMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - (hoursAgo * HourMs),
                    Instance = category.Length > 0 ? "" : "shop/0",
                    Stream = category.Length > 0 ? "" : "stdout",
                    Category = category,
                    Text = ByteString.CopyFromUtf8(text),
                }
            );
        }

        _store.Append("n1", lines);
    }

    private Task ForwardToSyslogAsync() =>
        ForwardAsync((lines, cancel) => SyslogDelivery.SendAsync(new Uri($"syslog://127.0.0.1:{_port}"), lines, cancel));

    /// <summary>Each call has a new forwarder, as after a restart of the daemon.</summary>
    private Task ForwardAsync(Func<IReadOnlyList<CollectedLine>, CancellationToken, Task> deliver) =>
        new LogForwarder(_store, _folder, deliver, problem => _problem = problem).RunOnceAsync(_deadline.Token);

    private async Task StartRsyslogAsync()
    {
        var configuration = Path.Combine(_folder, "rsyslog.conf");
        await File.WriteAllTextAsync(
            configuration,
            $"""
            module(load="imtcp")
            template(name="line" type="string" string="%syslogfacility-text% %hostname% %app-name% %msgid% %msg%\n")
            ruleset(name="pryvd") {"{"} action(type="omfile" file="{Received}" template="line") {"}"}
            input(type="imtcp" address="127.0.0.1" port="{_port}" ruleset="pryvd")
            """
        );
        _rsyslog = Process.Start("rsyslogd", ["-n", "-iNONE", "-f", configuration]);
        await UntilAsync(() =>
            System
                .Net.NetworkInformation.IPGlobalProperties.GetIPGlobalProperties()
                .GetActiveTcpListeners()
                .Any(item => item.Port == _port)
        );
    }

    private async Task StopRsyslogAsync()
    {
        using var kill = Process.Start("sh", ["-c", $"kill {_rsyslog!.Id}"]);
        await _rsyslog.WaitForExitAsync(_deadline.Token);
        _rsyslog.Dispose();
        _rsyslog = null;
    }

    private async Task UntilAsync(Func<bool> condition)
    {
        while (!condition())
        {
            await Task.Delay(TimeSpan.FromMilliseconds(5), TimeProvider.System, _deadline.Token);
        }
    }

    private static int FreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }
}
