using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Tests.Commands;
using static Pryvd.Tests.Commands.ComponentCommandBuilder;
using BackupInterval = Pryv.V1.BackupInterval;

namespace Pryvd.Tests.Operations;

/// <summary>Data without a mirror gets frequent backups while they are cheap.</summary>
public sealed class OptionalBackupTests
{
    private readonly MemoryRecords _records = Cluster(2).WithLatestVersion();
    private readonly Assignment _wiki;

    public OptionalBackupTests()
    {
        _records.Apply(Put(Spec("wiki", count: 1)));
        _records.Apply(Decide(Decision(_records, "place", "wiki", 0, "n1")));
        _records.Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/backups\""));
        _wiki = _records.Assigned("wiki", 0) with { HomeMade = true };
    }

    private long SetupMs => BackupSettings.From(_records.State.Vars).RepositorySetMs;

    [Fact]
    public void The_live_data_is_read_also_beside_a_standby_with_an_interval()
    {
        var synced = _wiki with { Standby = new NodeId("id2"), Spec = _wiki.Spec with { StandbyMs = 60_000 } };

        Assert.Equal(_wiki.Node, FrequentBackupSchedule.NodeOf(_records.State, _wiki));
        Assert.Equal(_wiki.Node, FrequentBackupSchedule.NodeOf(_records.State, synced));
        Assert.Null(FrequentBackupSchedule.NodeOf(_records.State, _wiki with { Spec = _wiki.Spec with { Backup = false } }));
    }

    [Theory]
    [InlineData(-3_600, 240)]
    [InlineData(100, 140)]
    [InlineData(3_600, 0)]
    public void A_restart_of_the_daemon_does_not_postpone_the_first_backup(int sinceSetupSeconds, int delaySeconds) =>
        Assert.Equal(
            TimeSpan.FromSeconds(delaySeconds),
            FrequentBackupSchedule.FirstDelay(_records.State, _wiki.Instance, SetupMs + (sinceSetupSeconds * 1_000L))
        );

    [Fact]
    public void One_busy_moment_keeps_the_loss_within_five_minutes()
    {
        Assert.True(FrequentBackupSchedule.Interval + FrequentBackupSchedule.DelayWhenDeclined(1) < TimeSpan.FromMinutes(5));
        Assert.Equal(TimeSpan.FromHours(6), FrequentBackupSchedule.DelayWhenDeclined(int.MaxValue));
    }

    [Fact]
    public void The_instance_with_the_fewest_backups_stands_for_the_project()
    {
        Assignment[] both = [_wiki, _wiki with { Instance = new InstanceId("wiki", 1) }];
        var reported = new Dictionary<string, BackupInterval> { ["wiki/0"] = new() { IntervalMs = 240_000 } };

        Assert.Equal(0, BackupIntervals.SlowestOf(_records.State, both, reported)!.IntervalMs);
        reported["wiki/1"] = new() { IntervalMs = 600_000 };
        Assert.Equal(600_000, BackupIntervals.SlowestOf(_records.State, both, reported)!.IntervalMs);
    }
}
