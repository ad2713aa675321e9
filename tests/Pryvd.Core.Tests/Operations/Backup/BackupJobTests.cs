using Pryvd.Commands;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

/// <summary>S5, O3: a backup of several instances locks each one only while saving it.</summary>
public sealed class BackupJobTests
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(1).WithLatestVersion();
    private readonly Dictionary<string, WorkResult> _results = [];
    private bool _hasStopped = true;

    public BackupJobTests()
    {
        _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", count: 3)));
        for (var ordinal = 0; ordinal < 3; ordinal++)
        {
            _records.Apply(
                ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "core", ordinal, "n1"))
            );
            _records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", ordinal), "healthy", homeMade: true));
        }
    }

    private Job Job => _records.State.Jobs.Values.Last(job => job.Kind == "backup");

    [Fact]
    public void An_instance_can_be_moved_or_restored_before_its_turn_and_after_it()
    {
        StartBackup();
        Assert.Equal("instance/core/0", Assert.Single(CompleteSave("core/0").Subjects));
        Assert.Equal("conflict", Start(MoveJob.Create(new("core", 0), null)));
        Assert.Equal("ok", Start(MoveJob.Create(new("core", 1), null)));

        // The instance that the other job has locked is saved last, after waiting for that job.
        Assert.Equal("instance/core/2", Assert.Single(CompleteSave("core/2").Subjects));
        Step();
        Step();
        Assert.Equal("waiting for job 2 (move), which is using core/1", Job.Message);
        Assert.Empty(Job.Subjects);
        Assert.Equal("ok", Start(MoveJob.Create(new("core", 0), null)));
        CompleteJob(2);
        CompleteSave("core/1");
        while (Job.IsOpen)
        {
            Step();
        }

        Assert.Equal("saved core/0, core/2, core/1", Job.Message);
        Assert.Equal(["core/0", "core/1", "core/2"], _records.State.Backups.Keys);
    }

    [Fact]
    public void An_instance_that_stays_locked_by_another_job_is_reported_as_not_saved()
    {
        StartBackup();
        CompleteSave("core/0");
        Start(MoveJob.Create(new("core", 1), null));
        CompleteSave("core/2");
        for (var waited = 0; Job.IsOpen; waited++)
        {
            Assert.True(waited < 20);
            Step(TimeSpan.FromMinutes(waited));
        }

        Assert.Equal((JobState.Failed, "saved 2 of 3; not saved: core/1: job 2 (move) is using it"), (Job.State, Job.Message));
    }

    [Fact]
    public void The_schedule_waits_for_a_running_backup()
    {
        Assert.Equal(4, BackupJob.Next(_records.State, 10).Count);
        StartBackup();
        Assert.Empty(BackupJob.Next(_records.State, 10));
    }

    /// <summary>A database that was told to stop keeps writing until it has exited.</summary>
    [Fact]
    public void A_stopping_instance_is_saved_after_it_has_exited()
    {
        _records.Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "stop", "core", 0, "n1")));
        Assert.False(_records.Assigned("core", 0).Wanted);
        _hasStopped = false;
        StartBackup();
        Step();
        Step();
        Assert.Equal(("waiting for core/0 to stop", null), (Job.Message, Job.Work));

        _hasStopped = true;
        CompleteSave("core/0");
    }

    [Fact]
    public void Each_of_200_failed_backups_counts_as_failed()
    {
        _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("many", count: 200)));
        var names = Enumerable.Range(0, 200).Select(ordinal => $"many/{ordinal}").ToList();
        for (var ordinal = 0; ordinal < names.Count; ordinal++)
        {
            _records.Apply(
                ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "many", ordinal, "n1"))
            );
        }

        Assert.Equal("ok", Start(BackupJob.Create(_records.State, [.. names, "core/0"])));
        names.ForEach(name => CompleteSave(name, new string('x', 100), WorkState.Failed));
        CompleteSave("core/0");
        RunToEnd();

        Assert.Equal(JobState.Failed, Job.State);
        Assert.Matches(@"^\D*1\D+201\D", Job.Message);
        Assert.Equal(names, BackupJob.FailedBackups(_records.State).Select(failure => failure.Name));
        Assert.Equal(["core/0"], _records.State.Backups.Keys);
    }

    private void RunToEnd()
    {
        while (Job.IsOpen)
        {
            Step();
        }
    }

    private void StartBackup() => Assert.Equal("ok", Start(BackupJob.Create(_records.State, ["core/0", "core/1", "core/2"])));

    /// <summary>Steps the job until it is saving the named instance, then completes that work.</summary>
    /// <returns>The job as it was during the save.</returns>
    private Job CompleteSave(string name, string detail = "1 KiB", WorkState state = WorkState.Done, string code = "")
    {
        for (var steps = 0; Job.Work is null || _results.ContainsKey(Job.Work.Id); steps++)
        {
            Assert.True(steps < 10, $"{Job}");
            Step();
        }

        Assert.Equal(name, Job.Work.Arguments.BackupSubject);
        _results[Job.Work.Id] = new WorkResult(Job.Work.Id, state, detail) { Code = code };
        return Job;
    }

    private void Step(TimeSpan waited = default)
    {
        var input = new StepInput
        {
            State = _records.State,
            Waited = waited,
            Leader = new("id1"),
            IsResponsive = _ => true,
            HasStopped = _ => _hasStopped,
            ResultOf = work => _results.GetValueOrDefault(work.Id),
        };
        if (JobRules.Next(Job, input) is { } change)
        {
            Assert.Equal("ok", Put(change));
        }
    }

    private string Start(Job job) => Put(new JobChange(job, []));

    private void CompleteJob(long id) =>
        Assert.Equal("ok", Put(new JobChange(_records.State.Jobs[id] with { State = JobState.Done }, [])));

    private string Put(JobChange change) =>
        _records.Apply(Make.Envelope(envelope => (envelope.Version, envelope.PutJob) = (2, JobRecords.ToProto(change)))).Code;
}
