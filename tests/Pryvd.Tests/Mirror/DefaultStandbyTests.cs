using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Mirror;

public sealed class DefaultStandbyTests
{
    private const string File = "component: shop\nhome: move\nparts:\n  web: { image: web, data: { uploads: /uploads } MORE }\n";

    private static readonly ClusterView NothingReported = ClusterView.Create(TimeSpan.Zero);

    private readonly ShopCluster _cluster = new() { ViewForDefaults = NothingReported };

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

        Assert.Equal(obstacle, Gates.FindObstacle(spec));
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
    public void A_cluster_that_cannot_fail_over_or_mirror_gives_none()
    {
        var report = new Pryv.Internal.V1.AgentReport { NodeId = "id2", LacksFuse = true };
        _cluster.ViewForDefaults = NothingReported.Observe(Pryvd.Leader.ReportReader.Read(report), TimeSpan.Zero);

        Assert.Null(_cluster.Read(With("")).StandbyMs);
        Assert.Null(
            new ShopCluster(nodes: 2) { ViewForDefaults = NothingReported }
                .Read(With(""))
                .StandbyMs
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_deployed_project_keeps_its_setting_until_its_file_or_its_client_names_one(bool isMirrored)
    {
        _cluster.Deploy(With("") + (isMirrored ? "" : "standby: none"));

        Assert.Equal(isMirrored, Standbys.IsContinuous(_cluster.Read(With(""))));
        Assert.Equal(isMirrored, Standbys.IsContinuous(_cluster.Read(With("container: { privileged: true }"))));
        Assert.Equal(0, _cluster.Read(With("") + "standby: none").StandbyMs);
        Assert.Equal(!isMirrored, Standbys.IsContinuous(_cluster.Read(With(""), defaultStandby: !isMirrored)));
    }

    private static string With(string settings) =>
        File.Replace(" MORE", settings.Length > 0 ? $", {settings}" : "", StringComparison.Ordinal);
}
