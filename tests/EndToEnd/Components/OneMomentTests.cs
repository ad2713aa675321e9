using System.Diagnostics;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Pryvd.Tests.Backup;
using Pryvd.Tests.House;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// S5: programs that know nothing of pryvd are backed up while they write, and the restored copies open. Each program records its
/// acknowledged writes in a file next to its data, so a point-in-time copy must contain every write that this file lists.
/// </summary>
public sealed class OneMomentTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Python = "/usr/bin/python3";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);
    private static readonly string Script = Path.Combine(Repository.Root, "tests/EndToEnd/Components/writing_programs.py");

    [ResticFact]
    [Trait("requirement", "S5")]
    public Task S5_a_database_without_hooks_is_backed_up_consistently_while_it_writes() => BackUpDuringWritesAsync("sqlite-wal");

    /// <summary>All programs write as fast as the disk allows, which takes up most of the machine.</summary>
    [ResticFact(files: ["/usr/bin/git", "/usr/sbin/mariadbd", "/usr/lib/python3/dist-packages/lmdb"])]
    [Trait("Length", "Long")]
    [Trait("requirement", "S5")]
    public Task S5_other_kinds_of_databases_are_backed_up_consistently_while_they_write() =>
        BackUpDuringWritesAsync("git", "mariadb", "lmdb");

    [ContainerFact]
    [Trait("Length", "Long")]
    [Trait("requirement", "S5")]
    public async Task S5_databases_in_containers_are_backed_up_consistently_while_they_write()
    {
        var containers = Own(ContainerEngine.New(disk: 512));
        ProgramImage.Build(containers, "localhost/programs:1");
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = containers.Socket } }
        );
        const string loop = "n=0; while :; do n=$((n+1))";
        await ApplyAsync(
            $$"""
            component: redis
            image: localhost/programs:1
            command: [sh, -c, 'cd /data; busybox mkdir -p server; redis-server --port 0 --unixsocket /tmp/s --dir server --appendonly yes >/dev/null & {{loop}}; until [ "$(redis-cli -s /tmp/s set $n 1234567890)" = OK ]; do sleep 0.1; done; echo $n >>acked; done']
            stop: { grace: 100ms }
            """
        );
        await ApplyAsync(
            $$"""
            component: postgres
            image: localhost/programs:1
            user: core
            command: [sh, -c, 'cd /data; initdb -A trust -U a -D server >/dev/null; postgres -D server -c listen_addresses= -c unix_socket_directories=/tmp -c max_wal_size=32MB & until psql -h /tmp -U a -c "create table numbers (n integer primary key, filling text)" postgres; do sleep 0.2; done; {{loop}}; psql -h /tmp -U a -qc "insert into numbers select m, repeat(m::text, 400) from generate_series($n * 10 - 9, $n * 10) m" postgres && echo $n >>acked; done']
            stop: { grace: 100ms }
            """
        );
        await BackUpAndVerifyAsync([("redis", "redis"), ("postgres", "postgres")], "/data");
    }

    private async Task BackUpDuringWritesAsync(params string[] kinds)
    {
        await Nodes.FormAsync(new Habitat());

        // A busy machine needs more than the default pause to copy the last changes.
        (await Nodes[0].Cli("var", "set", "pryvd.hold_ms=10000")).Ok();
        foreach (var kind in kinds)
        {
            await ApplyAsync($"component: {kind}\ncommand: [{Python}, {Script}, write, {kind}, .]\nstop: {{ grace: 100ms }}\n");
        }

        await BackUpAndVerifyAsync([.. kinds.Select(kind => (kind, kind))], "");
    }

    private async Task ApplyAsync(string file)
    {
        var path = Nodes[0].PathOf("component.yaml");
        await File.WriteAllTextAsync(path, file);
        (await Nodes[0].Cli("component", "apply", path, "--yes", "--timeout", "60s")).Ok();
    }

    /// <param name="components">Each component, with the kind of program that checks its restored copy.</param>
    /// <param name="dataPath">The path of the data within the home.</param>
    private async Task BackUpAndVerifyAsync(IReadOnlyList<(string Component, string Kind)> components, string dataPath)
    {
        foreach (var (component, _) in components)
        {
            var acked = $"{Nodes[0].DataDir}/homes/{component}/0{dataPath}/acked";
            await Until.Holds(
                $"{component} writes",
                () => Task.FromResult(File.Exists(acked) && new FileInfo(acked).Length > 50),
                Timeout
            );
        }

        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"))).Ok();
        foreach (var (component, _) in components)
        {
            Output.WriteLine((await Nodes[0].Cli("backup", "create", $"{component}/0")).Ok().Out);
        }

        Assert.All((await Nodes[0].CliJson("backup", "list")).Ok().Json.GetProperty("backups").EnumerateArray(), copy =>
            Assert.True(copy.GetProperty("one_moment").GetBoolean(), $"{copy}")
        );
        foreach (var (component, kind) in components)
        {
            var copy = Nodes[0].PathOf($"back-{component}");
            (await Nodes[0].Cli("backup", "restore", $"{component}/0", "--to", copy, "--yes")).Ok();
            using var check = Process.Start(
                new ProcessStartInfo(Python, [Script, "check", kind, copy + dataPath]) { RedirectStandardOutput = true }
            )!;
            var output = await check.StandardOutput.ReadToEndAsync();
            await check.WaitForExitAsync();
            Output.WriteLine($"{component}: {output}");
            Assert.True(check.ExitCode == 0, $"{component}: {output}");
        }
    }
}
