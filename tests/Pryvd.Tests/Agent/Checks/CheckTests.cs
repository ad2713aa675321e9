using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FsCheck;
using FsCheck.Fluent;
using Grpc.Health.V1;
using Grpc.HealthCheck;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pryvd.Agent.Checks;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Agent.Checks;

/// <summary>
/// H1: health checks against real sockets, HTTP and gRPC servers, and commands. Only changes of health are reported.
/// </summary>
public sealed class CheckTests
{
    private const string Here = "127.0.0.1";

    [Fact]
    public async Task A_tcp_check_passes_while_something_listens()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var target = Target(((IPEndPoint)listener.LocalEndpoint).Port);

        Assert.Null(await Probe(CheckKind.Tcp, target));
        listener.Stop();

        // A child process that another test is starting keeps the socket open until its exec.
        await Within.UntilAsync(async () =>
            await Probe(CheckKind.Tcp, target) is { } error && error.Contains("nothing listens", StringComparison.Ordinal)
        );
        Assert.Contains(
            "no port",
            await Probes.ProbeAsync(Check(CheckKind.Tcp) with { Port = "other" }, target, CancellationToken.None),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_http_check_passes_on_2xx_or_3xx_and_fails_on_other_late_or_invalid_responses()
    {
        await using var server = await ServeAsync(app =>
            app.Run(context =>
                Task.Run(async () =>
                {
                    context.Response.StatusCode = int.Parse(
                        context.Request.Path.Value![1..],
                        System.Globalization.CultureInfo.InvariantCulture
                    );
                    if (context.Response.StatusCode == 299)
                    {
                        await Task.Delay(Timeout.Infinite, context.RequestAborted);
                    }
                })
            )
        );
        using var nonsense = new TcpListener(IPAddress.Loopback, 0);
        nonsense.Start();
        var answering = AnswerNonsenseAsync(nonsense);

        Assert.Null(await Probe(CheckKind.Http, Target(Port(server)), "/200"));
        Assert.Null(await Probe(CheckKind.Http, Target(Port(server)), "302"));
        Assert.Equal("HTTP status 500", await Probe(CheckKind.Http, Target(Port(server)), "/500"));
        Assert.Equal("no answer within 500 ms", await Probe(CheckKind.Http, Target(Port(server)), "/299", timeoutMs: 500));
        Assert.Equal(
            "the request failed: no HTTP answer",
            await Probe(CheckKind.Http, Target(((IPEndPoint)nonsense.LocalEndpoint).Port), "/")
        );
        await answering;
    }

    [Fact]
    public async Task An_https_check_accepts_any_certificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=another.example", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-2),
            DateTimeOffset.UtcNow.AddDays(-1)
        );
        await using var server = await ServeAsync(
            app =>
                app.Run(context =>
                {
                    context.Response.StatusCode = context.Request.IsHttps && context.Request.Path == "/alive" ? 200 : 500;
                    return Task.CompletedTask;
                }),
            certificate: certificate
        );

