using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using static Pryvd.Tests.Commands.ComponentCommandBuilder;

namespace Pryvd.Tests.Operations;

/// <summary>Backups continue when the node of an instance, or of its standby, fails.</summary>
public sealed class BackupFailoverTests
{
    private static readonly NodeId Home = new("id1");
    private static readonly NodeId Standby = new("id2");

    private readonly MemoryRecords _records = Cluster(2).WithLatestVersion();
    private readonly Assignment _wiki;

    public BackupFailoverTests()
    {
        _records.Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/backups\""));
        _records.Apply(Put(Spec("wiki", count: 1)));
        _records.Apply(Decide(Decision(_records, "place", "wiki", 0, "n1")));
        var placed = _records.Assigned("wiki", 0);
        _wiki = placed with { HomeMade = true, Standby = Standby, Spec = placed.Spec with { StandbyMs = Standbys.Continuous } };
    }

    [Fact]
    public void Frequent_backups_read_the_live_data_while_the_standby_is_dead_or_cannot_sync()
    {
        Assert.Equal(Home, NodeIf(node => node with { State = NodeState.Dead }));
        Assert.Equal(
            Home,
            NodeIf(node => node with { Warnings = NodeWarnings.From([new(NodeWarningKind.StandbyOutdated, "wiki/0")]) })
        );
        Assert.Equal(
            Home,
            NodeIf(node => node with { Warnings = NodeWarnings.From([new(NodeWarningKind.StandbyMissing, "wiki/0")]) })
        );
        Assert.Equal(
            Standby,
            NodeIf(node => node with { Warnings = NodeWarnings.From([new(NodeWarningKind.StandbyOutdated, "other/0")]) })
        );

        NodeId? NodeIf(Func<Node, Node> change) => FrequentBackupSchedule.NodeOf(With(Standby, change), _wiki);
    }

    [Fact]
    public void A_backup_on_a_dead_node_releases_an_instance_with_a_standby_at_once()
    {
        Store(new(BackupJob.Create(_records.State, ["wiki/0"]), []));
        Store(Next(_records.State));
        Assert.NotNull(_records.State.Jobs[1].Work);

        Store(Next(With(Home, node => node with { State = NodeState.Dead })));

        Assert.Empty(_records.State.Jobs[1].Subjects);
    }

    [Fact]
    public void Another_backup_waits_half_a_minute_from_the_death_of_its_node()
    {
        Store(new(BackupJob.Create(_records.State, [BackupJob.Cluster]), []));
        Store(Next(_records.State));

        Store(Next(WithDeadNode(), waitedSeconds: 3_600));
        Assert.NotNull(_records.State.Jobs[1].Work);
        Assert.Null(Next(WithDeadNode(), waitedSeconds: 29));

        Store(Next(WithDeadNode(), waitedSeconds: 31));
        Assert.Equal([(BackupJob.Cluster, "n2 is dead")], BackupJob.FailedBackups(_records.State));

        ClusterState WithDeadNode() => With(Standby, node => node with { State = NodeState.Dead });
    }

    private static JobChange Next(ClusterState state, int waitedSeconds = 0) =>
        JobRules.Next(
            state.Jobs[1],
            new StepInput
            {
                State = state,
                Waited = TimeSpan.FromSeconds(waitedSeconds),
                Leader = Standby,
                IsResponsive = _ => true,
                HasStopped = _ => false,
                ResultOf = _ => null,
            }
        )!;

    private void Store(JobChange change) =>
        _records.Apply(Make.Envelope(envelope => (envelope.Version, envelope.PutJob) = (2, JobRecords.ToProto(change))));

    private ClusterState With(NodeId node, Func<Node, Node> change)
    {
        var state = _records.State;
        return state with
        {
            Nodes = state.Nodes.Put(change(state.Nodes.Find(node)!)),
            Running = state.Running with { Assignments = state.Running.Assignments.Put(_wiki) },
        };
    }
}
