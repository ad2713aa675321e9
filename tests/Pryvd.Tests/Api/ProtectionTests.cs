using Pryvd.Api;
using Pryvd.Cli.Formatting;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Planning;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Api;

/// <summary>The plan and the status say the same about a project in each situation.</summary>
public sealed class ProtectionTests
{
    private const long NowMs = Make.StartMs + 600_000;

    private readonly ShopCluster _cluster = new();
    private readonly Pryv.V1.GetRestartsReply _reported = new();
    private Assignment _blog;

    public ProtectionTests()
    {
        _cluster.Deploy("component: blog\nstandby: continuous\nparts: { web: { image: web, data: { uploads: /uploads } } }");
        var placed = _cluster.State.Running.Assignments.Find(new InstanceId("blog", 0))!;
        _blog = placed with { HomeMade = true, Standby = _cluster.State.Nodes.Active.First(node => node.Id != placed.Node).Id };
        _reported.Standbys["blog/0"] = new() { MomentMs = NowMs - 40_000 };
    }

    [Fact]
    public void A_mirror_loses_nothing_only_while_it_is_in_sync_and_its_node_answers()
    {
        _blog = _blog with { History = _blog.History with { Sync = new(1, 1, InSync: false) } };
        Require("no restart until you act, because the standby is not in sync", "standby 40 s; the standby is not in sync");

        _blog = _blog with { History = _blog.History with { Sync = new(2, 1, InSync: true) } };
        Require("after 5 s, and no confirmed write is lost", "standby in sync");

        _cluster.Apply(Make.State(NameOf(_blog.Standby!.Value), "ready", "unreachable"));
        Require("all data is lost", "NO COPY; no failover, because no voter is spare; the standby's node does not answer");
    }

    [Fact]
    public void A_project_that_is_failing_over_is_not_said_to_have_no_failover()
    {
        _cluster.Apply(Make.State(NameOf(_blog.Standby!.Value), "ready", "unreachable"));
        var (state, job) = (_cluster.State, Pryvd.Operations.FailoverJob.Create(_blog.Instance, machineOff: false));
        IEnumerable<string> RisksIn(ClusterState now) =>
            new MachineLoss(now, [.. now.Nodes.Active.Select(node => node.Id)]).RisksOf(_blog.Spec);

        Assert.Contains("no failover, because no voter is spare", RisksIn(state));
        Assert.Equal(
            ["the standby's node does not answer"],
            RisksIn(state with { Jobs = state.Jobs.Add(1, job with { Id = 1, State = Pryvd.Model.Jobs.JobState.Running }) })
        );
    }

    [Fact]
    public void A_mirror_that_is_in_sync_outweighs_an_older_warning()
    {
        var warned = _cluster.State.Nodes.Find(_blog.Standby!.Value)! with
        {
            Warnings = NodeWarnings.From([new(NodeWarningKind.StandbyOutdated, "blog/0")]),
        };
        _blog = _blog with { History = _blog.History with { Sync = new(2, 1, InSync: true) } };

        Require("no confirmed write is lost", "standby in sync", warned);
    }

    [Fact]
    public void A_standby_counts_only_if_it_has_the_current_data()
    {
        _reported.Standbys["blog/0"].Replaced = true;
        Require("all data is lost", "NO COPY");

        _reported.Standbys["blog/0"] = new();
        Require("all data is lost", "NO COPY");
    }

    [Fact]
    public void A_frequent_backup_counts_unless_it_is_on_the_same_machine()
    {
        _blog = _blog with { Standby = null };
        _reported.BackupMs["blog/0"] = NowMs - 30_000;
        _cluster.Apply(Make.Set("cluster", BackupSettings.ToKey, "\"s3:example/bucket\""));
        Require("the writes since the last backup are lost", "backup 30 s (untested)");

        _cluster.Apply(Make.Set("cluster", BackupSettings.ToKey, $"\"{NameOf(_blog.Node)}:/backups\""));
        Require("all data is lost", "NO COPY, backup 30 s (untested); the backups are on the same machine");
    }

    [Theory]
    [InlineData(false, false, 10, "no confirmed write is lost")]
    [InlineData(true, false, 10, "has no /dev/fuse, and the writes since the last sync are lost")]
    [InlineData(false, true, 10, "is too full for a standby, and the writes since the last sync are lost")]
    [InlineData(false, false, 12, "no confirmed write is lost. After a write, each reply of new waits for a round trip of 12 ms")]
    [InlineData(false, false, 12, "not certain, because the round trip between the nodes is 12 ms", 30_000)]
    public void A_plan_promises_no_mirror_that_the_nodes_cannot_keep(
        bool lacksFuse,
        bool isFull,
        int roundTripMs,
        string inPlan,
        int? maxLossMs = null
    )
    {
        var (state, view) = (_cluster.State, ClusterView.Create(TimeSpan.Zero));
        var nodes = state.Nodes.Active.Select(node => node.Id).ToList();
        foreach (var node in nodes)
        {
            var report = new Pryv.Internal.V1.AgentReport
            {
                NodeId = node.Value,
                LacksFuse = lacksFuse,
                LacksStandbySpace = isFull,
            };
            view = view.Observe(Pryvd.Leader.ReportReader.Read(report), TimeSpan.Zero);
        }

        var loss = new MachineLoss(state, nodes)
        {
            Fitness = new(state, view, nodes[0], _ => TimeSpan.FromMilliseconds(roundTripMs)),
        };

        Assert.Contains(
            inPlan,
            string.Join(
                ' ',
                loss.Describe(state.Running.Components["blog"].Spec with { Name = "new", StandbyMaxLossMs = maxLossMs })
            ),
            StringComparison.Ordinal
        );
    }

    private string NameOf(NodeId node) => _cluster.State.Nodes.Find(node)!.Name;

    private void Require(string inPlan, string status, Node? changed = null)
    {
        var running = _cluster.State.Running;
        var state = _cluster.State with { Running = running with { Assignments = running.Assignments.Put(_blog) } };
        state = changed is null ? state : state with { Nodes = state.Nodes.Put(changed) };
        var loss = new MachineLoss(state, [.. state.Nodes.Active.Select(node => node.Id)]) { Reported = _reported };
        var safety = DataSafetyMessages.Create(state, "blog", loss);

        Assert.Contains(inPlan, Assert.Single(loss.Describe(running.Components["blog"].Spec)), StringComparison.Ordinal);
        Assert.Equal(status, DataSafetyText.Summary(safety, DateTimeOffset.FromUnixTimeMilliseconds(NowMs)));
    }
}
