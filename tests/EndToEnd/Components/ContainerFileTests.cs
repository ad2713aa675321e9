using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>What a compose project keeps of its containers and of its finished tasks.</summary>
public sealed class ContainerFileTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Image = "localhost/tiny:1";
    private const string Web =
        $"web: {{ image: '{Image}', restart: always, stop_grace_period: 100ms, command: [sleep, '1000'], volumes: ['rows:/rows']";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private ContainerEngine _engine = null!;

    private string Folder => Nodes[0].PathOf("shop");

    [ContainerFact]
    public async Task A_container_keeps_its_files_until_compose_or_its_data_asks_for_a_new_one()
    {
        await StartAsync(nodes: 1, $"{Web}, environment: [PASSWORD], x-pryvd: {{ hooks: {{ delete: [sh, -c, ':'] }} }} }}");
        await ExpectAsync(kept: true, "compose restart");
        await ExpectAsync(kept: true, "compose stop", "compose start");
        await ExpectAsync(kept: true, "component restart shop --yes");
        await ExpectAsync(kept: false, "compose down", "compose up -d");
        await ExpectAsync(kept: false, "compose up -d --force-recreate");
        await ExpectAsync(kept: false, "component restart shop/web --recreate --yes");

        await File.WriteAllTextAsync($"{Folder}/.env", "PASSWORD=second-password\n");
        await ExpectAsync(kept: false, "compose up -d");
        await ExpectAsync(kept: false, "user add ana --to shop/0", "user erase ana --yes", "compose restart");
        await ExpectAsync(
            kept: false,
            $"backup setup {Nodes[0].PathOf("backups")}",
            "backup create shop",
            "backup restore shop --yes"
        );

        await RunAsync("component delete shop --yes");
        await Until.Holds("the container is removed", () => Task.FromResult(Containers() == 0), Timeout);
    }

    [ContainerFact]
    [Trait("Length", "Long")]
    public async Task A_move_repeats_no_finished_task_and_a_deletion_leaves_no_container_on_either_node()
    {
        static string Once(string name) =>
            $"  {name}: {{ image: '{Image}', restart: 'no', volumes: ['rows:/rows'], command: [sh, -c, 'echo run >>/rows/{name}'] }}\n";
        await StartAsync(
            nodes: 3,
            $"{Web}, depends_on: {{ seed: {{ condition: service_completed_successfully }} }} }}\n{Once("seed")}{Once("import")}"
        );
        await UntilRunsAsync("run run");

        var home = Nodes.Nodes.Single(node => Directory.Exists($"{node.DataDir}/homes/shop/0"));
        await ExpectAsync(kept: false, $"component move shop/0 --to {Nodes.Nodes.First(node => node != home).Name} --yes");
        await UntilRunsAsync("run run");

        await RunAsync("compose start import");
        await UntilRunsAsync("run run run");

        await RunAsync("component delete shop --yes");
        await Until.Holds("all containers are removed", () => Task.FromResult(Containers() == 0), Timeout);
    }

    private async Task StartAsync(int nodes, string services)
    {
        _engine = Own(ContainerEngine.New());
        var habitat = new Habitat
        {
            Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = _engine.Socket },
        };
        await Nodes.FormAsync([.. Enumerable.Repeat(habitat, nodes)]);
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), Image);
        _engine.Run("load", "-i", Nodes[0].PathOf("tiny.tar"));
        Directory.CreateDirectory(Folder);
        await File.WriteAllTextAsync($"{Folder}/.env", "PASSWORD=first-password\n");
        await File.WriteAllTextAsync(
            $"{Folder}/compose.yaml",
            $"x-pryvd: {{ update: {{ healthy_for: 0s }} }}\nvolumes: {{ rows: {{}} }}\nservices:\n  {services}\n"
        );
        await RunAsync("compose up -d");
    }

    private async Task ExpectAsync(bool kept, params string[] commands)
    {
        await ShellAsync("echo kept >/tmp/own");
        foreach (var command in commands)
        {
            await RunAsync(command);
        }

        Assert.Equal((commands[^1], kept ? "kept" : ""), (commands[^1], await ShellAsync("cat /tmp/own 2>/dev/null; :")));
    }

    private async Task UntilRunsAsync(string runs)
    {
        await Until.Holds(
            "both tasks are done",
            async () => (await RunAsync("compose ps -a")).Split(" done").Length == 3,
            Timeout
        );
        Assert.Equal(runs, await ShellAsync("echo $(cat /rows/seed /rows/import)"));
    }

    private int Containers() => _engine.Run("ps", "--all", "--quiet").Split('\n', StringSplitOptions.RemoveEmptyEntries).Length;

    private async Task<string> ShellAsync(string script) => (await PryvdAsync(["exec", "shop/web", "sh", "-c", script])).Trim();

    private async Task<string> PryvdAsync(string[] arguments) =>
        (await PryvdProgram.RunAsync(["--socket", Nodes[0].Socket, .. arguments])).Ok().Out;

    private Task<string> RunAsync(string command)
    {
        var words = command.Split(' ');
        return PryvdAsync(words[0] == "compose" ? ["compose", "-f", $"{Folder}/compose.yaml", .. words[1..]] : words);
    }
}