        Assert.Null(await Probe(CheckKind.Https, Target(Port(server)), "/alive"));
        Assert.Equal("HTTP status 500", await Probe(CheckKind.Https, Target(Port(server)), "/other"));
        Assert.Equal("the request failed: no HTTP answer", await Probe(CheckKind.Http, Target(Port(server)), "/alive"));
    }

    [Fact]
    public async Task An_http_check_sends_the_configured_host_header()
    {
        await using var server = await ServeAsync(app =>
            app.Run(context =>
            {
                context.Response.StatusCode = context.Request.Headers.Host == "www.example.com" ? 200 : 421;
                return Task.CompletedTask;
            })
        );

        Assert.Equal("HTTP status 421", await Probe(CheckKind.Http, Target(Port(server)), "/"));
        Assert.Null(
            await Probes.ProbeAsync(
                Check(CheckKind.Http) with
                {
                    Path = "/",
                    Command = ["www.example.com"],
                },
                Target(Port(server)),
                CancellationToken.None
            )
        );
    }

    [Fact]
    public async Task A_grpc_check_calls_the_standard_health_service()
    {
        var health = new HealthServiceImpl();
        await using var server = await ServeAsync(
            app => app.MapGrpcService<HealthServiceImpl>(),
            services => services.AddSingleton(health).AddGrpc()
        );
        health.SetStatus("core", HealthCheckResponse.Types.ServingStatus.Serving);

        Assert.Null(await Probe(CheckKind.Grpc, Target(Port(server)), "core"));
        health.SetStatus("core", HealthCheckResponse.Types.ServingStatus.NotServing);
        Assert.Equal("gRPC health is NotServing", await Probe(CheckKind.Grpc, Target(Port(server)), "core"));
        Assert.Equal("the call failed: NotFound", await Probe(CheckKind.Grpc, Target(Port(server)), "nobody"));
    }

    [Theory]
    [InlineData("exit 0", null)]
    [InlineData("exit 7", "the command exited with code 7")]
    [InlineData("head -c 10000000 /dev/zero", null)]
    [InlineData("test \"$WHO\" = me && test ${WHO} = me", null)]
    public async Task A_command_check_passes_when_it_exits_with_0_in_time(string script, string? error)
    {
        var check = Check(CheckKind.Command) with { Command = ["sh", "-c", script] };

        Assert.Equal(error, await Probes.ProbeAsync(check, Target(1), CancellationToken.None));
    }

    /// <summary>An exit code alone is not informative. Lines are ordered only within one stream.</summary>
    [Theory]
    [InlineData("echo looks >&2; echo no route to db for hunter2 >&2; echo; exit 3", "no route to db for ${var.key}")]
    [InlineData("echo all is well", null)]
    [InlineData("exit 3", "the command exited with code 3")]
    public async Task A_command_that_fails_is_quoted_with_its_last_line_and_without_secrets(string script, string? error)
    {
        var check = Check(CheckKind.Command) with { Command = ["sh", "-c", script] };

        var configuration = Configuration.None with { Secrets = new Dictionary<string, string> { ["\"hunter2\""] = "var.key" } };

        var target = Target(1) with
        {
            CanQuoteOutput = true,
            Redactor = Redactor.Create(Make.Spec("core"), Target(1).Environment, configuration),
        };
        Assert.Equal(error, await Probes.ProbeAsync(check, target, CancellationToken.None));
    }

    [Fact]
    public async Task A_command_that_hangs_is_killed()
    {
        var check = Check(CheckKind.Command) with { Command = ["sh", "-c", "sleep 1000"], TimeoutMs = 500 };

        Assert.Equal(
            "the command did not finish within 500 ms",
            await Probes.ProbeAsync(check, Target(1), CancellationToken.None)
        );
    }

    [Fact]
    public async Task A_missing_command_is_reported() =>
        Assert.Contains(
            "no program",
            await Probes.ProbeAsync(
                Check(CheckKind.Command) with
                {
                    Command = ["pryvd-no-such-thing"],
                },
                Target(1),
                CancellationToken.None
            ),
            StringComparison.Ordinal
        );

    [Fact]
    public async Task Health_changes_are_reported_once_and_checks_end_with_their_run()
    {
        var transitions = new ConcurrentQueue<AgentEvent.HealthChanged>();
        await using var runner = new CheckRunner(
            transition =>
            {
                transitions.Enqueue(transition);
                return ValueTask.CompletedTask;
            },
            BootClock.NowMs
        );
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var check = Check(CheckKind.Tcp) with { IntervalMs = 20, Failures = 3 };
        var run = new DriverInstance(Make.Core0, 1, 1, 1, 0, 1, BootClock.NowMs() - 60_000, null, null);
        runner.Watch(
            run,
            Make.Assignment(Make.Core0, 1, Make.Spec("core") with { Checks = [check] }),
            Target(((IPEndPoint)listener.LocalEndpoint).Port)
        );

        await Within.UntilAsync(() => transitions.Count == 1);
        listener.Stop();
        await Within.UntilAsync(() => transitions.Count == 2);
        runner.Unwatch(Make.Core0, 1);

        Assert.Equal([true, false], transitions.Select(t => t.Healthy));
        Assert.StartsWith("check up: nothing listens", transitions.Last().Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unresponsive_container_engine_does_not_change_the_health_of_an_instance()
    {
        var transitions = new ConcurrentQueue<AgentEvent.HealthChanged>();
        await using var runner = new CheckRunner(
            transition =>
            {
                transitions.Enqueue(transition);
                return ValueTask.CompletedTask;
            },
            BootClock.NowMs
        );
        var engine = new UnresponsiveEngine();
        var check = Check(CheckKind.Command) with { Command = ["check"], IntervalMs = 5, Failures = 1 };
        var run = new DriverInstance(Make.Core0, 1, 1, 1, 0, 1, BootClock.NowMs() - 60_000, null, null);
        runner.Watch(
            run,
            Make.Assignment(Make.Core0, 1, Make.Spec("core") with { Checks = [check] }),
            Target(1) with
            {
                Driver = engine,
                Container = (Make.Core0, 1),
            }
        );

        await Within.UntilAsync(() => transitions.Count == 1);
        engine.IsUnresponsive = true;
        var before = engine.Calls;
        await Within.UntilAsync(() => engine.Calls > before + 5);
        Assert.Equal([true], transitions.Select(transition => transition.Healthy));
    }

    [Fact]
    public void A_check_changes_state_only_after_its_threshold_of_consecutive_results() =>
        Prop.ForAll(
                Gen.Elements(true, false).ArrayOf().ToArbitrary(),
                Gen.Choose(1, 5).Two().ToArbitrary(),
                (results, thresholds) =>
                {
                    var check = Check(CheckKind.Tcp) with { Failures = thresholds.Item1, Successes = thresholds.Item2 };
                    bool? model = null;
                    var tally = CheckTally.New;
                    for (var i = 0; i < results.Length; i++)
                    {
                        tally = tally.With(results[i], starting: false, check);
                        var row = results.Take(i + 1).Reverse().TakeWhile(r => r == results[i]).Count();
                        model = row >= (results[i] ? check.Successes : check.Failures) ? results[i] : model;
                        Assert.Equal(model, tally.IsHealthy);
                    }
                }
            )
            .QuickCheckThrowOnFailure();

    [Fact]
    public void Failures_while_it_starts_do_not_count()
    {
        var check = Check(CheckKind.Tcp) with { Failures = 1 };

        Assert.Null(CheckTally.New.With(false, starting: true, check).IsHealthy);
        Assert.False(CheckTally.New.With(true, true, check).With(false, starting: true, check).IsHealthy);
    }

    private static Task<string?> Probe(CheckKind kind, ProbeTarget target, string path = "", int timeoutMs = 20_000) =>
        Probes.ProbeAsync(Check(kind) with { Path = path, TimeoutMs = timeoutMs }, target, CancellationToken.None);

    private static CheckSpec Check(CheckKind kind) => new("up", kind, "main", "", [], 1_000, 20_000, 3, 1, 0);

    private static ProbeTarget Target(int port) =>
        new(
            () => Here,
            new Dictionary<string, int> { ["main"] = port },
            new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin", ["WHO"] = "me" },
            "/",
            "/nowhere",
            null
        );

    private static async Task AnswerNonsenseAsync(TcpListener listener)
    {
        using var client = await listener.AcceptTcpClientAsync();
        await client.GetStream().WriteAsync("I am no web server\r\n"u8.ToArray());
    }

    private static int Port(WebApplication app) => new Uri(app.Urls.Single()).Port;

    private static async Task<WebApplication> ServeAsync(
        Action<WebApplication> map,
        Action<IServiceCollection>? services = null,
        X509Certificate2? certificate = null
    )
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            if (certificate is not null)
            {
                kestrel.Listen(IPAddress.Loopback, 0, endpoint => endpoint.UseHttps(certificate));
            }
            else if (services is null)
            {
                kestrel.Listen(IPAddress.Loopback, 0);
            }
            else
            {
                kestrel.Listen(IPAddress.Loopback, 0, endpoint => endpoint.Protocols = HttpProtocols.Http2);
            }
        });
        services?.Invoke(builder.Services);
        var app = builder.Build();
        map(app);
        await app.StartAsync();
        return app;
    }

    /// <summary>A driver that only runs check commands.</summary>
    private sealed class UnresponsiveEngine : IDriver
    {
        private int _calls;

        public volatile bool IsUnresponsive;

        public int Calls => _calls;

        public Task<Pryv.Internal.V1.PromiserState?> SetPromisesAsync(
            Pryv.Internal.V1.PromiseSettings settings,
            CancellationToken ct
        ) => throw new NotSupportedException();

        public Task<CommandExit?> RunAsync(CommandRequest request, CancellationToken ct)
        {
            Interlocked.Increment(ref _calls);
            return IsUnresponsive
                ? throw new DriverException("it does not answer") { IsEngineUnresponsive = true }
                : Task.FromResult<CommandExit?>(new CommandExit(0));
        }

        public Task<string?> FindPortConflictAsync(InstanceId instance, long run, int port, CancellationToken ct) =>
            Task.FromResult<string?>(null);

        public Task<IReadOnlyList<DriverInstance>> ListAsync(CancellationToken ct) => throw new NotSupportedException();

        public Task<DriverInstance> StartAsync(StartRequest request, CancellationToken ct) => throw new NotSupportedException();

        public Task StopAsync(InstanceId instance, long run, StopPolicy stop, CancellationToken ct) =>
            throw new NotSupportedException();

        public Task SetLeaseAsync(InstanceId instance, long run, long leaseEndBootMs, CancellationToken ct) =>
            throw new NotSupportedException();

        public Task ShortenLeaseAsync(InstanceId instance, long run, long leaseEndBootMs, CancellationToken ct) =>
            throw new NotSupportedException();

        public Task SetStopAsync(InstanceId instance, long run, StopPolicy stop, CancellationToken ct) =>
            throw new NotSupportedException();

        public Task<FrozenInstance> FreezeAsync(InstanceId instance, TimeSpan timeout, CancellationToken ct) =>
            throw new NotSupportedException();

        public Task DiscardAsync(DriverInstance run, CancellationToken ct) => throw new NotSupportedException();

        public Task ForgetAsync(InstanceId instance, long run, CancellationToken ct) => throw new NotSupportedException();

        public IAsyncEnumerable<DriverInstance> WatchAsync(CancellationToken ct) => throw new NotSupportedException();
    }
}
