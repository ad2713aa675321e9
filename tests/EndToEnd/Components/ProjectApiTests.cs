using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using EndToEnd.Dashboard;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>The daemon applies compose projects and restores their data, whichever client asks and however that client ends.</summary>
public sealed class ProjectApiTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Compose = """
        name: shop
        x-pryvd: { count: 2, update: { healthy_for: 1s } }
        services:
          db:
            image: localhost/tiny:1
            command: [sh, -c, 'echo $$DB_PASSWORD $$(cat /etc/motto) >/data/seen; exec sleep 1000']
            environment: [DB_PASSWORD]
            volumes: ['data:/data', './motto:/etc/motto:ro']
            restart: always
            stop_signal: SIGKILL
        volumes: { data: }
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);

    private readonly string _address = DashboardSite.FreePort();

    [ContainerFact]
    public async Task V4_HTTP_is_enough_to_apply_a_project_restore_it_and_find_a_deleted_backup_in_the_audit_log()
    {
        await StartAsync();
        await ApplyAsync();
        Assert.Equal("first-secret welcome\n", await File.ReadAllTextAsync(DataFile(0, "seen")));
        Assert.DoesNotContain(
            "first-secret",
            $"{await CallAsync("Components/GetComponent", new { name = "shop" })}",
            StringComparison.Ordinal
        );
        Assert.Equal("unchanged", $"{(await ApplyAsync())["components"]![0]!["change"]}");

        await BackUpAsync("shop/0");
        await CallAsync("DataCopies/Restore", new { target = "shop" }, HttpStatusCode.NotFound);
        await BackUpAsync("shop/1");
        var atMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var backups = (await CallAsync("Backups/ListBackups", new { subject = "shop" }))["backups"]!.AsArray();
        Assert.Equal(["shop/1", "shop/0"], backups.Select(backup => $"{backup!["subject"]}"));
        var id = $"{backups[0]!["id"]}";

        // The second job conflicts with the first, so neither starts.
        var source = new { instance = "shop/1", id };
        await CallAsync("DataCopies/Restore", new { sources = new[] { source, source } }, HttpStatusCode.Conflict);
        Assert.Equal(0, await CountRestoresAsync());

        WriteOrders("dropped");
        await CallAsync("DataCopies/Restore", new { target = "shop", atMs });
        Assert.Equal(2, await CountRestoresAsync());
        Assert.Equal("saved saved", ReadOrders());

        await CallAsync("Components/DeleteComponent", new { name = "shop", data = "expires" });
        await Until.Holds(
            "the project is deleted",
            async () => (await CallAsync("Components/ListComponents", new { }))["components"]!.AsArray().Count == 0,
            Timeout,
            Poll
        );

        // The cluster may have saved the restored data in the meantime.
        foreach (var later in (await ListBackupsAsync()).Except(backups.Select(backup => $"{backup!["id"]}")))
        {
            await CallAsync("Backups/DeleteBackups", new { ids = new[] { later }, acceptLoss = true });
        }

        await CallAsync("Backups/DeleteBackups", new { ids = new[] { id } }, HttpStatusCode.Conflict);
        await CallAsync("Backups/DeleteBackups", new { ids = new[] { id }, acceptLoss = true });
        Assert.Single(await ListBackupsAsync());
        var search = new
        {
            category = "audit",
            text = $"DeleteBackups backups of shop/1 (1): {id[..8]} by ann at 127.0.0.1 on n1: OK",
        };
        await Until.Holds(
            "the audit log has the deletion",
            async () => (await CallAsync("Logs/FindLogs", search))["lines"]!.AsArray().Count == 1,
            Timeout,
            Poll
        );

        async Task<IEnumerable<string>> ListBackupsAsync() =>
            (await CallAsync("Backups/ListBackups", new { subject = "shop" }))["backups"]!
                .AsArray()
                .Select(backup => $"{backup!["id"]}");
    }

    /// <summary>The client is killed after its first request, then after its second, and so on until the change happens.</summary>
    [ContainerFact]
    public async Task A_killed_client_leaves_no_change_or_the_whole_change()
    {
        await StartAsync();
        var folder = Directory.CreateDirectory(Nodes[0].PathOf("shop")).FullName;
        await File.WriteAllTextAsync($"{folder}/compose.yaml", Compose);
        await File.WriteAllTextAsync($"{folder}/motto", "welcome");
        await File.WriteAllTextAsync($"{folder}/.env", "DB_PASSWORD=first-secret");
        string[] apply = ["component", "apply", $"{folder}/compose.yaml", "--yes", "--detach", "--timeout", "2m"];
        for (var requests = 1; await ProjectAsync() == ""; requests++)
        {
            await KilledClient.RunAsync(Nodes[0], apply, requests);
        }

        Assert.Equal("DB_PASSWORD compose.project shop", await ProjectAsync());
        await WaitUntilHealthyAsync();
        await BackUpAsync("shop");
        WriteOrders("dropped");
        string[] restore = ["component", "restore", "shop", "--at", $"{DateTime.UtcNow:s}Z", "--yes"];
        for (var requests = 1; await CountRestoresAsync() == 0; requests++)
        {
            await KilledClient.RunAsync(Nodes[0], restore, requests);
        }

        Assert.Equal("saved saved", ReadOrders());

        // Replaced secrets are deleted although no client waits for the update.
        (await Nodes[0].Cli("var", "set", "pryvd.component.max_versions=2")).Ok();
        foreach (var password in new[] { "second-secret", "third-secret", "third-secret" })
        {
            await File.WriteAllTextAsync($"{folder}/.env", $"DB_PASSWORD={password}");
            (await Nodes[0].Cli(apply)).Ok();
            await WaitUntilHealthyAsync();
        }

        Assert.Equal("DB_PASSWORD_2 DB_PASSWORD_3 compose.project shop", await ProjectAsync());
        Assert.DoesNotContain(Nodes[0].Log.Read(), line => line.Contains("was revealed", StringComparison.Ordinal));
    }

    [BrowserFact]
    public async Task V1_the_dashboard_lists_the_copies_of_a_component_and_restores_one()
    {
        await StartAsync(hasEngine: false);
        const string yaml = "component: shop\ncount: 2\ncommand: [sh, -c, 'mkdir -p data; exec sleep 1000']";
        await CallAsync("Components/ApplyComponents", new { files = new[] { new { yaml } } });
        await WaitUntilHealthyAsync();
        await BackUpAsync("shop/1");
        WriteOrders("dropped");
        await using var browser = await DashboardSite.LaunchAsync();
        await using var page = await DashboardSite.OpenAsync(browser);

        await page.GoToAsync($"https://{_address}/#components/shop");
        await DashboardSite.ClickAsync(page, ".copies summary");
        await DashboardSite.ClickAsync(page, ".copies button", "Restore");
        Assert.Contains(
            "live data on n1",
            await page.EvaluateExpressionAsync<string>("document.querySelector('.copies').innerText"),
            StringComparison.Ordinal
        );
        await DashboardSite.ClickAsync(page, "dialog .go");

        await Until.Holds(
            "the page shows the job",
            () => page.EvaluateExpressionAsync<bool>("location.hash.startsWith('#jobs/')"),
            Timeout,
            Poll
        );
        Assert.Equal(1, await CountRestoresAsync());
        Assert.Equal("dropped saved", ReadOrders());
    }

    private async Task StartAsync(bool hasEngine = true)
    {
        var environment = new Dictionary<string, string>();
        var node = Nodes.Add(habitat: new Habitat { Environment = environment });
        if (hasEngine)
        {
            var engine = Own(ContainerEngine.New());
            environment["PRYVD_CONTAINER_ENGINE"] = engine.Socket;
            TinyImage.Write(node.PathOf("tiny.tar"), "localhost/tiny:1");
            engine.Run("load", "-i", node.PathOf("tiny.tar"));
        }

        await node.StartAsync([
            .. "--duty manager --duty worker --duty logs".Split(' '),
            .. DashboardSite.OperatorFlags(node, _address, validDays: 90),
        ]);
        await Nodes.InitAsync();
        (await node.Cli("var", "set", "pryvd.hold_ms=10000")).Ok();
        (await node.Cli("backup", "setup", node.PathOf("backups"), "--schedule", "none")).Ok();
    }

    private async Task<JsonNode> ApplyAsync()
    {
        var files = new Dictionary<string, string> { [".env"] = "DB_PASSWORD=first-secret", ["motto"] = "welcome" };
        var reply = await CallAsync(
            "Components/ApplyComponents",
            new
            {
                compose = new
                {
                    name = "shop",
                    yaml = Compose,
                    files,
                },
            }
        );
        await WaitUntilHealthyAsync();
        return reply;
    }

    private Task WaitUntilHealthyAsync() =>
        Until.Holds(
            "all instances run the current version",
            async () =>
            {
                var component = (await CallAsync("Components/GetComponent", new { name = "shop" }))["component"]!;
                return component["update"] is null
                    && component["instances"]!.AsArray().All(instance => $"{instance!["missing"]}" == "");
            },
            Timeout,
            Poll
        );

    private async Task BackUpAsync(string subject)
    {
        WriteOrders("saved");
        await CallAsync("Backups/CreateBackup", new { subjects = new[] { subject } });
        await WaitForJobsAsync();
    }

    private async Task<int> CountRestoresAsync() => (await WaitForJobsAsync()).Count(job => $"{job!["kind"]}" == "restore");

    private async Task<JsonArray> WaitForJobsAsync()
    {
        JsonArray jobs = [];
        await Until.Holds(
            "all jobs are done",
            async () =>
            {
                jobs = (await CallAsync("Jobs/ListJobs", new { }))["jobs"]!.AsArray();
                return jobs.All(job => $"{job!["state"]}" == "done");
            },
            Timeout,
            Poll
        );
        return jobs;
    }

    /// <summary>Returns the keys of the project's variables and the name of its component.</summary>
    private async Task<string> ProjectAsync()
    {
        var variables = (await CallAsync("Vars/ListVars", new { scope = "component/shop" }))["vars"]!.AsArray();
        var components = (await CallAsync("Components/ListComponents", new { }))["components"]!.AsArray();
        return string.Join(' ', variables.Select(item => item!["key"]).Concat(components.Select(item => item!["name"])));
    }

    private string DataFile(int instance, string name) => $"{Nodes[0].DataDir}/homes/shop/{instance}/data/{name}";

    private void WriteOrders(string text) =>
        Array.ForEach([0, 1], instance => File.WriteAllText(DataFile(instance, "orders"), text));

    private string ReadOrders() => $"{File.ReadAllText(DataFile(0, "orders"))} {File.ReadAllText(DataFile(1, "orders"))}";

    /// <summary>Calls the API as the operator ann, and returns the reply or the first message of a stream.</summary>
    private async Task<JsonNode> CallAsync(string method, object request, HttpStatusCode expected = HttpStatusCode.OK)
    {
        var pem = await File.ReadAllTextAsync(Nodes[0].PathOf("http.pem"));
        using var handler = new HttpClientHandler
        {
            UseProxy = false,
            ServerCertificateCustomValidationCallback = (_, certificate, _, _) =>
                pem.StartsWith(certificate!.ExportCertificatePem(), StringComparison.Ordinal),
        };
        using var client = new HttpClient(handler)
        {
            DefaultRequestHeaders = { Authorization = new("Bearer", DashboardSite.Token) },
        };
        using var content = new StringContent(JsonSerializer.Serialize(request), Encoding.UTF8, "application/json");
        using var response = await client.PostAsync($"https://{_address}/v1/{method}", content);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == expected, $"{method}: {response.StatusCode} {text}");
        return JsonNode.Parse(text.Split('\n')[0])!;
    }
}
