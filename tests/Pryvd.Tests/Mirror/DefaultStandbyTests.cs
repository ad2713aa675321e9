using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Mirror;

public sealed class DefaultStandbyTests
{
    private const string File = "component: shop\nhome: move\nparts:\n  web: { image: web, data: { uploads: /uploads } MORE }\n";

    private static readonly ClusterView NothingReported = ClusterView.Create(TimeSpan.Zero);

    private readonly ShopCluster _cluster = new() { ViewForDefaults = NothingReported, Image = new() };

    [Theory]
    [InlineData("", null)]
    [InlineData("container: { machine: ['/etc/localtime:/etc/localtime'], cap_add: [NET_RAW] }", null)]
    [InlineData("container: { machine: ['/var/spool/relay:/relay:ro'] }", "web mounts /var/spool/relay of the node")]
    [InlineData("container: { shares: ['/var/spool/relay /relay none bind,ro'] }", "web mounts a volume of the node")]
    [InlineData("container: { shares: [':/films /films nfs addr=10.0.0.9,ro'] }", null)]
    [InlineData("container: { shares: [':/films /films nfs addr=10.0.0.9'] }", "web can write to a share")]
    [InlineData("container: { machine: ['/srv/films:/films'] }", "web mounts /srv/films of the node")]
    [InlineData(
        "container: { machine: ['/var/run/docker.sock:/docker.sock:ro'] }",
        "web mounts /var/run/docker.sock of the node"
    )]
    [InlineData("container: { machine: ['/:/host:ro'] }", "web mounts / of the node")]
    [InlineData("container: { cap_add: [cap_net_admin] }", "web has the capability cap_net_admin")]
    [InlineData("container: { privileged: true }", "web sets 'privileged'")]
    [InlineData("container: { ipc: host }", "web sets 'ipc'")]
    [InlineData("container: { pid: host }", "web sets 'pid'")]
    [InlineData("container: { runtime: runsc }", "web sets 'runtime'")]
    [InlineData("container: { devices: [/dev/ttyUSB0] }", "web sets 'devices'")]
    [InlineData("network: node", "web uses the node's network")]
    public void A_new_project_gets_a_standby_whether_or_not_the_gate_covers_it(string settings, string? obstacle)
    {
        var spec = _cluster.Read(With(settings));

        Assert.Equal(obstacle, Gates.FindObstacle(spec with { Home = HomePolicy.Standby }));
        Assert.True(Standbys.IsContinuous(spec));
    }

    [Theory]
    [InlineData("home: move", "home: wait")]
    [InlineData("home: move", "home: move\nstandby: none")]
    [InlineData("home: move", "home: move\nstandby: 1m")]
    [InlineData(", data: { uploads: /uploads }", "")]
    public void A_project_that_has_chosen_or_has_no_data_gets_none(string text, string replacement) =>
        Assert.False(Standbys.IsContinuous(_cluster.Read(With("").Replace(text, replacement, StringComparison.Ordinal))));

    [Fact]
    public void A_cluster_that_cannot_mirror_gives_none()
    {
        var report = new Pryv.Internal.V1.AgentReport { NodeId = "id2", LacksFuse = true };
        _cluster.ViewForDefaults = NothingReported.Observe(Pryvd.Leader.ReportReader.Read(report), TimeSpan.Zero);

        Assert.Null(_cluster.Read(With("")).StandbyMs);
    }

    [Theory]
    [InlineData(1, "", 0, "None")]
    [InlineData(2, "", 0, "Failover")]
    [InlineData(2, "container: { gpus: all }", 0, "Copy")]
    [InlineData(3, "", 20, "Failover")]
    [InlineData(3, "container: { cap_add: [NET_ADMIN] }", 1, "Failover")]
    [InlineData(3, "container: { cap_add: [NET_ADMIN] }", 20, "Copy")]
    [InlineData(3, "container: { machine: ['/mnt/media:/media:ro'] }", 0, "Copy")]
    public void A_project_that_cannot_fail_over_or_would_be_slow_gets_a_copy(int nodes, string settings, int ms, string kind)
    {
        var cluster = new ShopCluster(nodes) { ViewForDefaults = NothingReported, RoundTrip = TimeSpan.FromMilliseconds(ms) };
        cluster.Deploy(With(settings));

        var shop = cluster.State.Running.Assignments.All.Single();
        Assert.Equal((kind, kind == "Failover"), ($"{Standbys.KindOf(shop.Spec)}", shop.IsLeased));
        Assert.Equal(kind != "None", shop.Standby is not null);
        Assert.Equal(kind != "Copy", SpecJson.IsReleased(SpecJson.Write(shop.Spec)));
    }

