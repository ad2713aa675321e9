using Grpc.Core;
using Pryv.V1;
using Pryvd.Api;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Tests.Projects;

/// <summary>A restore returns the files and the databases of a project to one moment, or the user chooses. Times are in seconds.</summary>
public sealed class OneMomentRestoreTests
{
    private const string Files = "shop/0";
    private const string Database = "shop.db/0";

    private static readonly ClusterState State = ProjectShape.All["with-uploads"].Deploy().State;

    private readonly List<StoredBackup> _backups = [];

    [Fact]
    public void The_database_is_replayed_to_the_moment_of_the_files()
    {
        Add(Database, 100, logUntil: 5_000);
        Add(Files, 1_000);

        var plan = Plan("shop", at: 1_060);

        Assert.Equal([1_000_000, 1_000_000], plan.Copies.Select(copy => copy.TimeMs));
        Assert.EndsWith("@1000000", plan.Copies[1].Id, StringComparison.Ordinal);
        Assert.Equal(RestoreCodes.EarlierMoment, Assert.Single(plan.Warnings).Code);
    }

    [Fact]
    public void More_than_a_minute_of_commits_is_discarded_only_if_the_user_names_that_moment()
    {
        Add(Database, 100, logUntil: 5_000);
        Add(Files, 1_000);

        var plan = Plan("shop", at: 1_061);

        Assert.Empty(plan.Copies);
        var obstacle = Assert.Single(plan.Obstacles);
        Assert.Equal((RestoreCodes.DifferentMoments, 1_000_000), (obstacle.Code, obstacle.MomentMs));
        Assert.Equal(["shop/db", Files], obstacle.Targets);
    }

    [Fact]
    public void A_named_database_returns_to_the_requested_second_with_a_warning()
    {
        Add(Database, 100, logUntil: 5_000);
        Add(Files, 1_000);

        var plan = Plan("shop/db", at: 4_000);

        Assert.Equal((Database, 4_000_000), Assert.Single(plan.Copies.Select(copy => (copy.Instance, copy.TimeMs))));
        Assert.Equal(RestoreCodes.Partial, Assert.Single(plan.Warnings).Code);
    }

    [Fact]
    public void The_newest_backups_are_restored_to_one_moment()
    {
        Add(Database, 100, logUntil: 5_000);
        Add(Files, 1_000);

        var plan = Plan("shop", at: null);

        Assert.Equal([1_000_000, 1_000_000], plan.Copies.Select(copy => copy.TimeMs));
        Assert.Equal(RestoreCodes.LaterCommits, Assert.Single(plan.Warnings).Code);
    }

    [Theory]
    [InlineData(Database)]
    [InlineData("shop/db")]
    public void Without_a_time_a_database_gets_every_archived_commit(string target)
    {
        Add(Database, 200, logUntil: 5_000);
        Add(Database, 100, logUntil: 5_000);

        var plan = Plan(target, at: null);

        Assert.Equal("00000000@5000000", Assert.Single(plan.Copies).Id);
        Assert.DoesNotContain(plan.Warnings, warning => warning.Code == RestoreCodes.LaterCommits);
    }

    [Fact]
    public void A_named_backup_is_restored_as_it_was_stored_with_a_warning_about_later_commits()
    {
        Add(Database, 100, logUntil: 5_000);

        var plan = Plan(Database, at: null, copy: "00000000");

        Assert.Equal("00000000", Assert.Single(plan.Copies).Id);
        Assert.Contains(plan.Warnings, warning => warning.Code == RestoreCodes.LaterCommits);
    }

    [Fact]
    public void Files_from_before_the_first_backup_of_the_database_offer_no_moment()
    {
        Add(Files, 100);
        Add(Database, 1_000, logUntil: 5_000);

        Assert.Equal(0, Assert.Single(Plan("shop", at: 2_000).Obstacles).MomentMs);
        Assert.Equal(RestoreCodes.DifferentMoments, Assert.Single(Plan("shop", at: null).Warnings).Code);
    }

    [Fact]
    public void No_history_of_backups_gives_different_moments_without_a_notice()
    {
        var (refused, aligned) = (0, 0);
        for (var seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            var logUntil = random.Next(1_000);
            _backups.Clear();
            for (var count = 0; count < 3; count++)
            {
                Add(Files, random.Next(1_000));
                Add(Database, random.Next(500), logUntil);
            }

            var at = random.Next(1_000);
            var plan = Plan("shop", at);
            if (plan.Obstacles is [{ MomentMs: > 0 } offer])
            {
                refused++;
                plan = Plan("shop", offer.MomentMs / 1_000);
                Assert.Empty(plan.Obstacles);
            }

            if (plan.Obstacles.Count == 0)
            {
                var isOneMoment = plan.Copies[0].TimeMs == plan.Copies[1].TimeMs;
                aligned += isOneMoment ? 1 : 0;
                Assert.NotEqual(isOneMoment, plan.Warnings.Any(warning => warning.Code == RestoreCodes.DifferentMoments));
                Assert.All(plan.Copies, copy => Assert.InRange(copy.TimeMs, 0, at * 1_000L));
            }
        }

        Assert.InRange(Math.Min(refused, aligned), 50, 500);
    }

    [Fact]
    public void A_service_that_shares_its_data_folder_is_not_restored_alone()
    {
        var running = ProjectShape.All["plain"].Deploy().State.Running;

        Assert.Equal(
            StatusCode.InvalidArgument,
            Assert.Throws<RpcException>(() => Targets.ForRestore(running, "shop/db")).StatusCode
        );
        Assert.Equal(Files, Targets.ForRestore(State.Running, "shop/web"));
    }

    private void Add(string subject, long time, long logUntil = 0) =>
        _backups.Add(
            new StoredBackup(
                $"{_backups.Count:x8}",
                subject,
                "own",
                "n1",
                1,
                DateTimeOffset.FromUnixTimeSeconds(time),
                Size: null
            )
            {
                LogUntil = logUntil > time ? DateTimeOffset.FromUnixTimeSeconds(logUntil) : null,
            }
        );

    private RestorePlan Plan(string target, long? at, string copy = "")
    {
        var request = new RestoreDataRequest { Target = Targets.ForRestore(State.Running, target), Copy = copy };
        if (at is { } seconds)
        {
            request.AtMs = seconds * 1_000;
        }

        var onNodes = new ListCopiesReply { Backups = new BackupPolicyInfo { Cluster = "own" } };
        var component = State.Running.Components[request.Target.Split('/')[0]];
        return new RestorePlanner(request, onNodes, _backups, nowMs: 10_000_000) { Running = State.Running }.Plan([
            ComponentMessages.ToProto(State, component),
        ]);
    }
}
