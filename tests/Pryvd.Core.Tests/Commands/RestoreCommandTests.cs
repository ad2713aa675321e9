using System.Text;
using Pryv.Internal.V1;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Receivers;
using Pryvd.Model.Rows;
using Pryvd.Operations;
using static Pryvd.Tests.Commands.ComponentCommandBuilder;

namespace Pryvd.Tests.Commands;

/// <summary>The state in a backup becomes the state of a cluster on new machines.</summary>
public sealed class RestoreCommandTests
{
    private const long BackupMs = Make.StartMs + 60_000;
    private const long RestoreMs = BackupMs + 86_400_000;

    private readonly MemoryRecords _records = Cluster().WithLatestVersion();

    public RestoreCommandTests()
    {
        Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/backups\""));
        Apply(Make.Set("cluster", BackupSettings.ScheduleKey, "\"0 3 * * *\""));
        Run(Spec("db") with { Home = HomePolicy.Standby });
        Run(Spec("web") with { Home = HomePolicy.Anywhere });
    }

    private ClusterState State => _records.State;

    private IEnumerable<string> Started => State.Running.Components.Values.Where(item => !item.Stopped).Select(item => item.Name);

    [Fact]
    public void A_machine_with_an_old_name_is_a_new_node_and_no_old_job_continues()
    {
        Apply(
            Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(new JobChange(BackupJob.Create(State, ["db/0"]), [])))
        );

        Restore();

        Assert.Equal("new", Assert.Single(State.Nodes.Active).Id.Value);
        Assert.Equal(JobState.Cancelled, Assert.Single(State.Jobs.Values).State);
        Assert.Empty(State.Tokens);
        Assert.True(LostHome.IsHomeNodeRemoved(State, Assert.Single(State.Running.Assignments.All)));
    }

    [Fact]
    public void A_component_starts_once_it_has_its_data_unless_it_was_stopped_before()
    {
        Run(Spec("off") with { Home = HomePolicy.Anywhere });
        Apply(Change("off", stopped: true));
        Restore();
        Assert.Empty(Started);

        Finish();
        Assert.Equal(["web"], Started);
        Assert.False(State.Cluster!.Restoration!.IsFinished);

        Apply(Decide(Decision(_records, JobDecision.Replace, "db", 0)));
        Finish();
        Assert.Equal(["db", "web"], Started);
        Assert.True(State.Cluster!.Restoration!.IsFinished);

        Apply(Change("db", stopped: true));
        Finish();
        Assert.Equal(["web"], Started);
    }

    [Fact]
    public void An_instance_without_a_backup_stays_lost()
    {
        Run(Spec("cache"));

        Restore();
        Finish();

        Assert.True(LostHome.IsLost(State, _records.Assigned("cache", 0)));
    }

    [Fact]
    public void The_backups_are_known_at_their_new_location_and_a_missed_one_is_not_due()
    {
        Restore();

        Assert.Equal("in /moved, the last job 2027-01-15 08:01 UTC", BackupSchedule.Summary(State, ["cluster", "db/0"]));
        Assert.False(BackupSchedule.IsDue(State, RestoreMs));
    }

    [Fact]
    public void A_drill_starts_only_isolated_components_and_has_no_receivers_or_schedules()
    {
        Apply(Make.Set("cluster", ReceiverSetting.Prefix + "ops", """{"http":"http://127.0.0.1:1/"}"""));
        Run(Spec("unit") with { Driver = Driver.Systemd });
        Run(Spec("mail") with { Checks = [RunOnce.Check], Home = HomePolicy.Anywhere });

        Restore(drillOf: "demo-8d3f");
        Apply(Decide(Decision(_records, JobDecision.Replace, "db", 0)));
        Finish();

        Assert.Equal(["db", "web"], Started);
        Assert.True(_records.Assigned("db", 0).Spec.Cloned?.IsIsolated);
        Assert.All(Started, name =>
            Assert.True(Assert.Single(State.Running.Versions.ForComponent(name)).Spec.Cloned?.IsIsolated)
        );
        Assert.Equal([BackupSettings.ToKey], State.Vars.InScope(VarScope.Cluster).Select(item => item.Name.Key));
    }

    [Fact]
    public void The_record_of_a_restore_survives_a_restart()
    {
        Restore(drillOf: "demo-8d3f", version: 2);

        var row = Encoding.UTF8.GetString(_records.Rows[Tables.Cluster][ClusterRow.Key]);
        var read = ClusterRow.Read(ClusterRow.Key, row).Restoration!;

        Assert.Equal((BackupMs, "demo-8d3f", false), (read.StateMs, read.DrillOf, read.IsFinished));
        Assert.Equal(("0123abcd", BackupMs), read.Backups[new InstanceId("db", 0)]);
        Assert.Equal(2, read.Versions[new InstanceId("db", 0)]);
        Assert.Equal(["web"], read.Waiting);
        Assert.Equal(["db"], read.Outdated);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void A_component_stays_stopped_if_a_later_version_wrote_its_data(long version, bool isStarted)
    {
        Restore(drillOf: "demo-8d3f", version);
        Apply(Decide(Decision(_records, JobDecision.Replace, "db", 0)));
        Finish();

        Assert.Equal(isStarted ? ["db", "web"] : ["web"], Started);
        Assert.True(State.Cluster!.Restoration!.IsFinished);
    }

    [Fact]
    public void A_restore_without_versions_stores_the_row_of_release_0_6()
    {
        Restore();

        Assert.Equal(
            $$"""{"state_ms":{{BackupMs}},"drill_of":"","backups":[{"instance":"db/0","id":"0123abcd","time_ms":{{BackupMs}}}],"waiting":["db","web"],"finished":false}""",
            RestorationRow.Write(State.Cluster!.Restoration!)
        );
    }

    [Fact]
    public void A_namespace_returns_with_its_components_and_its_network()
    {
        Apply(Networking.NetworkWorld.Set());
        Apply(Make.Set("cluster", "pryvd.namespace.qa", """{"unconfined":true}"""));
        Run(Spec("_qa_web") with { Home = HomePolicy.Anywhere });

        Restore();
        Finish();

        Assert.Equal(["_qa_web", "web"], Started);
        Assert.Equal(["qa"], State.Settings.Namespaces.Keys);
        Assert.NotNull(State.Cluster!.Network);
    }

    private void Run(ComponentSpec spec)
    {
        Apply(Put(spec));
        Apply(Decide(Decision(_records, "place", spec.Name, 0, "n1")));
        Apply(Status("id1", _records.Assigned(spec.Name, 0), "healthy", homeMade: spec.KeepsData));
    }

    private void Restore(string drillOf = "", long version = 0)
    {
        var cluster = Make.Bootstrap().BootstrapCluster;
        cluster.Node = Make.Node("n1", "new", "9", 9);
        var command = new BeginRestore
        {
            Cluster = cluster,
            StateMs = BackupMs,
            Backups =
            {
                new InstanceBackup
                {
                    Instance = "db/0",
                    Id = "0123abcd",
                    TimeMs = BackupMs,
                    Version = version,
                },
            },
            Repository = { Make.Write("cluster", BackupSettings.ToKey, "\"/moved\"") },
            DrillOf = drillOf,
        };
        Apply(Make.Envelope(envelope => envelope.BeginRestore = command).At(RestoreMs));
    }

    private void Finish() => Apply(Make.Envelope(envelope => envelope.FinishRestore = new FinishRestore()));

    private void Apply(CommandEnvelope envelope)
    {
        var reply = _records.Apply(envelope);
        Assert.True(reply is { Code: ReplyCodes.Ok, Refused: [] }, reply.ToString());
    }
}