    [Fact]
    public void On_two_machines_a_project_that_does_not_run_on_the_voter_gets_a_copy()
    {
        var cluster = new ShopCluster(nodes: 2) { ViewForDefaults = NothingReported };

        var spec = cluster.Read(With("") + "constraints: [{ tag: node, is: [n1, n2] }]");
        cluster.Apply(ComponentCommandBuilder.Put(spec with { StandbyMs = null, Home = HomePolicy.Move, PreferredNode = "n2" }));
        cluster.Settle();

        Assert.Equal((StandbyKind.Failover, StandbyKind.Copy), (Standbys.KindOf(spec), Standbys.KindOf(cluster.Read(With("")))));
    }

    [Fact]
    public void A_volume_of_the_image_is_data_and_a_project_without_any_starts_anywhere()
    {
        const string file = "component: shop\nhome: move\nparts: { web: { image: web } }";
        _cluster.Deploy(file);
        Assert.Equal(HomePolicy.Anywhere, _cluster.Read(file).Home);
        Assert.Equal(
            HomePolicy.Move,
            _cluster.Read(file.Replace("web }", "web, network: node }", StringComparison.Ordinal)).Home
        );

        _cluster.Image = new() { Volumes = { "/var/lib/mysql" } };
        Assert.Equal(StandbyKind.Failover, Standbys.KindOf(_cluster.Read(file)));
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(null, false)]
    public void A_later_deploy_adds_the_standby_unless_the_file_has_chosen_or_may_have(bool? namesHome, bool isAdded)
    {
        _cluster.ViewForDefaults = null;
        _cluster.Deploy(With(""));

        (_cluster.ViewForDefaults, _cluster.NamesHome) = (NothingReported, namesHome);

        Assert.Equal(isAdded, Standbys.IsContinuous(_cluster.Read(With(""))));
    }

    [Fact]
    public void Only_the_file_takes_a_standby_away()
    {
        _cluster.Deploy(With(""));
        _cluster.ViewForDefaults = null;
        Assert.Equal(StandbyKind.Failover, Standbys.KindOf(_cluster.Read(With(""))));
        Assert.Equal(0, _cluster.Read(With("") + "standby: none").StandbyMs);

        _cluster.NamesHome = true;
        Assert.Equal(StandbyKind.Copy, Standbys.KindOf(_cluster.Read(With(""))));
    }

    [Theory]
    [InlineData("environment: { VERSION: '2' }", true)]
    [InlineData("", false)]
    public void A_rollback_keeps_the_standby_unless_that_was_the_only_change(string change, bool isKept)
    {
        _cluster.Deploy(With("") + "standby: none");
        _cluster.Deploy(With(change));

        var spec = SpecCompiler.Compile(_cluster.State, [], new() { Component = "shop", Version = 1 })[0];

        Assert.Equal((isKept, 0), (Standbys.IsContinuous(spec), spec.Parts[0].Environment.Count));
    }

    [Theory]
    [InlineData("", "n3")]
    [InlineData("constraints: [{ tag: node, is: [n1, n2] }]", "n2")]
    public void The_standby_of_an_encrypted_disk_goes_to_a_plain_one_only_if_the_file_names_it(string keys, string expected)
    {
        foreach (var name in (string[])["n1", "n3"])
        {
            var tags = new Pryv.Internal.V1.ChangeNodeTags { Node = name, Set = { ["disk.encrypted"] = "yes" } };
            Assert.Equal("ok", _cluster.Apply(Make.Envelope(envelope => envelope.ChangeNodeTags = tags)).Code);
        }

        _cluster.Deploy(With("") + keys);

        Assert.Equal(expected, _cluster.State.Nodes.Find(_cluster.State.Running.Assignments.All.Single().Standby!.Value)!.Name);
    }

    private static string With(string settings) =>
        File.Replace(" MORE", settings.Length > 0 ? $", {settings}" : "", StringComparison.Ordinal);
}
