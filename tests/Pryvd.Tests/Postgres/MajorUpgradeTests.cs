using Pryvd.Model.Components;
using Pryvd.Model.Postgres;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Postgres;

/// <summary>The cluster's decisions when PostgreSQL gets another major version. tests/postgres/major.py converts real data.</summary>
public sealed class MajorUpgradeTests
{
    private const string Plain = """
        component: shop
        home: move
        parts:
          db: { image: "postgres:17", data: { pgdata: /var/lib/postgresql/data } }
        """;

    private readonly ShopCluster _cluster = new();

    private IEnumerable<int> Majors => _cluster.Replicas.Select(copy => PostgresImage.MajorOf(copy.Spec.Parts[0]));

    [Theory]
    [InlineData(":17", ":17.2", false)]
    [InlineData(":17", ":18", true)]
    [InlineData(":17", ":16", true)]
    [InlineData("postgres:17", "pgvector/pgvector:pg18", true)]
    [InlineData(":17\", data: { pgdata", ":18\", data: { other", false)]
    [InlineData(
        "/data } }",
        "/data } }\n  tool: { image: \"postgres:18\", command: [sleep, '1'], data: { pgdata: /var/lib/postgresql/data } }",
        false
    )]
    public void Only_another_major_version_of_the_server_on_the_same_volume_is_a_change(string from, string to, bool isChange)
    {
        _cluster.Deploy(Plain);
        var spec = _cluster.Read(Plain.Replace(from, to, StringComparison.Ordinal));
        Assert.Equal(isChange, MajorVersions.OfDeploy(_cluster.State.Running, spec).Any());
    }

    [Theory]
    [InlineData("/var/lib/postgresql/data", "/var/lib/postgresql/data")]
    [InlineData("/var/lib/postgresql", "/var/lib/postgresql/18/docker")]
    public void Version_18_keeps_its_data_in_the_volume(string mount, string data)
    {
        _cluster.Deploy(Plain);
        var file = WithMajor(Plain, 18).Replace("/var/lib/postgresql/data", mount, StringComparison.Ordinal);
        _cluster.Deploy(file);
        Assert.Equal(data, PostgresImage.DataDirectoryOf(_cluster.Read(file).Parts[0]));
    }

    [Fact]
    public void The_followers_keep_the_old_data_until_the_primary_serves_without_them()
    {
        BeginUpgrade();
        _cluster.Report(_cluster.Primary, "starting");
        PlanWithPositions();
        Assert.Equal([18, 17, 17], Majors);
        Assert.Equal(2, CommitQuorum.HoldersOf(_cluster.State.Running, _cluster.Primary).Count);

        // The old followers are far ahead of the new database's WAL.
        _cluster.Report(_cluster.Primary, "healthy");
        PlanWithPositions();
        Assert.Equal([18, 18, 18], Majors);
        Assert.Equal((0, 0), (_cluster.Primary.Quorum.Awaited, _cluster.Primary.Quorum.Holders));
        Assert.Empty(_cluster.State.Jobs);
    }

    [Theory]
    [InlineData("shop.db")]
    [InlineData("shop")]
    public void A_failure_after_the_conversion_rolls_nothing_back(string component)
    {
        BeginUpgrade();
        _cluster.Report(_cluster.Primary, "healthy");
        PlanWithPositions();
        _cluster.Report(_cluster.State.Running.Assignments.ForComponent(component).Last(), "crash_loop");
        PlanWithPositions();
        Assert.Equal([18, 18, 18], Majors);
    }

    [Fact]
    public void A_failed_conversion_of_the_primary_is_rolled_back()
    {
        _cluster.Deploy(ShopCluster.File);
        _cluster.Apply(ComponentCommandBuilder.Put(_cluster.Read(WithMajor(ShopCluster.File, 18))));
        _cluster.Plan();
        var failure = ComponentCommandBuilder.Status(_cluster.Primary.Node.Value, _cluster.Primary, "failed", homeMade: true);
        failure.RecordStatuses.Nodes[0].Statuses[0].Note = "given_up";
        _cluster.Report(_cluster.Primary, "starting");
        PlanWithPositions();
        _cluster.Apply(failure);
        PlanWithPositions();
        Assert.Equal([17, 17, 17], Majors);
    }

    [Fact]
    public void Only_a_later_deploy_of_a_user_confirms_a_return()
    {
        _cluster.Deploy(Plain);
        _cluster.Deploy(WithMajor(Plain, 18));
        bool IsConfirmed(long sinceMs) =>
            MajorVersions.IsReturnConfirmed(
                _cluster.State.Running,
                PartAssignments.For(_cluster.State.Running.Assignments.All.Single())[0],
                sinceMs
            );

        _cluster.Deploy(Plain);
        Assert.False(IsConfirmed(0));

        _cluster.Deploy(WithMajor(Plain, 18));
        var command = ComponentCommandBuilder.Put(_cluster.Read(Plain));
        command.Cause = RestorePoints.ApplyCause;
        _cluster.Apply(command);
        Assert.True(IsConfirmed(0));
        Assert.False(IsConfirmed(_cluster.State.Running.Versions.ForComponent("shop")[^1].TimeMs));
    }

    private static string WithMajor(string file, int major) => file.Replace(":17", $":{major}", StringComparison.Ordinal);

    private void BeginUpgrade()
    {
        _cluster.Deploy(ShopCluster.File);
        PlanWithPositions();
        var file = WithMajor(ShopCluster.File, 18).Replace("image: web", "image: web2", StringComparison.Ordinal);
        Assert.Equal("ok", _cluster.Apply(ComponentCommandBuilder.Put(_cluster.Read(file))).Code);
        _cluster.Plan();
        Assert.Equal([18, 17, 17], Majors);
    }

    private void PlanWithPositions()
    {
        for (var round = 0; round < 8; round++)
        {
            foreach (var copy in _cluster.Replicas)
            {
                var position =
                    PostgresImage.MajorOf(copy.Spec.Parts[0]) == 17 ? 1_000_000
                    : copy.Role == InstanceRole.Primary ? 10
                    : (long?)null;
                _cluster.Positions[copy.Instance] = new ReplicaPosition(copy.Generation, _cluster.Index, position);
            }

            _cluster.Plan();
        }
    }
}
