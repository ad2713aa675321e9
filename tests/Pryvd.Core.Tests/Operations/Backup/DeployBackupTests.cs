using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using static Pryvd.Tests.Commands.ComponentCommandBuilder;

namespace Pryvd.Tests.Operations;

/// <summary>The repository gets the cluster state soon after each deploy, and not more often than once a minute.</summary>
public sealed class DeployBackupTests
{
    private readonly MemoryRecords _records = Cluster(1).WithLatestVersion();
    private readonly List<string> _actions = [];
    private long _nowMs = Make.StartMs;

    public DeployBackupTests()
    {
        Deploy("first");
        Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/backups\""));
        Apply(Make.Set("cluster", BackupSettings.KeepKey, "\"last=3\""));
    }

    private ClusterState State => _records.State;

    [Fact]
    public void A_deploy_and_a_deletion_each_cause_one_backup()
    {
        Assert.Null(SecondsUntilDue());
        Deploy("second");
        Assert.Equal(20, SecondsUntilDue());
        Start(DeployBackups.CreateJob(State));
        Assert.Null(SecondsUntilDue());
        Finish(WorkState.Done);
        Assert.Null(SecondsUntilDue());

        _nowMs += 60_000;
        Apply(Delete("shop"));
        Assert.Equal(0, SecondsUntilDue());
    }

    [Theory]
    [InlineData(WorkState.Done, 60)]
    [InlineData(WorkState.Failed, 600)]
    public void A_deploy_during_the_backup_causes_another_one_after_an_interval(WorkState result, int seconds)
    {
        var startMs = Start(DeployBackups.CreateJob(State));
        Step(WorkState.Running);
        Deploy("second");
        Finish(result);

        Assert.Equal(seconds, SecondsUntilDue() + ((_nowMs - startMs) / 1_000));
    }

    [Fact]
    public void A_backup_by_hand_makes_it_unnecessary_only_if_it_includes_the_state()
    {
        Deploy("second");
        Start(BackupJob.Create(State, ["shop/0"]));
        Finish(WorkState.Done);
        Assert.NotNull(SecondsUntilDue());

        Start(BackupJob.Create(State, [BackupJob.Cluster]));
        Finish(WorkState.Done);
        Assert.Null(SecondsUntilDue());
    }

    [Fact]
    public void A_continuous_standby_needs_a_backup_after_the_setup_and_without_a_schedule_one_a_day()
    {
        Apply(Put(Spec("blog") with { Home = HomePolicy.Standby, StandbyMs = Standbys.Continuous }));
        Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/other\""));
        Assert.Equal(20, SecondsUntilDue());

        Start(DeployBackups.CreateJob(State));
        Finish(WorkState.Done);
        Assert.Null(SecondsUntilDue());
        _nowMs += 86_400_000;
        Assert.Equal(0, SecondsUntilDue());
    }

    [Fact]
    public void A_changed_variable_and_a_removed_user_are_saved_at_once_and_a_setting_waits()
    {
        _nowMs += 20_000;
        Apply(
            Make.Envelope(envelope =>
                envelope.AddUsers = new AddUsers
                {
                    Component = "shop",
                    Users =
                    {
                        new UserRecord { Name = "ana", Home = 0 },
                    },
                }
            )
        );
        Apply(Make.Set("cluster", "pryvd.hold_ms", "2000"));
        Apply(Make.Set("cluster", Model.Networking.ServingNodes.Key, "\"n1 n2\""));
        Assert.Null(SecondsUntilDue());

        CommandEnvelope[] changes =
        [
            Make.Set("cluster", "mail.password", "1"),
            Make.Envelope(envelope => envelope.RemoveUsers = new RemoveUsers { Component = "shop", Keys = { "ana" } }),
            Make.Delete("cluster", "mail.password"),
        ];
        foreach (var change in changes)
        {
            Apply(change);
            Assert.Equal(0, SecondsUntilDue());
            Start(DeployBackups.CreateJob(State));
            Finish(WorkState.Done);
            Assert.Null(SecondsUntilDue());
        }
    }

    [Fact]
    public void A_variable_that_keeps_changing_is_saved_once_a_minute()
    {
        var startMs = 0L;
        for (var change = 0; change < 5; change++)
        {
            startMs = Start(DeployBackups.CreateJob(State));
            Finish(WorkState.Done);
            Apply(Make.Set("cluster", "counter", $"{change}"));
        }

        Assert.Equal(60, SecondsUntilDue() + ((_nowMs - startMs) / 1_000));
    }

    [Fact]
    public void A_backup_by_hand_waits_for_it()
    {
        Start(DeployBackups.CreateJob(State));
        Start(BackupJob.Create(State, [BackupJob.Cluster]));
        Finish(WorkState.Done);

        Assert.Equal([JobState.Done, JobState.Done], State.Jobs.Values.Select(job => job.State));
    }

    [Fact]
    public void A_rehearsal_causes_no_backup()
    {
        var shop = State.Running.Components["shop"].Spec;
        var clone = Clones.SpecOf(shop, "shop-rehearsal", isIsolated: true);
        Apply(
            Make.Envelope(envelope =>
                envelope.PutJob = JobRecords.ToProto(
                    CloneJob.Create(shop, clone, [new BackupSource(Pryvd.Backup.BackupTaskSpec.Newest)])
                )
            )
        );

        Assert.Contains("shop-rehearsal", State.Running.Components.Keys);
        Assert.Null(SecondsUntilDue());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void It_deletes_old_backups_only_if_no_schedule_does(bool hasSchedule)
    {
        if (hasSchedule)
        {
            Apply(Make.Set("cluster", BackupSettings.ScheduleKey, "\"0 3 * * *\""));
        }

        Start(DeployBackups.CreateJob(State));
        Finish(WorkState.Done);

        Assert.Equal(!hasSchedule, _actions.Contains(Pryvd.Model.Jobs.JobWork.Prune));
    }

    private int? SecondsUntilDue() =>
        Enumerable
            .Range(0, 3_600)
            .Cast<int?>()
            .FirstOrDefault(seconds => DeployBackups.IsDue(State, _nowMs + (1_000 * seconds!.Value)));

    private void Deploy(string command) => Apply(Put(Spec("shop") with { Command = [command] }));

    private long Start(Job job)
    {
        Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(new JobChange(job, []))));
        return _nowMs;
    }

    private void Finish(WorkState result)
    {
        for (var steps = 0; State.Jobs.Values.Any(job => job.IsOpen); steps++)
        {
            Assert.True(steps < 20, "the job does not end");
            Step(result);
        }
    }

    private void Step(WorkState result)
    {
        var input = new StepInput
        {
            State = State,
            Leader = new("id1"),
            IsResponsive = _ => true,
            ResultOf = work => new WorkResult(work.Id, result, "1 KiB"),
        };
        var job = State.Jobs.Values.First(job => job.IsOpen);
        _actions.Add(job.Work?.Action ?? "");
        if (JobRules.Next(job, input) is { } change)
        {
            Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));
        }
    }

    private void Apply(CommandEnvelope envelope)
    {
        var reply = _records.Apply(envelope.At(_nowMs += 1_000));
        Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
    }
}
