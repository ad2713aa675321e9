using Pryv.V1;
using Pryvd.Cli;

namespace Pryvd.Tests.Cli;

/// <summary>The choices of 'pryvd restore' and 'pryvd failover'. EverydayCommandTests runs both on real daemons.</summary>
public sealed class ProjectCommandTests
{
    private const long MinuteMs = 60_000;

    private static readonly long NowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    [Fact]
    public async Task Restore_lists_few_points_of_a_long_history_and_never_a_damaged_one()
    {
        var damaged = Copy("damaged", "shop/0", "history", minutes: 0);
        damaged.Damaged = true;
        var history = Enumerable.Range(1, 200).Select(minutes => Copy($"h{minutes}-", "shop/0", "history", minutes));
        await using var daemon = await StartAsync([damaged, Copy("replaced", "shop/0", "retired", 101), .. history]);

        var run = await CliRun.RunAsync(daemon, "restore", "shop", "--yes");

        var text = run.Out.ToString();
        Assert.Equal(ExitCode.WrongUsage, run.ExitCode);
        Assert.InRange(text.Split('\n').Length, 10, 20);
        Assert.All(["h1-", "h200-", "replaced"], id => Assert.Contains(id, text, StringComparison.Ordinal));
        Assert.DoesNotContain("damaged", text, StringComparison.Ordinal);
        Assert.Empty(daemon.RequestsOf<RestoreDataRequest>());
    }

    [Fact]
    public async Task The_chosen_number_restores_that_copy()
    {
        await using var daemon = await StartAsync([Copy("new", "shop/0", "history", 1), Copy("old", "shop/0", "history", 9)]);

        await new CliRun(daemon) { CanPrompt = true }
            .WithInput("2\ny\n")
            .ExecuteAsync(["restore", "shop", "--detach"]);

        Assert.Equal("old", Assert.Single(daemon.RequestsOf<RestoreCopyRequest>()).Id);
    }

    [Fact]
    public async Task A_project_with_a_database_returns_to_one_moment()
    {
        var files = Copy("files", "shop/0", "history", 1);
        files.LatestTimeMs = files.TimeMs + 200;
        await using var daemon = await StartAsync([files, Copy("rows", "shop.db/0", "backup", 9)]);

        await new CliRun(daemon) { CanPrompt = true }
            .WithInput("1\n")
            .ExecuteAsync(["restore", "shop", "--detach"]);

        var request = Assert.Single(daemon.RequestsOf<RestoreDataRequest>());
        Assert.Equal(("shop", files.LatestTimeMs), (request.Target, request.AtMs));
    }

    [Theory]
    [InlineData("healthy", "", false)]
    [InlineData("unknown", "", true)]
    [InlineData("data_lost", "", true)]
    [InlineData("healthy", "--force", true)]
    public async Task Failover_uses_the_standbys_data_only_if_the_machine_has_failed(string state, string option, bool expected)
    {
        await using var daemon = await StartAsync(new Instance { State = state });

        await CliRun.RunAsync(daemon, $"failover shop/0 --yes --detach {option}".Trim().Split(' '));

        Assert.Equal(expected, Assert.Single(daemon.RequestsOf<MoveInstanceRequest>()).FromStandby);
    }

    [Theory]
    [InlineData("n1", "--machine-off", true)]
    [InlineData("n1", "", false)]
    [InlineData("n1", "--drill", false)]
    [InlineData("n1 n3", "--machine-off", false)]
    public async Task Failover_recovers_only_two_machines_whose_voter_is_off(string voters, string option, bool expected)
    {
        await using var daemon = await StartAsync(new Instance { State = "unknown" });
        var others = voters.Split(' ').Select(name => new Member { Name = name, Role = "voter" });
        daemon
            .On<StatusRequest>(_ => new StatusReply
            {
                Node = "n2",
                Members =
                {
                    new Member { Name = "n2" },
                    others,
                },
            })
            .On<RecoverRequest>(_ => new RecoverReply());

        await CliRun.RunAsync(daemon, $"failover shop/0 --yes --detach {option}".Trim().Split(' '));

        Assert.Equal(expected, daemon.RequestsOf<RecoverRequest>().Exists(request => request.Confirm));
    }

    [Fact]
    public async Task Failover_of_a_database_is_a_switchover_that_accepts_no_loss()
    {
        await using var daemon = await StartAsync(new Instance { State = "healthy", Role = "primary" });

        await CliRun.RunAsync(daemon, "failover", "shop/0", "--to", "n2", "--detach");

        var request = Assert.Single(daemon.RequestsOf<SwitchOverRequest>());
        Assert.Equal(("n2", false), (request.To, request.AcceptLoss));
    }

    private static CopyInfo Copy(string id, string instance, string role, int minutes) =>
        new()
        {
            Id = id,
            Instance = instance,
            Role = role,
            Reason = "none",
            TimeMs = NowMs - (minutes * MinuteMs),
            Complete = true,
            HasMarker = true,
        };

    private static async Task<FakeDaemon> StartAsync(CopyInfo[] copies) =>
        (await FakeDaemon.Started()).On<ListCopiesRequest>(_ => new ListCopiesReply { Copies = { copies } });

    private static async Task<FakeDaemon> StartAsync(Instance instance)
    {
        (instance.Id, instance.Node) = ("shop/0", "n1");
        return (await FakeDaemon.Started())
            .On<StatusRequest>(_ => new StatusReply { Quorum = true })
            .On<ExplainInstanceRequest>(_ => new ExplainInstanceReply { Instance = instance });
    }
}
