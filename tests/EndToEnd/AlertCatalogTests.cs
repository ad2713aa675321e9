using EndToEnd.Components;
using EndToEnd.Dashboard;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryv.V1;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>
/// V7: real faults raise alerts, which appear in the status and at a receiver, and end when the fault is fixed.
/// </summary>
[Trait("Length", "Long")]
public sealed class AlertCatalogTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    [LabFact("restic")]
    public async Task V7_alerts_about_components_are_sent_and_resolved()
    {
        var plugins = Directory.CreateDirectory(Nodes.Add().PathOf("tags.d"), OwnerOnly).FullName;
        await File.WriteAllTextAsync($"{plugins}/rack", "#!/bin/sh\nexit 1\n");
        File.SetUnixFileMode($"{plugins}/rack", OwnerOnly);
        await Nodes[0].StartAsync("--tag-plugins", plugins);
        await Nodes.InitAsync();
        await RunAsync(["var", "set", "mode=good", "title=a", "level=1", QuickAlerts, .. PatientSettings]);
        await RunAsync("backup", "setup", Nodes[0].PathOf("backups"), "--schedule", "0 3 1 1 *");
        await StartComponentsAsync(
            Component("down", $"command: [sh, -c, '{WaitForFault("down")}; exit 1']\nrestart: {{ last_delay: 2s }}"),
            Component(
                "leaky",
                $"command: [sh, -c, '{WaitForFault("leaky")}; sleep 3; exit 1']\nrestart: {{ last_delay: 500ms, loop_window: 5s }}"
            ),
            Component(
                "sick",
                $"{Idle}\nchecks: [{{ command: {FailsOn("sick")}, every: 2s, timeout: 30s }}]\nrestart: {{ unhealthy: false }}"
            ),
            Component("titled", $"{Idle}\nfiles: [{{ path: a.conf, template: '{{{{ var.title }}}}' }}]"),
            Component("leveled", $"{Idle}\nenvironment: {{ LEVEL: '${{var.level}}' }}"),
            Component(
                "web",
                $$$"""
                {{{Idle}}}
                files:
                  - path: web.conf
                    template: '{{ var.mode }}'
                    on_change: { command: [grep, -q, good, "${PRYVD_FILES}/web.conf"] }
                """
            ),
            Component("updated", Idle),
            Component("alone", Idle),
            $"component: nightly\ncommand: {FailsOn("nightly")}\nschedule: '0 3 1 1 *'",
            Component("saved", $"{Idle}\nhooks: {{ backup: {FailsOn("saved")} }}"),
            Component("accounts", $"{Idle}\nhooks: {{ users: {FailsOn("accounts")} }}")
        );

        await FollowAsync(
            Fault("instance_down", "instance", "down", fix: ["component", "restart", "down", "--yes", "--detach"]),
            Fault("instance_unhealthy", "instance", "sick"),
            Fault("user_task_failed", "instance", "accounts"),
            Fault("frequent_crashes", "instance", "leaky", fix: ["component", "restart", "leaky", "--yes", "--detach"]),
            Fault("run_failed", "run", "nightly", ["component", "trigger", "nightly"], ["component", "trigger", "nightly"]),
            Fault(
                "backup_failed",
                "backup",
                "saved",
                ["backup", "create", "saved/0", "--detach"],
                ["backup", "create", "saved/0", "--detach"]
            ),
            new("config_file_outdated", "instance", "instance/titled/0")
            {
                Cause = () => RunAsync("var", "delete", "title"),
                Fix = () => RunAsync("var", "set", "title=b"),
            },
            new("instance_cannot_restart", "instance", "instance/leveled/0")
            {
                Cause = () => RunAsync("var", "delete", "level"),
                Fix = () => RunAsync("var", "set", "level=1"),
            },
            new("reload_failed", "instance", "instance/web/0")
            {
                Cause = () => RunAsync("var", "set", "mode=bad"),
                Fix = () => RunAsync("var", "set", "mode=good"),
            },
            Edit("instance_unplaced", "instance", "component/big", $"{Idle}\nconstraints: [{{ tag: node, is: n9 }}]"),
            Edit("update_stopped", "update", "component/updated", "command: ['false']\nchecks: [{ command: ['false'] }]"),
            Edit("standby_missing", "standby", "instance/alone/0", $"{Idle}\nstandby: 1m"),
            new("tag_plugin_failed", "machine", "node/n1") { Fix = () => Task.Run(() => File.Delete($"{plugins}/rack")) },
            new("delivery_failed", "message", "receiver/broken")
            {
                Cause = () => RunAsync("var", "set", """pryvd.notify.broken={"command": ["/bin/false"]}"""),
                Fix = () => RunAsync("var", "set", """pryvd.notify.broken={"command": ["/bin/true"]}"""),
            }
        );
    }

    [LabFact(LabClock.Library, "mkfs.ext4")]
    public async Task V7_alerts_about_machines_are_sent_and_resolved()
    {
        var (clock, disk) = (Own(new LabClock()), Own(new LabDisk(1_024)));
        var (first, second) = (Nodes.Add(), Nodes.Add(habitat: clock.Habitat with { Disk = disk.Mount }));
        await Task.WhenAll(first.StartAsync(), second.StartAsync(DashboardSite.OperatorFlags(second, DashboardSite.FreePort())));
        var token = await Nodes.InitAsync();
        await RunAsync(["var", "set", QuickAlerts, .. PatientSettings]);
        (await second.JoinAsync(first, token)).Ok();
        await StartComponentsAsync(Component("db", $"{Idle}\nconstraints: [{{ tag: node, is: n1 }}]"));
        var roll = await first.CliJson("node", "roll", "--run", "true", "--approve", "--detach");
        var job = $"{roll.Ok().Json.GetProperty("job").GetInt64()}";

        await FollowAsync(
            new("clock_wrong", "machine", "node/n2")
            {
                Cause = () => Task.Run(() => clock.Set(TimeSpan.FromHours(1))),
                Fix = () => Task.Run(() => clock.Set(TimeSpan.Zero)),
            },
            new("disk_problem", "disk", "node/n2")
            {
                Cause = () => Task.Run(() => disk.LeaveMegabytes(80)),
                Fix = () => Task.Run(disk.FreeSpace),
            },
            new("job_waiting", "job", $"job/{job}") { Fix = () => RunAsync("job", "cancel", job) },
            new("no_second_copy", "standby", "component/db") { Fix = () => RunAsync("var", "set", "pryvd.standby=0s") },
            new("single_voter", "cluster", "cluster/voters")
            {
                Fix = async () => (await (await Nodes.StartAsync()).JoinAsync(first, await TestCluster.TokenAsync(first))).Ok(),
            },
            new("dashboard_certificate_expiring", "certificate", "node/n2")
            {
                Fix = async () =>
                {
                    // The restart would interrupt the other alerts of this node.
                    await Task.WhenAll(EndsAsync("clock_wrong"), EndsAsync("disk_problem"), EndsAsync("single_voter"));
                    await second.TerminateAsync();
                    await second.StartAsync(DashboardSite.OperatorFlags(second, DashboardSite.FreePort(), validDays: 90));
                },
            }
        );
    }

    [LabFact("restic")]
    public async Task V7_alerts_about_a_dead_node_are_sent_and_resolved()
    {
        await Nodes.FormThreeAsync();
        await RunAsync(["var", "set", QuickAlerts, .. PatientSettings]);
        await RunAsync("node", "tag", "n3", "duty.logs=yes");
        (await Nodes[2].Cli("backup", "setup", $"n3:{Nodes[2].PathOf("backups")}", "--schedule", "0 3 1 1 *")).Ok();
        await RunAsync("node", "cordon", "n1");
        await RunAsync("node", "cordon", "n2");
        await StartComponentsAsync(Component("waiting", Idle), Component("store", Idle), Component("db", Idle));
        await RunAsync("node", "restore", "n2");
        await StartComponentsAsync(
            Component("store", $"{Idle}\nreplicas: 2\nhooks: {{ follow: ['true'], promote: ['true'] }}"),
            Component("db", $"{Idle}\nhome: standby\nstandby: 10s\nstandby_after: 30s")
        );
        await AlertTests.HomeWithStandbyAsync(Nodes);
        await WaitAsync("store has a follower", async () =>
        {
            var store = (await Nodes[0].Components.GetComponentAsync(new GetComponentRequest { Name = "store" })).Component;
            return store.Instances.Any(instance => instance is { Role: "follower", State: "healthy" });
        });
        ExpectedAlert[] alerts =
        [
            new("node_dead_with_instances", "node", "node/n3"),
            new("no_spare_voter", "cluster", "cluster/voters"),
            new("backup_node_down", "backup", "cluster/repository"),
            new("log_collection_failed", "machine", "cluster/logs"),
            new("replica_promoted", "standby", "instance/store/0"),
            new("replica_missing", "standby", "instance/store/0"),
            new("writes_lost", "standby", "instance/db/0"),
        ];
        await AddReceiversAsync(alerts);

        NodeProcesses.KillAll(Nodes[2]);
        await Task.WhenAll(alerts.Select(SeeSentAsync));
        Output.WriteLine(await RunAsync("status"));
        await Nodes[2].StartAsync();
        await RunAsync("alert", "acknowledge", "replica_promoted", "writes_lost");
        await Task.WhenAll(alerts.Select(SeeResolvedAsync));
    }

    private string FaultFile(string component) => Nodes[0].PathOf($"fault-{component}");

    private string FailsOn(string component) => $"[test, '!', -e, {FaultFile(component)}]";

    private string WaitForFault(string component) => $"until test -e {FaultFile(component)}; do sleep 1; done";

    /// <summary>An alert that lasts while the component's fault file exists.</summary>
    /// <param name="cause">A command that runs into the fault, and may therefore fail.</param>
    /// <param name="fix">A command that runs after the file is deleted.</param>
    private ExpectedAlert Fault(string code, string kind, string component, string[]? cause = null, string[]? fix = null) =>
        new(code, kind, $"instance/{component}/0")
        {
            Cause = async () =>
            {
                await File.WriteAllTextAsync(FaultFile(component), "");
                await (cause is null ? Task.CompletedTask : Nodes[0].Cli(cause));
            },
            Fix = () =>
            {
                File.Delete(FaultFile(component));
                return fix is null ? Task.CompletedTask : RunAsync(fix);
            },
        };

    /// <summary>An alert that a component file causes, and that ends with a working file.</summary>
    private ExpectedAlert Edit(string code, string kind, string subject, string keys) =>
        new(code, kind, subject)
        {
            Cause = () => ApplyAsync(Component(subject.Split('/')[1], keys), "--detach"),
            Fix = () => ApplyAsync(Component(subject.Split('/')[1], "command: [sleep, '1000000']"), "--detach"),
        };
}
