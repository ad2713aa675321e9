using System.Text.RegularExpressions;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Snapshots;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>A user damages SQLite and its files with deploys, and follows the commands that pryvd prints.</summary>
public sealed class UndoDeployTests(ITestOutputHelper output) : StandbyDatabaseTest(output)
{
    private const string Notes = """
        import glob, os, sqlite3, sys
        os.chdir(os.environ['PRYVD_DATA'])
        db = sqlite3.connect('notes.db', isolation_level=None)
        db.executescript('pragma journal_mode=wal; create table if not exists notes (name)')
        if sys.argv[1] == 'add':
            open(sys.argv[2] + '.txt', 'w').close()
            db.execute('insert into notes values (?)', sys.argv[2:])
        if sys.argv[1] == 'damage':
            db.execute("update notes set name = 'damaged'")
            for name in glob.glob('*.txt'):
                os.remove(name)
            sys.exit(int(sys.argv[2]))
        print(*[name for name, in db.execute('select name from notes')], *sorted(glob.glob('*.txt')))
        """;

    private string Script => Nodes[0].PathOf("notes.py");

    [LabFact("mkfs.btrfs")]
    public async Task A_damaging_deploy_is_undone_with_every_earlier_record()
    {
        await Nodes.FormAsync(OnExt4(), OnExt4(), OnExt4());
        (await RunAsync(["var", "set", .. AlertClusterTest.PatientSettings])).Ok();
        await File.WriteAllTextAsync(Script, Notes);
        (await DeployAsync("list")).Ok();
        await RequireNewerAsync(await PairAsync("notes"), Now);
        await NotesAsync("notes", "add", "a");
        await NotesAsync("notes", "add", "b");

        var failure = (await DeployAsync("damage, '1'")).Exits(1).Error;
        Assert.Contains("was started on the data of notes", failure, StringComparison.Ordinal);
        Assert.Equal("damaged damaged", await NotesAsync("notes", "list"));
        Assert.Contains("version 3 repeats version 1", (await RunAsync("status")).Out, StringComparison.Ordinal);
        var undo = Regex.Match(failure, "'pryvd ([^']* --data)'").Groups[1].Value.Split(' ');
        Assert.Contains("undoes all writes since", (await RunAsync(undo)).Exits(2).Error, StringComparison.Ordinal);
        var undone = (await RunAsync([.. undo, "--yes"])).Ok();
        Assert.Equal("a b a.txt b.txt", await NotesAsync("notes", "list"));
        var status = (await RunAsync("status")).Out;
        Assert.Contains("\nPROJECT", status, StringComparison.Ordinal);
        Assert.DoesNotContain("is rolled back", status, StringComparison.Ordinal);

        var replaced = Regex.Match(undone.Out, @"restore --from (\w+)").Groups[1].Value;
        (await RunAsync("component", "clone", "notes", "old", "--from", replaced, "--yes")).Ok();
        Assert.Equal("damaged damaged", await NotesAsync("old", "list"));

        // This version looks healthy, so the code must return too.
        await NotesAsync("notes", "add", "c");
        (await DeployAsync("damage, '0'")).Ok();
        Assert.Equal("damaged damaged damaged", await NotesAsync("notes", "list"));
        (await RunAsync([.. undo, "--yes"])).Ok();
        Assert.Equal("a b c a.txt b.txt c.txt", await NotesAsync("notes", "list"));
        Assert.DoesNotContain("damage", (await RunAsync("component", "export", "notes")).Ok().Out, StringComparison.Ordinal);
    }

    [LabFact("restic")]
    public async Task A_halted_update_offers_the_last_backup()
    {
        await Nodes.FormOneAsync();
        await File.WriteAllTextAsync(Script, Notes);
        const string Keys = "update: { healthy_for: 0s, rollback: false }";
        (await DeployAsync("list", Keys)).Ok();
        await NotesAsync("notes", "add", "a");
        (await RunAsync("backup", "setup", Nodes[0].PathOf("backups"))).Ok();
        (await RunAsync("backup", "create", "notes")).Ok();
        var backup = (await Nodes[0].CliJson("backup", "list", "notes/0")).Ok().Json.GetProperty("backups")[0];

        var failure = (await DeployAsync("damage, '1'", Keys)).Exits(1).Error;
        Assert.Contains("was started on the data of notes", failure, StringComparison.Ordinal);
        Assert.Equal("damaged", await NotesAsync("notes", "list"));
        (await RunAsync([.. Regex.Match(failure, "'pryvd ([^']* --data)'").Groups[1].Value.Split(' '), "--yes"])).Ok();
        Assert.Equal("a b a.txt b.txt", await NotesAsync("notes", "add", "b"));

        (await RunAsync("component", "clone", "notes", "old", "--from", backup.GetProperty("id").GetString()!, "--yes")).Ok();
        Assert.Equal("a a.txt", await NotesAsync("old", "list"));
    }

