using Pryv.Internal.V1;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using static Pryvd.Tests.Commands.ComponentCommandBuilder;

namespace Pryvd.Tests.Operations;

/// <summary>The cluster counts only backups that its repository has, and makes those that it lacks.</summary>
public sealed class AutomaticBackupTests
{
    private const string Shop = "shop/0";

    private static readonly InstanceId Instance = new("shop", 0);

    private readonly MemoryRecords _records = Cluster(1).WithLatestVersion();
    private long _nowMs = Make.StartMs;

    public AutomaticBackupTests()
    {
        Apply(Put(Spec("shop") with { Home = HomePolicy.Wait }));
        Apply(Decide(Decision(_records, "place", "shop", 0, "n1")));
        Apply(Status("id1", _records.Assigned("shop", 0), "healthy", homeMade: true));
        Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/backups\""));
        _nowMs += 60_000;
    }

    private ClusterState State => _records.State;

    private Job? Due => AutomaticBackups.FindDue(State, _nowMs);

    [Fact]
    public void The_first_repository_waits_for_the_schedule_and_another_one_gets_a_backup_by_itself()
    {
        Assert.Null(Due);
        BackUp();

        Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/other\""));
        _nowMs += 60_000;

        Assert.Equal(0, BackupJob.DataMsOf(State, Instance));
        Assert.Equal([BackupJob.Cluster, Shop], BackupJob.AllOf(Due!));
        Run(Due!);
        Assert.NotEqual(0, BackupJob.DataMsOf(State, Instance));
        Assert.Null(Due);
    }

    [Fact]
    public void An_instance_into_which_a_user_has_moved_is_saved_five_minutes_after_its_last_backup()
    {
        BackUp();
        var user = new Model.Users.User("shop", "ana", "ana", Home: 1, Changed: default);
        var move = UserMoveJob.Create(user, Instance, keep: TimeSpan.Zero, frozen: TimeSpan.FromSeconds(5));

        Start(move.With(JobField.Integer("due_ms"), _nowMs + 1) with { Step = UserMoveJob.RetentionStep });

        Assert.Null(Due);
        _nowMs += 300_000;
        Assert.Equal([BackupJob.Cluster, Shop], BackupJob.AllOf(Due!));
        Run(Due!);
        _nowMs += 3_600_000;
        Assert.Null(Due);
    }

    [Fact]
    public void A_vanished_backup_is_no_longer_shown_and_is_made_again()
    {
        var older = Stored(Shop);
        _nowMs += 60_000;
        BackUp();
        Assert.Empty(BackupCorrections.Compare(State, [Stored(Shop), Stored(BackupJob.Cluster)]).Corrections);

        Correct(BackupCorrections.Compare(State, [older, Stored(BackupJob.Cluster)]));

        Assert.Equal(older.Time.ToUnixTimeMilliseconds(), BackupJob.DataMsOf(State, Instance));
        Assert.Empty(BackupCorrections.Compare(State, [older, Stored(BackupJob.Cluster)]).Corrections);
        Assert.Contains(Shop, BackupJob.AllOf(Due!));
    }

    [Fact]
    public void A_listing_from_before_the_last_backup_corrects_nothing()
    {
        BackUp();
        var outdated = BackupCorrections.Compare(State, []);
        BackUp();

        Correct(outdated);

        Assert.NotEqual(0, BackupJob.DataMsOf(State, Instance));
        Assert.Null(Due);
    }

    [Fact]
    public void The_backups_on_a_disk_that_is_mounted_again_are_shown_again()
    {
        BackUp();
        var stored = Stored(Shop);
        Correct(BackupCorrections.Compare(State, []));
        Assert.Equal(0, BackupJob.DataMsOf(State, Instance));

        Correct(BackupCorrections.Compare(State, [stored]));

        Assert.NotEqual(0, BackupJob.DataMsOf(State, Instance));
    }

    [Fact]
    public void A_restore_is_followed_by_a_backup_which_gives_way_to_the_next_job()
    {
        BackUp();
        Run(RestoreJob.Create([Instance], new BackupSource("0123456789abcdef"), isTest: false));
        Start(Due!);
        while (State.Jobs.Values.Last().Work?.Arguments.BackupSubject != Shop)
        {
            Step();
        }

        Start(RestoreJob.Create([Instance], new BackupSource("0123456789abcdef"), isTest: false));

        var (backup, restore) = (State.Jobs.Values.SkipLast(1).Last(), State.Jobs.Values.Last());
        Assert.True(backup is { State: JobState.Cancelling, Work.Stop: true });
        Assert.Null(JobRules.Next(restore, Input()));
        Finish();
        Assert.Equal(JobState.Done, State.Jobs[restore.Id].State);
        Run(Due!);
        Assert.Null(Due);
    }

    private StoredBackup Stored(string subject) =>
        new("0123456789abcdef", subject, "prod", "n1", 1, DateTimeOffset.FromUnixTimeMilliseconds(_nowMs), null);

    private void Correct(CorrectBackups command) => Apply(Make.Envelope(envelope => envelope.CorrectBackups = command));

    private void BackUp() => Run(BackupJob.Create(State, BackupJob.Everything(State)));

    private void Start(Job job) => Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(new JobChange(job, []))));

    private void Run(Job job)
    {
        Start(job);
        Finish();
    }

    private void Finish()
    {
        for (var steps = 0; State.Jobs.Values.Any(job => job.IsOpen); steps++)
        {
            Assert.True(steps < 40, "the job does not end");
            Step();
        }
    }

    private StepInput Input() =>
        new()
        {
            State = State,
            NowMs = _nowMs,
            Leader = new("id1"),
            IsResponsive = _ => true,
            HasReported = _ => true,
            HasStopped = copy => !copy.Wanted,
            ResultOf = work => new WorkResult(work.Id, WorkState.Done, ""),
        };

    private void Step()
    {
        if (!_records.Assigned("shop", 0).Wanted && JobRules.LockedInstances(State).Count == 0)
        {
            Apply(Decide(Decision(_records, "start", "shop", 0)));
            Apply(Status("id1", _records.Assigned("shop", 0), "healthy", homeMade: true));
        }

        if (JobRules.Next(State.Jobs.Values.First(job => job.IsOpen), Input()) is { } change)
        {
            Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));
        }
    }

    private void Apply(CommandEnvelope envelope)
    {
        envelope.Version = CommandVersions.Known;
        var reply = _records.Apply(envelope.At(_nowMs += 1_000));
        Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
    }
}
