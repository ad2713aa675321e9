using System.Net.Sockets;
using Pryvd.Agent.Drivers;
using Pryvd.Guard;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Drivers.Containers;

/// <summary>Each start of a container adds a line to a file of its own, and prints the number of lines.</summary>
[Trait("Category", "Containers")]
public sealed class KeptContainerTests(EngineFixture fixture) : IClassFixture<EngineFixture>, IAsyncLifetime
{
    private const string Script = "echo >>/tmp/starts; busybox wc -l </tmp/starts; exec sleep 1000";
    private const int Port = 18_090;

    private readonly ContainerLab _lab = new(fixture.Isolated, fixture.Image);

    private ContainerEngine Engine => fixture.Isolated;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _lab.DisposeAsync();
        Engine.Run("network", "prune", "--force");
    }

    [Fact]
    public async Task Files_outlast_a_crash_a_stop_and_a_reboot_and_no_output_is_repeated()
    {
        var web = await StartAsync(Request(), "1");
        DriverLab.Signal((await _lab.FindAsync(web))!.Pid, 9);
        await _lab.EndOf(web);

        await StopAsync(await StartAsync(Request(), "1 2"));
        await ForgetAsync(web);
        await RebootAsync(await StartAsync(Request(), "1 2 3"));
        await StartAsync(Request(), "1 2 3 4");
    }

    [Fact]
    public async Task Other_settings_other_data_and_a_discard_give_a_new_container()
    {
        await StopAsync(await StartAsync(Request(), "1"));
        await StopAsync(await StartAsync(Request(keep: "restored"), "1 1"));
        var web = await StartAsync(Request(keep: "restored") with { User = "0:0" }, "1 1 1");
        await _lab.Driver.DiscardAsync((await _lab.FindAsync(web))!, CancellationToken.None);
        await StopAsync(web);
        await StartAsync(Request(keep: "restored") with { User = "0:0" }, "1 1 1 1");
    }

    [Theory]
    [InlineData("UNRELATED", "1 2")]
    [InlineData(InstanceVariables.Role, "1 1")]
    public async Task A_new_generation_replaces_only_the_container_of_a_replica(string variable, string output)
    {
        StartRequest WithGeneration(string generation) =>
            Request() with
            {
                Environment = new Dictionary<string, string>
                {
                    [InstanceVariables.Generation] = generation,
                    [variable] = "primary",
                    ["PATH"] = "/bin",
                },
            };

        await StopAsync(await StartAsync(WithGeneration("1"), "1"));
        await StartAsync(WithGeneration("2"), output);
    }

    [Fact]
    public async Task New_host_names_replace_the_container_only_if_it_needs_them_from_the_start()
    {
        StartRequest WithName(bool isNeeded)
        {
            var request = Request();
            var settings = new Dictionary<string, IReadOnlyList<string>> { ["extra_hosts"] = ["db.other.internal:10.1.2.3"] };
            return request with { Container = request.Container! with { Settings = settings, NeedsCurrentHosts = isNeeded } };
        }

        await StopAsync(await StartAsync(Request(), "1"));
        await StopAsync(await StartAsync(WithName(isNeeded: false), "1 2"));
        await StartAsync(WithName(isNeeded: true), "1 2 1");
    }

    [Fact]
    public async Task A_forgotten_container_is_removed_with_its_network_even_if_the_engine_and_the_guard_are_down_at_first()
    {
        var web = await StartAsync(Request(), "1");
        await StopAsync(web);
        Engine.Stop();
        try
        {
            await ForgetAsync(web);
            await _lab.KillGuardAsync();
            await _lab.RestartDaemonAsync();
            Assert.Empty(await _lab.Driver.ListAsync(CancellationToken.None));
        }
        finally
        {
            Engine.Start();
        }

        await DriverLab.Until("no container is left", () => Engine.Run("ps", "--all", "--quiet").Length == 0);
        await DriverLab.Until("no network is left", () =>
            !Engine.Run("network", "ls").Contains("pryvd", StringComparison.Ordinal)
        );
        Assert.Empty(_lab.GuardFolder.RunFiles());
    }

    [Fact]
    public async Task A_port_that_is_taken_for_a_while_costs_no_files()
    {
        await StopAsync(await StartAsync(Request(), "1"));
        using var other = Engine.StartInNamespace(
            "/bin/busybox",
            "nc",
            "-ll",
            "-p",
            $"{Port}",
            "-e",
            "/bin/busybox",
            "echo",
            "other"
        );
        try
        {
            await DriverLab.Until("the port is taken", () =>
                Engine.RunInNamespace("/bin/busybox", "nc", "127.0.0.1", $"{Port}") == "other"
            );
            var refused = Request();
            await _lab.Driver.StartAsync(refused, CancellationToken.None);
            Assert.Equal(RunEndCause.NotStarted, (await _lab.EndOf(refused)).Cause);
        }
        finally
        {
            other.Kill();
            await other.WaitForExitAsync();
        }

        await StartAsync(Request(), "1 2");
    }

    [Fact]
    public async Task Stopped_containers_do_not_block_a_new_container_or_a_new_network_that_they_depend_on()
    {
        var web = await StartAsync(Request(), "1");
        await StopAsync(await StartAsync(Request("sidecar", network: "web"), "1"));
        await StopAsync(await StartAsync(Request("db"), "1"));
        await StopAsync(web);

        await StartAsync(Request(range: "10.92.8.0/24"), "1 1");
        await StartAsync(Request("sidecar", network: "web"), "1 1");
    }

    /// <summary>Without a reboot, the container may still be running, so its run must not end.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_engine_that_refuses_to_remove_a_container_holds_up_its_run_only_until_a_reboot(bool isRebooted)
    {
        const int manyRefusals = 8;
        var request = await StartAsync(Request(keep: ""), "1");
        var (path, refusals) = ($"{_lab.Folder}/refusing", 0);
        using var engine = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        engine.Bind(new UnixDomainSocketEndPoint(path));
        engine.Listen();
        _ = RefuseAsync();
        await _lab.EndDaemonAsync();
        await _lab.KillGuardAsync();
        Engine.Run("stop", "--time", "0", _lab.NameOf(request));
        var (file, record) = RunFile.Open(_lab.GuardFolder.RunFiles().Single());
        (record!.Run.Engine, record.Run.Pid, record.BootId) = (path, 0, isRebooted ? "earlier" : record.BootId);
        file.Write(record);

        await _lab.RestartDaemonAsync();

        async Task<bool> HasEndedAsync() => (await _lab.FindAsync(request))!.End is not null;
        await DriverLab.Until("the guard has tried often", async () =>
            Volatile.Read(ref refusals) > manyRefusals || await HasEndedAsync()
        );
        Assert.Equal(isRebooted, await HasEndedAsync());
        File.Delete(path);
        File.CreateSymbolicLink(path, Engine.Socket);
        Assert.Equal(RunEndCause.Lost, (await _lab.EndOf(request)).Cause);

        async Task RefuseAsync()
        {
            while (true)
            {
                using var client = await engine.AcceptAsync();
                await client.ReceiveAsync(new byte[4_096]);
                await client.SendAsync("HTTP/1.1 500 Error\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}"u8.ToArray());
                Interlocked.Increment(ref refusals);
            }
        }
    }

    private StartRequest Request(string part = "web", string keep = "first", string network = "", string range = "")
    {
        var request = _lab.Shell(Script, new InstanceId("core", 0) with { Part = part });
        PublishedPort[] ports = part == "web" ? [new(Port, 80, "", PortProtocol.Tcp)] : [];
        return request with
        {
            LogFolder = $"{request.LogFolder}.{part}",
            Container = request.Container! with
            {
                Keep = keep,
                Network = new ContainerNetwork(network, ["web", "db"], [], ports) { Range = range },
            },
        };
    }

    /// <param name="output">The lines that all runs of the part have printed, including this one.</param>
    private async Task<StartRequest> StartAsync(StartRequest request, string output)
    {
        await _lab.StartAsync(request);
        string[] Counts() => [.. _lab.Output(request).Where(line => line.All(char.IsAsciiDigit))];
        await DriverLab.Until("it has counted its starts", () => Counts().Length >= output.Split(' ').Length);
        Assert.Equal(output, string.Join(' ', Counts()));
        return request;
    }

    private async Task StopAsync(StartRequest request)
    {
        await _lab.StopAsync(request, signal: "SIGKILL");
        await _lab.EndOf(request);
    }

    private Task ForgetAsync(StartRequest request) =>
        _lab.Driver.ForgetAsync(request.Instance, request.Run, CancellationToken.None);

    private async Task RebootAsync(StartRequest request)
    {
        await _lab.EndDaemonAsync();
        await _lab.KillGuardAsync();
        Engine.Run("stop", "--time", "0", _lab.NameOf(request));
        foreach (var (file, record) in _lab.GuardFolder.RunFiles().ToList().Select(RunFile.Open))
        {
            record!.BootId = "earlier";
            file.Write(record);
        }

        await _lab.RestartDaemonAsync();
        Assert.Equal(RunEndCause.Lost, (await _lab.EndOf(request)).Cause);
    }
}
