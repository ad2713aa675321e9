using System.Text.RegularExpressions;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Pryvd.Tests.House;
using Xunit.Abstractions;

namespace EndToEnd.Deploying;

/// <summary>Runs the everyday commands in a compose project's folder, and checks the words of everything that they print.</summary>
[Trait("Length", "Long")]
public sealed partial class EverydayCommandTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Compose = """
        x-pryvd: { standby: 1m, update: { healthy_for: 1s } }
        services:
          web: { image: "localhost/tiny:1", command: [COMMAND], restart: always, stop_signal: SIGKILL }
          worker: { image: "localhost/tiny:1", restart: always, stop_signal: SIGKILL }
          db: { image: "localhost/tiny:1", volumes: ["data:/data"], restart: always, stop_signal: SIGKILL }
          cron: { image: "localhost/tiny:1", command: [sleep, "0"], x-pryvd: { schedule: "0 0 1 1 *" } }
        volumes: { data: {} }
        """;

    private readonly List<string> _wrongWords = [];

    private string Folder => Nodes[0].PathOf("shop");

    [ContainerFact]
    public async Task The_commands_of_the_guides_work_and_speak_of_projects_and_services()
    {
        await StartAsync();
        await WriteAsync("sleep, '1000'");
        await PrintedAsync("deploying", "up", "--yes");
        await PrintedAsync("deploying", "ps");
        await PrintedAsync("deploying", "trigger shop/cron");
        await PrintedAsync("troubleshooting", "status");
        await PrintedAsync("troubleshooting", "explain");
        Assert.Matches(@"shop/db +healthy +1/1 +n1", (await PrintedAsync("failover", "show")).Out);
        Assert.Contains("shop/web has restarted", (await RunAsync("restart", "web")).Ok().Out, StringComparison.Ordinal);
        (await RunAsync("restart", "--yes")).Ok();

        await RollBackAsync();
        await RestoreAsync();
        await FailOverAsync();

        await WriteAsync("sh, -c, 'exit 1'");
        (await RunAsync("up", "--yes")).Refused(1, "The new version has not changed the data of shop");
        (await RunAsync("status")).Ok();

        (await RunAsync("delete", "shop", "--yes")).Ok();
        await PrintedAsync("restoring", "rollback shop", "--yes");
        Assert.Equal("latest", await ReadAsync());
        Assert.True(_wrongWords.Count == 0, string.Join('\n', _wrongWords));
    }

    /// <summary>Paths of data folders, such as homes/shop/0, keep their numbers.</summary>
    [GeneratedRegex(@"\b(component|instance|part)s?\b|(?<!/)shop(\.\w+)?/\d|\bthaw\b", RegexOptions.IgnoreCase)]
    private static partial Regex WrongWord();

    private async Task RollBackAsync()
    {
        await WriteAsync("sleep, '2000'");
        await PrintedAsync("deploying", "up", "--yes");
        await PrintedAsync("deploying", "history");
        Assert.Contains("-> [sleep, 1000]", (await PrintedAsync("deploying", "rollback", "--yes")).Out, StringComparison.Ordinal);
    }

    private async Task RestoreAsync()
    {
        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"), "--timeout", "2m")).Ok();
        await StoreAsync("saved");
        (await Nodes[0].Cli("backup", "create", "shop", "--timeout", "2m")).Ok();
        await StoreAsync("latest");

        var listed = (await RunAsync("restore", "--yes")).Refused(2, "--at TIME or --from COPY");
        var backup = Regex.Match(listed.Out, @"backup +(\w+)").Groups[1].Value;
        (await RunAsync("restore", "shop", "--from", "00000000", "--yes")).Refused(4, "shop has no copy");
        var restored = (await RunAsync("restore", "shop", "--from", backup, "--yes")).Ok();
        Assert.Equal("saved", await ReadAsync());

        var undo = Regex.Match(restored.Out + restored.Error, "'pryvd (restore --from \\w+)'").Groups[1].Value;
        (await RunAsync([.. undo.Split(' '), "--yes"])).Ok();
        Assert.Equal("latest", await ReadAsync());
    }

    /// <summary>The standby is up to a minute old, so only a handover has the latest write.</summary>
    private async Task FailOverAsync()
    {
        await StoreAsync("before the failover");
        await PrintedAsync("failover", "failover", "--yes");
        Assert.Equal("before the failover", await ReadAsync());
        Assert.Matches(@"shop/db +healthy +1/1 +n2", (await RunAsync("show")).Ok().Out);

        await StoreAsync("latest");
        (await RunAsync("move", "--to", "n1")).Ok();
        Assert.Equal("latest", await ReadAsync());
    }

    private async Task StartAsync()
    {
        var engines = Enumerable.Range(0, 2).Select(_ => Own(ContainerEngine.New())).ToList();
        Habitat HabitatOf(int node) =>
            new() { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engines[node].Socket } };
        await Nodes.FormAsync(HabitatOf(0));
        await Nodes.Add(habitat: HabitatOf(1)).StartAsync();
        (await Nodes[1].JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]), TestCluster.JoinTimeout)).Ok();
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), "localhost/tiny:1");
        engines[0].Run("load", "-i", Nodes[0].PathOf("tiny.tar"));
        Directory.CreateDirectory(Folder);
    }

    private Task WriteAsync(string command) =>
        File.WriteAllTextAsync($"{Folder}/compose.yaml", Compose.Replace("COMMAND", command, StringComparison.Ordinal));

    private async Task StoreAsync(string text) => (await RunAsync("exec", "db", "sh", "-c", $"echo {text} >/data/file")).Ok();

    private async Task<string> ReadAsync() => (await RunAsync("exec", "db", "cat", "/data/file")).Ok().Out.Trim();

    /// <summary>Runs a command that a guide prints on a line of its own.</summary>
    private async Task<CommandResult> PrintedAsync(string guide, string command, params string[] more)
    {
        var lines = await File.ReadAllLinesAsync(Path.Combine(Repository.Root, $"docs/guides/{guide}.md"));
        Assert.Contains($"pryvd {command}", lines.Select(line => line.Split('#')[0].Trim()));
        return (await RunAsync([.. command.Split(' '), .. more])).Ok();
    }

    private async Task<CommandResult> RunAsync(params string[] arguments)
    {
        var environment = new Dictionary<string, string> { ["PRYVD_SOCKET"] = Nodes[0].Socket, ["PRYVD_TIMEOUT"] = "2m" };
        var result = await PryvdProgram.RunAsync(arguments, environment: environment, commandPrefix: ["env", "-C", Folder]);
        Output.WriteLine($"{result}");
        var lines = $"{result.Out}\n{result.Error}".Split('\n');
        _wrongWords.AddRange(lines.Where(line => WrongWord().IsMatch(line)).Select(line => $"{result.Line}: {line}"));
        return result;
    }
}
