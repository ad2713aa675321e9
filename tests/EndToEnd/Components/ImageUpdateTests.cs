using System.Globalization;
using System.Text.Json;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>A maintenance window with a real engine and a registry. Each release of an image has another working directory.</summary>
public sealed class ImageUpdateTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Broken = "/tmp";

    private TinyRegistry _registry = null!;

    [ContainerFact]
    public async Task A_window_deploys_a_newer_image_and_rolls_a_broken_one_back_with_its_data()
    {
        await StartAsync();
        await DeployAsync("blog", "home: wait, standby: 5s", "volumes: ['data:/data']", "pwd >>/data/starts");
        await DeployAsync("shop", "home: anywhere", "", "pwd");
        Publish("blog", Broken);
        Publish("shop", "/etc");

        (await Nodes[0].Cli("maintenance", "set", "sun", "03:00", "--zone", "Mars/Olympus")).Refused(2, "not a known time zone");
        var downloads = _registry.Downloads;
        Assert.Contains("cannot move: blog.", (await SetWindowAsync(DateTime.UtcNow.AddDays(2))).Error, StringComparison.Ordinal);
        await Until.Holds("both newer images are shown", async () => await CountAsync("newer_image") == 2);
        Assert.Equal(downloads, _registry.Downloads);

        var report = await RunWindowAsync(DateTime.UtcNow);

        Assert.Contains("The images of shop/app were updated.", report, StringComparison.Ordinal);
        Assert.Contains("The newer image of blog/app was rolled back", report, StringComparison.Ordinal);
        Assert.Contains("n1 gets no security updates: its daemon is not a systemd service", report, StringComparison.Ordinal);
        Assert.Equal("/bin\n/bin\n", await ExecAsync("blog/app", "cat /data/starts"));
        Assert.Equal("/etc\n", await ExecAsync("shop/app", "pwd"));
        Assert.Equal(1, await CountAsync("newer_image"));
        await Until.Holds("the run is reported", async () => await CountAsync("maintenance_report") == 1);

        Assert.Contains("0 changed", (await ApplyAsync("shop")).Out, StringComparison.Ordinal);
        Assert.DoesNotContain("image", await RunWindowAsync(DateTime.UtcNow.AddMinutes(-30)), StringComparison.Ordinal);
        Assert.Equal(0, await CountAsync("image_unchecked"));

        // Without its record, the daily check runs again.
        _registry.IsLimited = true;
        (await Nodes[0].Cli("var", "delete", "updates.image_tags")).Ok();
        await Until.Holds("the failed checks are shown", async () => await CountAsync("image_unchecked") == 2);
        (await Nodes[0].Cli("var", "set", "pryvd.updates.check_images=0")).Ok();
        (await Nodes[0].Cli("maintenance", "off")).Ok();
        Assert.Contains("window    none", (await Nodes[0].Cli("maintenance", "show")).Ok().Out, StringComparison.Ordinal);
        Assert.Equal(0, await CountAsync("newer_image"));
    }

    private async Task StartAsync()
    {
        _registry = Own(Load("/bin", archive => new TinyRegistry(archive, "ana:secret")));
        var habitats = Enumerable
            .Range(0, 3)
            .Select(_ => Own(ContainerEngine.New(registry: _registry.Address)))
            .Select(engine => new Habitat
            {
                Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket },
            });
        await Nodes.FormAsync([.. habitats]);
        await File.WriteAllTextAsync(Nodes[0].PathOf("login"), "ana:secret");
        var key = $"registry_login.{_registry.Address.Replace(':', '_')}";
        (await Nodes[0].Cli("var", "set", "--secret", $"{key}=@{Nodes[0].PathOf("login")}")).Ok();
    }

    private static T Load<T>(string directory, Func<string, T> read)
    {
        var archive = Path.GetTempFileName();
        TinyImage.Write(archive, "app:1", $",\"WorkingDir\":\"{directory}\"");
        var result = read(archive);
        File.Delete(archive);
        return result;
    }

    private void Publish(string tag, string directory) => Load(directory, archive => _registry.Publish(tag, archive));

    private async Task DeployAsync(string project, string protection, string volumes, string command)
    {
        Directory.CreateDirectory(Nodes[0].PathOf(project));
        await File.WriteAllTextAsync(
            Nodes[0].PathOf($"{project}/compose.yaml"),
            $$"""
            x-pryvd: { {{protection}}, update: { healthy_for: 2s, deadline: 20s } }
            services:
              app:
                x-pryvd: { auto_update: true }
                image: {{_registry.Address}}/app:{{project}}
                command: [sh, -c, '{{command}}; test $$PWD != {{Broken}} && exec sleep 1000']
                {{volumes}}
                network_mode: none
                restart: always
                stop_grace_period: 100ms
            volumes: { data: }
            """
        );
        await ApplyAsync(project);
    }

    private async Task<CommandResult> ApplyAsync(string project) =>
        (await Nodes[0].Cli("component", "apply", Nodes[0].PathOf($"{project}/compose.yaml"), "--yes")).Ok();

    private async Task<string> ExecAsync(string service, string script) =>
        (await PryvdProgram.RunAsync(["exec", "--socket", Nodes[0].Socket, "-T", service, "--", "sh", "-c", script])).Ok().Out;

    private async Task<CommandResult> SetWindowAsync(DateTime opening) =>
        (
            await Nodes[0].Cli(["maintenance", "set", .. opening.ToString("ddd HH:mm", CultureInfo.InvariantCulture).Split(' ')])
        ).Ok();

    private async Task<string> RunWindowAsync(DateTime opening)
    {
        var before = $"{await LastRunAsync()}";
        await SetWindowAsync(opening);
        await Until.Holds(
            "the run has ended, or watches the updated projects",
            async () =>
                $"{await LastRunAsync()}" != before
                || (await Nodes[0].Cli("maintenance", "show"))
                    .Ok()
                    .Out.Contains("watching the newer images", StringComparison.Ordinal),
            TimeSpan.FromMinutes(3),
            TimeSpan.FromSeconds(2)
        );

        // Closing the window ends the ten minutes of that watch.
        await SetWindowAsync(opening.AddDays(2));
        await Until.Holds(
            "the run has ended",
            async () => $"{await LastRunAsync()}" != before,
            TimeSpan.FromMinutes(3),
            TimeSpan.FromSeconds(2)
        );
        var last = await LastRunAsync();
        Assert.True(last.GetProperty("result").ValueEquals("done"), $"{last}");
        return string.Join(' ', last.GetProperty("report").EnumerateArray());
    }

    private async Task<JsonElement> LastRunAsync() =>
        (await Nodes[0].CliJson("maintenance", "show")).Ok().Json.GetProperty("last");

    private async Task<int> CountAsync(string code)
    {
        var status = await Nodes[0].Cluster.GetStatusAsync(new Pryv.V1.StatusRequest { AllAlerts = true });
        return status.Needs.Concat(status.Ended).Count(alert => alert.Code == code);
    }
}
