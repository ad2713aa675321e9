using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Mirror;

public sealed class MachineNeedsTests
{
    private const string Media = "container: { machine: ['/mnt/media:/media:ro'] }";

    private readonly ShopCluster _cluster = new();

    private Assignment Shop => _cluster.State.Running.Assignments.ForComponent("shop").Single();

    [Theory]
    [InlineData(Media, "", "/mnt/media")]
    [InlineData(Media, "constraints: [{ tag: datacenter, is: eu }]", "/mnt/media")]
    [InlineData(Media, "constraints: [{ tag: node, is: [n1, n2] }]", null)]
    [InlineData("container: { machine: ['/run/docker.sock:/run/docker.sock'] }", "", "/run/docker.sock")]
    [InlineData("container: { machine: ['/etc/localtime:/etc/localtime', '/usr/share/zoneinfo/UTC:/zone:ro'] }", "", null)]
    [InlineData("container: { machine: ['/etc/ssl/certs/:/certs:ro', '/lib/modules:/lib/modules'] }", "", null)]
    [InlineData("container: { machine: ['/etc/ssl/certs:/certs'] }", "", "/etc/ssl/certs")]
    [InlineData("container: { machine: ['/etc/ssl/certs/shop.pem:/shop.pem:ro'] }", "", "/etc/ssl/certs/shop.pem")]
    [InlineData("container: { devices: [/dev/net/tun, /dev/dri], cap_add: [NET_ADMIN], gpus: 'device=0,1' }", "", null)]
    [InlineData("container: { devices: [/dev/dri, '/dev/ttyUSB0:/dev/ttyACM0'] }", "", "/dev/ttyUSB0")]
    [InlineData("container: { gpus: device=GPU-3a23 }", "", "the GPU GPU-3a23")]
    [InlineData("container: { shares: [':/films /films nfs addr=10.0.0.9'] }", "", null)]
    [InlineData("container: { shares: ['/dev/sdb1 /films ext4'] }", "", "the volume at /films")]
    [InlineData("container: { pid: host }", "", "the processes")]
    [InlineData("network: node", "", "the network")]
    [InlineData("names: [www]", "ports: { p: { part: web, port: 80, node: 80, address: 192.0.2.1 } }", "the address 192.0.2.1")]
    [InlineData("names: [www]", "ports: { p: { part: web, port: 80, node: 80, address: 0.0.0.0 } }", null)]
    [InlineData("names: [www]", "ports: { p: { part: web, port: 80, node: 81, local: true } }", "the loopback port 81")]
    [InlineData("names: [www]", "ports: { p: { part: web, port: 80, node: 81, local: true } }\nroutes: { a.example: p }", null)]
    public void A_project_is_tied_to_what_only_its_machine_has(string service, string keys, string? need) =>
        Assert.Equal(need, MachineNeeds.FindTie(_cluster.Read(File(service, keys)))?.Text);

    [Fact]
    public void A_tied_project_starts_where_it_was_deployed_and_says_that_it_waits()
    {
        var put = ComponentCommandBuilder.Put(_cluster.Read(File(Media, "")));
        put.Actor.Node = "n3";
        _cluster.Apply(put);
        _cluster.Settle();

        Assert.Equal("n3", _cluster.State.Nodes.Find(Shop.Node)!.Name);
        Assert.NotNull(Shop.Standby);
        Assert.False(Standbys.TakesOver(_cluster.State, Shop));
        Assert.Contains("waits for that machine", _cluster.DescribeLoss(Shop.Spec)[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("n3", false)]
    [InlineData("n2 n3", true)]
    public void A_project_with_a_gpu_runs_and_fails_over_only_where_there_is_one(string equipped, bool failsOver)
    {
        foreach (var name in equipped.Split(' '))
        {
            var tag = new Pryv.Internal.V1.ChangeNodeTags { Node = name, Set = { [NodeHardware.Tag] = "kvm,nvidia" } };
            Assert.Equal("ok", _cluster.Apply(Make.Envelope(envelope => envelope.ChangeNodeTags = tag)).Code);
        }

        _cluster.Deploy(File("container: { gpus: all }", ""));

        Assert.Contains(_cluster.State.Nodes.Find(Shop.Node)!.Name, equipped.Split(' '));
        Assert.NotNull(Shop.Standby);
        Assert.Equal(failsOver, Standbys.TakesOver(_cluster.State, Shop));
        Assert.Equal(!failsOver, _cluster.DescribeLoss(Shop.Spec)[0].Contains("waits for", StringComparison.Ordinal));
    }

    [Fact]
    public void A_project_whose_only_volume_is_replicated_also_stays_with_its_folder()
    {
        var spec = _cluster.Read(
            ShopCluster.File.Replace("data: { uploads: /uploads }", $"cache: true, {Media}", StringComparison.Ordinal)
        );

        Assert.Equal((HomePolicy.Anywhere, false), (spec.Home, spec.MayRunElsewhere));
    }

    private static string File(string service, string keys) =>
        $"component: shop\nstandby: continuous\nparts: {{ web: {{ image: web, data: {{ config: /config }}, {service} }} }}\n{keys}";
}
