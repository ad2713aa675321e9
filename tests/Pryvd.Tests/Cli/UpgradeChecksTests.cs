using Pryv.V1;
using Pryvd.Cli.Setup;

namespace Pryvd.Tests.Cli;

public sealed class UpgradeChecksTests
{
    private const string Good = """
        architecture=x86_64
        free_kib=9000000
        program=apt-get
        program=pryvd
        package_version=0.9.0~git20260101.bbb-1
        program_version=0.9.0-git20260101.bbb
        status={"cluster_id":"ours","version":"0.9.0"}
        """;

    private static readonly PackageFile[] Packages = [new("pryvd_0.10.0-1_amd64.deb")];

    [Theory]
    [InlineData("status=", "none=", "no daemon answers")]
    [InlineData("ours", "theirs", "not a node of this cluster")]
    [InlineData("package_version=", "none=", "not installed from a package")]
    [InlineData("x86_64", "aarch64", "no deb package")]
    [InlineData("9000000", "9000", "MiB free")]
    [InlineData("status=", "in_image=shop\nstatus=", "'pryvd restart shop' moves it")]
    public void Each_obstacle_is_reported(string fact, string changed, string expected)
    {
        var problems = UpgradeChecks.Problems(Survey(Good.Replace(fact, changed, StringComparison.Ordinal)), "ours", Packages);

        Assert.Contains(expected, Assert.Single(problems), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0.8.7-1", true)]
    [InlineData("0.9.0~git20260101.aaa-1", false)]
    [InlineData("0.10.0-1", false)]
    public void Only_an_earlier_release_is_a_downgrade(string version, bool expected) =>
        Assert.Equal(expected, UpgradeChecks.IsDowngrade(Survey(Good), version));

    [Theory]
    [InlineData("0.5.0", true)]
    [InlineData("0.6.0", false)]
    [InlineData("0.7.0", false)]
    [InlineData("0.0.9", false)]
    public void An_upgrade_cannot_skip_a_release(string running, bool skips) =>
        Assert.Equal(skips, UpgradeChecks.SkipsRelease(new Node { Version = running }, "0.7.0~git20260101.bbb-1"));

    [Theory]
    [InlineData("", true)]
    [InlineData("package=incomplete", false)]
    [InlineData("program_version=0.9.1", false)]
    [InlineData("package_version=0.8.0-1", false)]
    public void A_node_is_up_to_date_only_when_its_daemon_runs_the_complete_package(string fact, bool expected) =>
        Assert.Equal(expected, UpgradeChecks.IsUpToDate(Survey($"{fact}\n{Good}"), "0.9.0~git20260101.bbb-1"));

    [Fact]
    public void Silent_nodes_and_unhealthy_components_block_unless_the_component_is_ignored()
    {
        var status = new StatusReply
        {
            Members =
            {
                new Member { Name = "n3", Problem = "connection refused" },
            },
        };
        Node[] nodes =
        [
            new() { Name = "n1", State = "ready" },
            new() { Name = "n2", State = "dead" },
            new() { Name = "n3", State = "maintenance" },
        ];
        Component[] components = [ComponentOf("db", ""), ComponentOf("web", "is failed"), ComponentOf("test", "is failed")];

        var blockers = UpgradeChecks.Blockers(status, nodes, components, ["test"]);

        Assert.Equal(["n2", "n3", "web/0"], blockers.Select(text => text.Split(' ')[0]));
    }

    [Theory]
    [InlineData("n1", true)]
    [InlineData("n3", false)]
    public void A_voter_is_not_restarted_while_another_may_be_switched_off(string node, bool isRefused)
    {
        var status = new StatusReply();
        status.Members.AddRange(
            Enumerable
                .Range(1, 3)
                .Select(number => new Member
                {
                    Name = $"n{number}",
                    Member_ = $"{number}",
                    Role = "voter",
                    State = number == 3 ? "maintenance" : "ready",
                })
        );

        Assert.Equal(isRefused, UpgradeChecks.QuorumOf(status, node).Outcome == Pryvd.Health.QuorumOutcome.Needed);
    }

    [Fact]
    public void Only_mirrored_components_on_upgraded_nodes_need_a_restart()
    {
        Component[] components = [Create("shop", "n1", true), Create("wiki", "n1", false), Create("blog", "n2", true)];

        var note = Assert.Single(UpgradeChecks.OutdatedMirrors(components, upgraded: ["n1"]));

        Assert.Contains("'pryvd restart shop'", note, StringComparison.Ordinal);

        static Component Create(string name, string node, bool isMirrored)
        {
            var component = ComponentOf(name, missing: "");
            (component.Instances[0].Node, component.Instances[0].Standby) = (node, new Standby { Mirrored = isMirrored });
            return component;
        }
    }

    private static Component ComponentOf(string name, string missing) =>
        new()
        {
            Name = name,
            Instances =
            {
                new Instance { Id = $"{name}/0", Missing = missing },
            },
        };

    private static MachineSurvey Survey(string output) => new(output, DateTimeOffset.UnixEpoch);

    [Theory]
    [InlineData("0.9.0", "0.10.0-1", "guard mirror")]
    [InlineData("0.10.0", "0.10.0-1", "")]
    [InlineData("0.9.0", "0.9.1-1", "")]
    public void Outdated_processes_are_named_before_the_first_node_gets_the_next_release(
        string second,
        string package,
        string named
    )
    {
        var status = new StatusReply
        {
            Needs =
            {
                new Need { Code = "guard_outdated", Text = "guard" },
                new Need { Code = "reboot_required", Text = "reboot" },
                new Need { Code = "mirror_outdated", Text = "mirror" },
            },
        };
        Node[] nodes = [new() { Version = "0.9.0" }, new() { Version = second }];

        Assert.Equal(named, string.Join(' ', UpgradeChecks.OutdatedProcesses(status, nodes, package)));
    }

    [Fact]
    public void Versions_are_compared_by_their_numbers()
    {
        Assert.False(UpgradeChecks.SkipsRelease(new Node { Version = "0.9.0" }, "0.10.0-1"));
        Assert.True(UpgradeChecks.SkipsRelease(new Node { Version = "0.8.0" }, "0.10.0-1"));
        Assert.True(MachineChecks.VersionOf("0.9.0-1") < MachineChecks.VersionOf("0.10.0~git20270101.abc-1"));
    }
}