    [LabFact]
    public async Task The_rows_that_a_failover_left_behind_can_be_read_in_a_clone()
    {
        await Nodes.FormThreeAsync();
        (await RunAsync(["var", "set", .. AlertClusterTest.PatientSettings])).Ok();
        await File.WriteAllTextAsync(Script, Notes);
        (await DeployAsync("list", "standby: 1h\nconstraints: [{ tag: node, not: n1 }]\nupdate: { healthy_for: 0s }")).Ok();
        var pair = await PairAsync("notes");
        await RequireNewerAsync(pair, 1);
        await NotesAsync("notes", "add", "lost");
        NodeProcesses.KillAll(pair.Home);
        await SucceedAsync("component", "failover", "notes/0", "--machine-off", "--yes");
        await NotesAsync("notes", "add", "new");
        await pair.Home.StartAsync();

        var advice = (await SucceedAsync("data", "lost", "notes/0")).Error;
        var clone = Regex.Match(advice, "'pryvd (clone [^']*)'").Groups[1].Value;
        (await RunAsync([.. clone.Replace("NAME", "old", StringComparison.Ordinal).Split(' '), "--yes"])).Ok();

        Assert.Equal("lost lost.txt", await NotesAsync("old", "list"));
        Assert.Equal("new new.txt", await NotesAsync("notes", "list"));
    }

    [Fact]
    public async Task Logs_include_the_earlier_node_or_say_what_is_missing()
    {
        await Nodes.FormThreeAsync();
        (await RunAsync(["var", "set", .. AlertClusterTest.PatientSettings])).Ok();
        const string Counter = "component: count\ncommand: [sh, -c, 'seq 70; exec sleep infinity']\nstandby: 1m\n";
        (await Nodes[0].CliWithInput(Counter, "component", "apply", "-", "--yes")).Ok();
        var pair = await PairAsync("count");
        (await RunAsync("component", "move", "count/0", "--to", pair.Standby.Name)).Ok();
        var once = string.Concat(Enumerable.Range(1, 70).Select(number => $"{number}\n"));
        await Until.Holds(
            "both nodes have their lines",
            async () => (await RunAsync("logs", "count/0", "--since", "1h")).Out == once + once,
            Timeout
        );
        Assert.Equal(once + once, (await pair.Standby.Cli("logs", "count/0", "-f", "-n", "0", "--timeout", "10s")).Out);

        var last = (await RunAsync("logs", "count/0")).Ok();
        Assert.StartsWith("41\n", last.Out, StringComparison.Ordinal);
        Assert.Contains("--tail 0", last.Error, StringComparison.Ordinal);

        pair.Home.Kill();
        var partial = (await pair.Standby.Cli("logs", "count/0", "--since", "1h", "--timeout", "60s")).Ok();
        Assert.Equal(once, partial.Out);
        Assert.Contains($"on {pair.Home.Name}, where it ran until", partial.Error, StringComparison.Ordinal);
    }

    private Habitat OnExt4()
    {
        var disk = Own(new PrivateDisk("ext4", 8_000));
        return new Habitat { Disk = disk.Shared, CommandPrefix = disk.Enter };
    }

    private async Task<CommandResult> SucceedAsync(params string[] arguments)
    {
        CommandResult? result = null;
        await Until.Holds(
            $"'{string.Join(' ', arguments)}' succeeds",
            async () => (result = await RunAsync(arguments)).ExitCode == 0,
            Timeout,
            TimeSpan.FromSeconds(3)
        );
        return result!;
    }

    private async Task<CommandResult> DeployAsync(
        string migration,
        string keys = "standby: continuous\nupdate: { healthy_for: 0s }"
    )
    {
        var file = Nodes[0].PathOf("notes.yaml");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: notes
            command: [sleep, infinity]
            environment: { RELEASE: "{{migration}}" }
            {{keys}}
            hooks: { release: [/usr/bin/python3, {{Script}}, {{migration}}] }
            """
        );
        return await RunAsync("component", "apply", file, "--yes");
    }

    private async Task<string> NotesAsync(string project, params string[] arguments) =>
        (
            await PryvdProgram.RunAsync([
                "exec",
                "--socket",
                Nodes[0].Socket,
                "-T",
                project,
                "/usr/bin/python3",
                "-c",
                Notes,
                .. arguments,
            ])
        )
            .Ok()
            .Out.Trim();

    private async Task<CommandResult> RunAsync(params string[] arguments)
    {
        var result = await Nodes[0].Cli([.. arguments, "--timeout", "2m"]);
        Output.WriteLine($"{result}");
        return result;
    }
}
