using Grpc.Core;
using Pryvd.Cli.Verbs;
using Pryvd.Model;
using Pryvd.Tests.Commands;
using Wire = Pryv.Internal.V1;

namespace Pryvd.Tests.Postgres;

public sealed class ImageRuleTests
{
    private readonly ShopCluster _cluster = new();

    [Theory]
    [InlineData("/uploads", "", true)]
    [InlineData("/uploads", ", disposable_volumes: true", false)]
    [InlineData("/uploads", ", container: { shares: [':/files /uploads nfs addr=10.0.0.9'] }", false)]
    [InlineData("/var/log/app", "", false)]
    public void Nodes_is_refused_for_an_image_whose_volume_would_differ_between_them(string volume, string keys, bool isRefused)
    {
        _cluster.Image = new() { Volumes = { volume } };
        var failure = Record.Exception(() => _cluster.Read(Web($"nodes: 2{keys}")));
        Assert.Equal(isRefused, failure is not null);
        Assert.True(failure is null || ((RpcException)failure).Status.Detail.Contains(volume, StringComparison.Ordinal));
    }

    [Fact]
    public void A_service_that_already_runs_on_several_nodes_can_be_deployed_again()
    {
        _cluster.Deploy(Web("nodes: 2"));
        _cluster.Image = new() { Volumes = { "/uploads" } };
        Assert.Equal(3, _cluster.Read(Web("nodes: 3")).Parts[0].Nodes);
    }

    [Fact]
    public void In_a_mixed_cluster_a_project_runs_where_its_images_can()
    {
        _cluster.ArchitectureOf = image => image == "web" ? "arm64" : "amd64";
        Assert.Empty(_cluster.Read(Web("count: 1")).Constraints);

        foreach (var node in _cluster.State.Nodes.Active)
        {
            var tags = new Wire.ChangeNodeTags
            {
                Node = node.Name,
                Set = { [Architectures.Tag] = node.Name == "n3" ? "arm64" : "amd64" },
            };
            Assert.Equal("ok", _cluster.Apply(Make.Envelope(envelope => envelope.ChangeNodeTags = tags)).Code);
        }

        _cluster.Deploy(Web("count: 1"));
        Assert.Equal("n3", _cluster.State.Nodes.Find(Assert.Single(_cluster.State.Running.Assignments.All).Node)!.Name);
        Assert.Throws<RpcException>(() => _cluster.Read($"{Web("count: 1")}\n  mail: {{ image: mail }}"));
    }

    [Fact]
    public void Adding_a_node_warns_only_of_another_architecture()
    {
        Pryv.V1.Node[] nodes = [new() { Tags = { [Architectures.Tag] = "amd64" } }, new()];
        Assert.Null(NodeAdd.FindArchitectureWarning("x86_64", nodes));
        Assert.Contains("arm64", NodeAdd.FindArchitectureWarning("aarch64", nodes), StringComparison.Ordinal);
    }

    private static string Web(string keys) => $"component: shop\nparts:\n  web: {{ image: web, {keys} }}";
}
