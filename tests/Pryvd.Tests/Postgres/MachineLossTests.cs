using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Postgres;

/// <summary>What a project says about the loss of a machine follows the cluster's nodes, voters, followers and backups.</summary>
public sealed class MachineLossTests
{
    private const string NoLoss = "no commit is lost";

    [Theory]
    [InlineData(3, 3, NoLoss)]
    [InlineData(2, 1, "the cluster loses its quorum")]
    [InlineData(2, 2, "the cluster loses its quorum")]
    [InlineData(1, 1, "no follower is in sync, and all data is lost")]
    public void A_plan_promises_a_failover_only_with_enough_nodes_and_voters(int nodes, int voters, string expected)
    {
        var cluster = new ShopCluster(nodes);

        Assert.Contains(expected, cluster.DescribeLoss(cluster.Read(ShopCluster.File), voters)[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void A_running_database_needs_a_follower_in_sync_and_a_voter_to_spare()
    {
        var cluster = new ShopCluster();
        cluster.Deploy(ShopCluster.File);
        Assert.Contains("no follower is in sync", Describe(), StringComparison.Ordinal);

        Synchronize();
        Assert.Contains(NoLoss, Describe(), StringComparison.Ordinal);

        var follower = cluster.Replicas.First(copy => copy.Role == InstanceRole.Follower);
        var name = cluster.State.Nodes.Find(follower.Node)!.Name;
        cluster.Apply(Make.State(name, "ready", "unreachable"));
        cluster.Apply(Make.State(name, "unreachable", "dead"));
        Synchronize();
        Assert.Contains("the cluster loses its quorum", Describe(), StringComparison.Ordinal);
        var loss = new Pryvd.Planning.MachineLoss(cluster.State, [.. cluster.State.Nodes.Active.Select(node => node.Id)]);
        Assert.Equal(["no failover, because no voter is spare"], loss.RisksOf(cluster.State.Running.Components["shop"].Spec));

        string Describe() => cluster.DescribeLoss(cluster.State.Running.Components["shop"].Spec)[^1];

        void Synchronize()
        {
            for (var round = 0; round < 10; round++)
            {
                cluster.Replicas.ForEach(copy => cluster.Positions[copy.Instance] = new(copy.Generation, cluster.Index, 1));
                cluster.Plan();
            }
        }
    }

    [Theory]
    [InlineData("/srv/uploads:/uploads", true)]
    [InlineData("/srv/uploads:/uploads:ro", false)]
    [InlineData("/run/docker.sock:/run/docker.sock", false)]
    public void A_writable_folder_of_the_machine_is_named_as_lost(string mount, bool isLost)
    {
        var cluster = new ShopCluster();
        var spec = cluster.Read(
            $"component: blog\nstandby: continuous\nparts: {{ web: {{ image: web, container: {{ machine: ['{mount}'] }} }} }}"
        );

        Assert.Equal(isLost, cluster.DescribeLoss(spec)[0].Contains("is lost with the machine", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1, "home: anywhere", "", "no other node can run it")]
    [InlineData(3, "home: anywhere\nconstraints: [{ tag: node, is: n1 }]", "", "no other node can run it")]
    [InlineData(1, "standby: continuous", "/backups", "no restart until you act, and the writes since the last backup are lost")]
    [InlineData(3, "home: wait", "", "all data is lost")]
    public void Other_services_need_another_node_or_a_backup(int nodes, string keys, string repository, string expected)
    {
        var cluster = new ShopCluster(nodes);
        if (repository.Length > 0)
        {
            cluster.Apply(Make.Set("cluster", BackupSettings.ToKey, $"\"{repository}\""));
        }

        var spec = cluster.Read($"component: blog\n{keys}\nparts: {{ web: {{ image: web, data: {{ uploads: /uploads }} }} }}");

        Assert.Contains(expected, Assert.Single(cluster.DescribeLoss(spec, nodes)), StringComparison.Ordinal);
    }
}
