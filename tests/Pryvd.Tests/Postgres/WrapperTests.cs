using Grpc.Core;
using Pryv.V1;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;

namespace Pryvd.Tests.Postgres;

/// <summary>Images that are built on the official one, and have their own ENTRYPOINT or CMD.</summary>
public sealed class WrapperTests
{
    private readonly ShopCluster _cluster = new();

    [Theory]
    [InlineData("docker-entrypoint.sh", "postgres", "", "")]
    [InlineData("/app/docker-entrypoint.sh", "postgres", "/app/docker-entrypoint.sh postgres", "")]
    [InlineData("tini -- wrap.sh", "", "tini -- wrap.sh postgres", "")]
    [InlineData("wrap.sh", "postgres -c config_file=/etc/pg.conf", "wrap.sh postgres", "postgres -c config_file=/etc/pg.conf")]
    [InlineData("docker-entrypoint.sh", "serve", "docker-entrypoint.sh serve", "")]
    public void A_replica_starts_as_its_image_does(string entrypoint, string command, string program, string arguments)
    {
        UseImage(entrypoint, command);
        _cluster.Deploy(ShopCluster.File);

        var database = _cluster.Read(ShopCluster.File).DatabaseParts().Single();

        Assert.Equal(arguments, string.Join(' ', database.Command));
        Assert.Equal(program, string.Join(' ', PostgresImage.ProgramOf(_cluster.Primary.Spec.Parts[0])));
    }

    [Theory]
    [InlineData("", "postgres")]
    [InlineData("/bin/sh -c wrap.sh", "postgres")]
    public void An_image_that_cannot_get_the_options_of_a_replica_is_refused(string entrypoint, string command)
    {
        UseImage(entrypoint, command);

        Assert.Contains("is not supported", Refusal(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_script_as_the_command_is_not_tried_on_existing_data()
    {
        UseImage("docker-entrypoint.sh", "serve");
        _cluster.Deploy(ShopCluster.File.Replace(", replicas: 3", "", StringComparison.Ordinal));

        Assert.Contains("Add 'command: postgres'", Refusal(), StringComparison.Ordinal);
        _cluster.Deploy(ShopCluster.File.Replace("replicas: 3", "replicas: 3, command: [postgres]", StringComparison.Ordinal));
    }

    [Fact]
    public void The_image_timescaledb_ha_is_replicated_with_its_own_data_directory()
    {
        const string Data = "/home/postgres/pgdata/data";
        _cluster.Image = new ImageConfig
        {
            Entrypoint = { "/docker-entrypoint.sh" },
            Command = { "postgres" },
            Environment = { $"PGDATA={Data}" },
        };

        _cluster.Deploy(
            ShopCluster
                .File.Replace("postgres:17", "timescale/timescaledb-ha:pg17", StringComparison.Ordinal)
                .Replace("/var/lib/postgresql/data", Data, StringComparison.Ordinal)
        );

        Assert.Equal(3, _cluster.Replicas.Count);
    }

    private string Refusal() => Assert.Throws<RpcException>(() => _cluster.Read(ShopCluster.File)).Status.Detail;

    private void UseImage(string entrypoint, string command) =>
        _cluster.Image = new ImageConfig
        {
            Entrypoint = { entrypoint.Split(' ', StringSplitOptions.RemoveEmptyEntries) },
            Command = { command.Split(' ', StringSplitOptions.RemoveEmptyEntries) },
            Environment = { "PGDATA=/var/lib/postgresql/data" },
        };
}
