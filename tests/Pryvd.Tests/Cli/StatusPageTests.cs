using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;

namespace Pryvd.Tests.Cli;

/// <summary>Tests the status page (V5, M9). Problems come first, with what to do about them.</summary>
public sealed class StatusPageTests
{
    [Fact]
    public async Task A_safe_cluster_says_so_first_and_shows_no_terms_indexes_or_timers()
    {
        Assert.Equal(
            """
            SAFE  no alerts; projects: 1 healthy; their data has a copy on another machine

            PROJECT   STATE     HEALTHY   NODES   DATA
            shop      healthy   0/0               standby in sync

            cluster   prod (c1)
            node      n1, voter, running (pryvd 0.1.0)
            leader    n2

            MEMBER   ROLE      STATE   ADDRESS         DATACENTER
            n1       voter     ready   10.0.0.1:7411   a
            n2       voter     ready   10.0.0.2:7411   a
            n3       learner   ready   10.0.0.3:7411   -

            """.ReplaceLineEndings("\n"),
            await Page(Quiet(), _ => new() { Components = { Shop() } })
        );
    }

    [Theory]
    [InlineData("status --verbose")]
    [InlineData("raft status")]
    public async Task Terms_indexes_and_timers_are_shown_on_request(string command)
    {
        Assert.EndsWith(
            """
            quorum    yes
            term      4, epoch 1, cluster version 1
            index     118 applied of 120 committed, 2 to go
            timing    heartbeat 50 ms, election 300 to 600 ms
            measured  round trip p99 2 ms, flush p99 30 ms

                MEMBER   ROLE      LAST SEEN   BEHIND
                n1       voter     ?           ?
            *   n2       voter     -           0
                n3       learner   40 ms ago   20
            * leader; the LAST SEEN and BEHIND columns are available only on the leader

            """.ReplaceLineEndings("\n"),
            await Page(Healthy(), command: command),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("bad", "down", "good", "standby", "NOT SAFE  down: shop")]
    [InlineData("good", "healthy", "bad", "none", "NOT SAFE  no copy of the data: shop")]
    [InlineData("warning", "degraded", "bad", "none", "NOT SAFE  no copy of the data: shop; degraded: shop")]
    [InlineData("good", "healthy", "warning", "backup", "AT RISK  not fully protected: shop")]
    [InlineData("good", "healthy", "warning", "unknown", "UNKNOWN  copy not checked: shop")]
    [InlineData("busy", "starting", "good", "standby", "UNKNOWN  starting: shop")]
    [InlineData("warning", "unknown", "good", "standby", "UNKNOWN  unknown: shop")]
    public async Task A_project_on_a_later_page_decides_the_verdict_without_an_alert(
        string level,
        string state,
        string dataLevel,
        string copy,
        string verdict
    )
    {
        var shop = Shop();
        (shop.Summary.Level, shop.Summary.State) = (level, state);
        (shop.Safety.Summary.Level, shop.Safety.Copy) = (dataLevel, copy);
        var page = await Page(Quiet(), request =>
            request.PageToken == "" ? new() { NextPageToken = "s" } : new() { Components = { shop } }
        );
        Assert.Equal(verdict, page.Split('\n')[0]);
    }

    [Fact]
    public async Task Projects_that_are_unreadable_or_outdated_are_not_called_safe()
    {
        var unread = await Page(Quiet(), _ => throw new RpcException(new Status(StatusCode.DeadlineExceeded, "")));
        Assert.StartsWith("UNKNOWN  not checked: the projects\n\nNOT CHECKED\n", unread, StringComparison.Ordinal);
        var outdated = await Page(Quiet(), _ => new()
            {
                Components = { Shop() },
                Info = new() { Stale = true },
            });
        Assert.StartsWith("UNKNOWN  ", outdated, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("info", "SAFE  no alerts; no projects\n\nNOTICES\n")]
    [InlineData("warning", "AT RISK  1 warning\n\nWARNINGS\n")]
    [InlineData("critical", "NOT SAFE  1 critical alert\n\nCRITICAL\n")]
    public async Task The_severity_of_an_alert_decides_the_verdict(string severity, string start)
    {
        var status = Healthy();
        status.Needs.Add(new Need { Text = status.Notices[0], Severity = severity });
        Assert.StartsWith(start, await Page(status), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Outages_come_first_and_are_shown_once()
    {
        var status = Healthy();
        status.Outages.Add("n3 is dead; core/1 cannot run until that node is back.");
        status.Notices.Insert(0, status.Outages[0]);
        var page = await Page(status);
        Assert.StartsWith(
            "NOT SAFE  1 outage; 1 warning\n\nNOT SERVING\n  n3 is dead; core/1 cannot run until that node is back.\n\n"
                + "WARNINGS\n  two voters never happen silently\n\ncluster ",
            page,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_data_loss_comes_first_with_its_effect_and_commands_and_ended_incidents_come_last()
    {
        var status = Healthy();
        status.Notices.Insert(0, "db/0 failed over to n3.");
        status.Needs.Add(
            new Need
            {
                Text = status.Notices[0],
                Subject = "instance/db/0",
                Severity = "critical",
                Effect = "Data is missing.",
                Command = "pryvd data list db",
                Loss = true,
            }
        );
        status.Ended.Add(
            new Need
            {
                Code = "instance_down",
                Subject = "instance/web/0",
                SinceMs = 1_000,
                EndedMs = 181_000,
            }
        );
        var page = await Page(status);
        Assert.StartsWith(
            "NOT SAFE  1 critical alert; 1 warning\n\nCRITICAL\n  db/0 failed over to n3.\n    Data is missing.\n"
                + "    Next: pryvd data list db, then pryvd alert acknowledge db/0\n\nWARNINGS",
            page,
            StringComparison.Ordinal
        );
        Assert.Matches("\nWARNINGS\n  two voters[^\n]*\n\nENDED RECENTLY\n  web/0: instance_down, [^\n]*, for 3 min\n", page);
    }

    [Fact]
    public async Task A_new_node_is_told_how_to_begin()
    {
        var page = await Page(new StatusReply { State = "new", Version = "0.1.0" });
        Assert.Contains("pryvd init --cluster NAME", page, StringComparison.Ordinal);
        Assert.Contains("pryvd join PEER --token-file FILE", page, StringComparison.Ordinal);
        Assert.DoesNotContain("quorum", page, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task A_lost_quorum_comes_first_and_names_the_recovery_command()
    {
        var status = Healthy();
        status.Quorum = false;
        status.Leader = "";
        status.Members[1].Problem = "Connection refused (10.0.0.2:7411)";
        var page = await Page(status);
        Assert.StartsWith("NOT SAFE  this node reaches no leader\nNO QUORUM", page, StringComparison.Ordinal);
        Assert.Contains("n2 cannot be reached: Connection refused (10.0.0.2:7411)", page, StringComparison.Ordinal);
        Assert.Matches("\nn2 +voter +unknown ", page);
        Assert.Contains("pryvd raft recover", page, StringComparison.Ordinal);
        Assert.Contains("leader    none known", page, StringComparison.Ordinal);
    }

    /// <summary>M14: a recovery in this situation would abandon voters that have all data.</summary>
    [Fact]
    public async Task Recovery_is_not_suggested_when_a_full_disk_is_the_cause()
    {
        var status = Healthy();
        (status.Quorum, status.Leader, status.WaitsFor) = (false, "", "The disk of n2 is full.");
        var page = await Page(status);
        Assert.StartsWith("NOT SAFE  this node reaches no leader\nNO QUORUM", page, StringComparison.Ordinal);
        Assert.Contains("The disk of n2 is full.", page, StringComparison.Ordinal);
        Assert.DoesNotContain("recover", page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_removed_node_shows_that_first_and_does_not_suggest_recovery()
    {
        var status = Healthy();
        (status.Quorum, status.Leader, status.Denial) = (
            false,
            "",
            "Node n1 was removed from the cluster. To come back, leave with 'pryvd leave --force' there."
        );
        var page = await Page(status);
        Assert.StartsWith(
            "NOT SAFE  the cluster refuses this node\nREFUSED  the cluster no longer accepts this node. Node n1 was removed",
            page,
            StringComparison.Ordinal
        );
        Assert.Contains("pryvd leave --force", page, StringComparison.Ordinal);
        Assert.DoesNotContain("raft recover", page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stopped_node_says_why()
    {
        var status = Healthy();
        status.State = "stopped";
        status.Problem = "The log is damaged at byte 7.";
        Assert.StartsWith(
            "NOT SAFE  this node has stopped\nSTOPPED  The log is damaged at byte 7.",
            await Page(status),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("1", false)]
    public async Task Colours_are_for_terminals_that_want_them(string noColor, bool coloured)
    {
        await using var daemon = await FakeDaemon.Started();
        var status = Healthy();
        status.Quorum = false;
        daemon.On<StatusRequest>(_ => status);
        var run = new CliRun(daemon) { OutIsTerminal = true, Environment = { ["NO_COLOR"] = noColor } };
        await run.ExecuteAsync(["status"]);
        Assert.Equal(coloured, run.Out.ToString().Contains('\u001b', StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_table_in_a_pipe_is_never_cut_or_wrapped()
    {
        await using var daemon = await FakeDaemon.Started();
        var wide = new string('x', 200);
        daemon.On<ListVarsRequest>(_ => new ListVarsReply
        {
            Vars =
            {
                new Var
                {
                    Key = "k",
                    Scope = "cluster",
                    Json = $"\"{wide}\"",
                },
            },
        });
        var run = await CliRun.RunAsync(daemon, "var", "list");
        Assert.Contains(wide, run.Out.ToString(), StringComparison.Ordinal);
        Assert.Equal(2, run.Out.ToString().TrimEnd().Split('\n').Length);
    }

    internal static StatusReply Healthy() =>
        new()
        {
            State = "running",
            Cluster = "prod",
            ClusterId = "c1",
            Node = "n1",
            NodeId = "1",
            Role = "voter",
            Leader = "n2",
            Term = 4,
            Quorum = true,
            CommitIndex = 120,
            AppliedIndex = 118,
            Epoch = 1,
            ClusterVersion = 1,
            Version = "0.1.0",
            Notices = { "two voters never happen silently" },
            Members =
            {
                new Member
                {
                    Name = "n1",
                    Id = "1",
                    Role = "voter",
                    State = "ready",
                    Address = "10.0.0.1:7411",
                    Datacenter = "a",
                    MatchIndex = -1,
                    LastContactMs = -1,
                },
                new Member
                {
                    Name = "n2",
                    Id = "2",
                    Role = "voter",
                    State = "ready",
                    Address = "10.0.0.2:7411",
                    Datacenter = "a",
                    MatchIndex = 120,
                    Leader = true,
                },
                new Member
                {
                    Name = "n3",
                    Id = "3",
                    Role = "learner",
                    State = "ready",
                    Address = "10.0.0.3:7411",
                    MatchIndex = 100,
                    LastContactMs = 40,
                },
            },
            Timing = new Timing
            {
                HeartbeatMs = 50,
                ElectionMinMs = 300,
                ElectionMaxMs = 600,
                MeasuredRoundTripP99Ms = 2,
                MeasuredFlushP99Ms = 30,
                RecommendedElectionMinMs = 320,
            },
        };

    private static StatusReply Quiet()
    {
        var status = Healthy();
        status.Notices.Clear();
        return status;
    }

    private static Component Shop() =>
        new()
        {
            Name = "shop",
            Summary = new() { Level = "good", State = "healthy" },
            Safety = new()
            {
                Copy = "standby",
                InSync = true,
                Summary = new() { Level = "good" },
            },
        };

    private static async Task<string> Page(
        StatusReply status,
        Func<ListComponentsRequest, ListComponentsReply>? projects = null,
        string command = "status"
    )
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<StatusRequest>(_ => status);
        daemon.On<ListComponentsRequest>(request => projects?.Invoke(request) ?? new ListComponentsReply());
        var run = await CliRun.RunAsync(daemon, command.Split(' '));
        Assert.Equal((ExitCode.Done, ""), (run.ExitCode, run.Error.ToString()));
        return run.Out.ToString();
    }
}
