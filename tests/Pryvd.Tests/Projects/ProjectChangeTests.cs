using Grpc.Core;
using Pryv.V1;
using Pryvd.Api;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Specs.Compose;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Postgres;
using static Pryvd.Tests.Projects.ProjectShape;

namespace Pryvd.Tests.Projects;

/// <summary>What a project's names stand for, and what a new version or a backup leaves of the project.</summary>
public sealed class ProjectChangeTests
{
    [Theory]
    [InlineData("two-databases", "shop", "shop/0")]
    [InlineData("two-databases", "shop/web", "shop/0")]
    [InlineData("two-databases", "shop/stats", "shop.stats/0")]
    [InlineData("two-databases", "shop/0/db", "shop.db/0")]
    [InlineData("two-databases", "shop.db", "shop.db/0")]
    [InlineData("two-databases", "shop.db/0.2", "shop.db/0.2")]
    [InlineData("only-database", "shop", "shop.db/0")]
    [InlineData("spread", "shop/app", "shop/0")]
    [InlineData("spread", "shop.app", "shop.app/0 shop.app/1")]
    [InlineData("in-namespace", "_staging_shop/db", "_staging_shop.db/0")]
    public void A_name_stands_for_the_instances_that_run_it(string shape, string name, string instances) =>
        Assert.Equal(instances.Split(' '), Targets.Resolve(All[shape].Deploy().State.Running, name).Instances);

    [Theory]
    [InlineData("shop/mail")]
    [InlineData("shop.db/web")]
    [InlineData("shop/db/x/y")]
    [InlineData("wiki/db")]
    public void An_unknown_name_is_not_found(string name)
    {
        var running = All["with-uploads"].Deploy().State.Running;
        Assert.Equal(StatusCode.NotFound, Assert.Throws<RpcException>(() => Targets.Resolve(running, name)).StatusCode);
    }

    [Fact]
    public void A_volume_keeps_moving_with_the_project_in_all_versions_after_its_service_was_removed()
    {
        var cluster = All["volume-removed"].Deploy();
        var folders = new Dictionary<string, RecordedFolder> { ["volume:uploads"] = new("uploads") { IsWritten = true } };
        Store(cluster, new ProjectRecord("", "", folders));

        Assert.Equal(HomePolicy.Move, cluster.Read(FileOf($"{Replicated}, {Stateless}")).Home);
    }

    [Theory]
    [InlineData("key_1 key_3", "key_3")]
    [InlineData("key_1", "")]
    [InlineData(null, "")]
    public void Only_secrets_from_the_files_are_deleted_when_they_are_replaced(string? recorded, string deleted)
    {
        var cluster = new ShopCluster();
        var spec = cluster.Read(FileOf("web: { image: web, environment: { KEY: '${var.key_1}' } }"));
        Store(cluster, ProjectRecord.None with { Secrets = recorded?.Split(' ') });
        var sealedValue = Make.Hash(1);
        var vars = Enumerable
            .Range(1, 3)
            .Select(number =>
                Make.Var(new VarName(VarScope.ForComponent("shop"), $"key_{number}"), "", number) with
                {
                    Sealed = sealedValue,
                }
            )
            .Aggregate(cluster.State.Vars, (table, item) => table.Put(item));
        var change = new ProjectChange
        {
            Component = "shop",
            RecordJson = ProjectRecord.None.ToJson(),
            Secrets = { ["key_1"] = "a" },
        };

        var (record, unused) = ProjectWrites.RecordSecrets(
            cluster.State with
            {
                Vars = vars,
            },
            ComponentCommandBuilder.Put(spec).PutComponent.Writes[0],
            change
        );

        Assert.Equal(deleted, string.Join(' ', unused));
        Assert.Equal(["key_1"], record.Secrets);
    }

    [Fact]
    public void The_database_is_backed_up_first_and_a_backup_is_dated_by_its_data()
    {
        var cluster = All["with-uploads"].Deploy();
        var beganMs = cluster.State.TimeMs - 3_600_000;
        var input = new StepInput
        {
            State = cluster.State,
            NowMs = beganMs,
            IsResponsive = _ => true,
        };
        Put(cluster, JobRules.Start(BackupJob.Create(cluster.State, ["shop/0", "shop.db/0"]), input));

        input = input with { State = cluster.State, ResultOf = work => new WorkResult(work.Id, WorkState.Done, "") };
        Put(cluster, JobRules.Next(cluster.State.Jobs.Values.Single(), input)!);

        Assert.Equal(beganMs, DataSafetyMessages.Create(cluster.State, "shop.db", new(cluster.State, []))!.BackupMs);
        Assert.Equal(["shop/0"], DataSafetyMessages.Create(cluster.State, "shop", new(cluster.State, []))!.NotBackedUp);

        var frequent = new Pryv.V1.GetRestartsReply { BackupMs = { ["shop/0"] = beganMs } };
        Assert.Empty(
            DataSafetyMessages.Create(cluster.State, "shop", new(cluster.State, []) { Reported = frequent })!.NotBackedUp
        );
    }

    private static void Put(ShopCluster cluster, JobChange change) =>
        Assert.Equal(ReplyCodes.Ok, cluster.Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change))).Code);

    private static void Store(ShopCluster cluster, ProjectRecord record) =>
        Assert.Equal(ReplyCodes.Ok, cluster.Apply(Make.Set("component/shop", ProjectRecord.Key, record.ToJson())).Code);
}
