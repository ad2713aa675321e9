using Pryv.Consensus;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Postgres;

public sealed class MirroredImageTests
{
    private const string Immich = "ghcr.io/immich-app/postgres:14-vectorchord0.4.3-pgvectors0.2.0";

    [Theory]
    [InlineData(Immich, "continuous", "", "true")]
    [InlineData(Immich, "continuous", "IGNORE_DATABASE_FSTYPE: 'false'", "false")]
    [InlineData(Immich, "5m", "", null)]
    [InlineData("postgres:17", "continuous", "", null)]
    public void Only_a_mirrored_database_of_Immich_is_told_to_accept_its_file_system(
        string image,
        string standby,
        string variables,
        string? expected
    )
    {
        var cluster = new ShopCluster();
        cluster.Deploy(
            $$"""
            component: photos
            home: standby
            standby: {{standby}}
            parts:
              db: { image: "{{image}}", data: { pgdata: /var/lib/postgresql/data }, environment: { {{variables}} } }
            """
        );
        var database = PartAssignments.For(cluster.State.Running.Assignments.All.Single()).Single();
        var self = AgentSelf.FromNode(cluster.State.Nodes.Find(database.Node)!);

        var request = StartRequestBuilder.Create(database, self, Epoch.First, Configuration.None, run: 1, leaseEndBootMs: null);

        Assert.Equal(expected, request.Environment.GetValueOrDefault("IGNORE_DATABASE_FSTYPE"));
    }
}
