using Pryvd.Commands;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

/// <summary>S5, O3: a backup of several instances locks each one only while saving it.</summary>
public sealed class BackupJobTests
{
    private readonly MemoryRecords _records = MakeRunning.Cluster(1).Raised();
    private readonly Dictionary<string, WorkResult> _results = [];
    private bool _hasStopped = true;

    public BackupJobTests()
    {
        _records.Apply(MakeRunning.Put(MakeRunning.Spec("core", count: 3)));
        for (var ordinal = 0; ordinal < 3; ordinal++)
        {
            _records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", "core", ordinal, "n1")));
            _records.Apply(MakeRunning.Status("id1", _records.Assigned("core", ordinal), "healthy", homeMade: true));
        }
    }

    private Job Job => _records.State.Jobs.Values.Last(job => job.Kind == "backup");

    [Fact]
    public void An_instance_can_be_moved_or_restored_before_its_turn_and_after_it()
    {
        Begin();
        Assert.Equal("instance/core/0", Assert.Single(Work("core/0").Subjects));
        Assert.Equal("conflict", Start(MoveJob.Of(new("core", 0), null)));
        Assert.Equal("ok", Start(MoveJob.Of(new("core", 1), null)));

        // The instance that the other job has locked is saved last, after waiting for that job.
        Assert.Equal("instance/core/2", Assert.Single(Work("core/2").Subjects));
        Step();
        Step();
        Assert.Equal("waiting for job 2 (move), which is working on core/1", Job.Message);
        Assert.Empty(Job.Subjects);
        Assert.Equal("ok", Start(MoveJob.Of(new("core", 0), null)));
        End(2);
        Work("core/1");
        while (Job.IsOpen)
        {
            Step();
        }

        Assert.Equal("saved core/0, core/2, core/1", Job.Message);
        Assert.Equal(["core/0", "core/1", "core/2"], _records.State.Backups.Keys);
    }

    [Fact]
    public void What_another_job_does_not_let_go_of_is_named_in_the_end()
    {
        Begin();
        Work("core/0");
        Start(MoveJob.Of(new("core", 1), null));
        Work("core/2");
        for (var waited = 0; Job.IsOpen; waited++)
        {
            Assert.True(waited < 20);
            Step(TimeSpan.FromMinutes(waited));
        }

        Assert.Equal((JobState.Failed, "saved 2 of 3; not saved: core/1: job 2 (move) is working on it"), (Job.State, Job.Message));
    }

    [Fact]
    public void The_schedule_waits_for_a_backup_that_is_being_made()
    {
        Assert.Equal(4, BackupJob.Next(_records.State, 10).Count);
        Begin();
        Assert.Empty(BackupJob.Next(_records.State, 10));
    }

    /// <summary>A database that was told to stop keeps writing until it has exited.</summary>
    [Fact]
    public void What_is_being_stopped_is_saved_when_it_has_ended()
    {
        _records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "stop", "core", 0, "n1")));
        Assert.False(_records.Assigned("core", 0).Wanted);
        _hasStopped = false;
        Begin();
        Step();
        Step();
        Assert.Equal(("waiting for core/0 to stop", null), (Job.Message, Job.Work));

        _hasStopped = true;
        Work("core/0");
    }

    /// <summary>The warning stays until a consistent backup replaces the inconsistent one.</summary>
    [Fact]
    public void A_backup_that_is_not_of_one_moment_says_so_in_the_job_and_in_the_status()
    {
        const string torn = "not of one moment, so it may not open: there is no room";
        Begin();
        Work("core/0", $"1 KiB, as backup 1234; {torn}");
        Work("core/1");
        Work("core/2");
        End();
        Assert.Equal((JobState.Done, $"saved core/0, core/1, core/2; core/0 is {torn}"), (Job.State, Job.Message));
        Assert.Equal([$"core/0 is {torn}"], BackupJob.TornNow(_records.State));

        Assert.Equal("ok", Start(BackupJob.Of(_records.State, ["core/0"])));
        Work("core/0");
        End();
        Assert.Empty(BackupJob.TornNow(_records.State));
    }

    [Fact]
    public void Each_of_200_failed_backups_counts_as_failed()
    {
        _records.Apply(MakeRunning.Put(MakeRunning.Spec("many", count: 200)));
        var names = Enumerable.Range(0, 200).Select(ordinal => $"many/{ordinal}").ToList();
        for (var ordinal = 0; ordinal < names.Count; ordinal++)
        {
            _records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", "many", ordinal, "n1")));
        }

        Assert.Equal("ok", Start(BackupJob.Of(_records.State, [.. names, "core/0"])));
        names.ForEach(name => Work(name, new string('x', 100), WorkState.Failed));
        Work("core/0");
        End();

        Assert.Equal(JobState.Failed, Job.State);
        Assert.Matches(@"^\D*1\D+201\D", Job.Message);
        Assert.Equal(names, BackupJob.FailedNow(_records.State).Select(failure => failure.Name));
        Assert.Equal(["core/0"], _records.State.Backups.Keys);
    }

    private void End()
    {
        while (Job.IsOpen)
        {
            Step();
        }
    }

    private void Begin() => Assert.Equal("ok", Start(BackupJob.Of(_records.State, ["core/0", "core/1", "core/2"])));

    /// <summary>Steps the job until it is saving the named instance, then completes that work.</summary>
    /// <returns>The job as it was during the save.</returns>
    private Job Work(string name, string detail = "1 KiB", WorkState state = WorkState.Done)
    {
        for (var steps = 0; Job.Work is null || _results.ContainsKey(Job.Work.Id); steps++)
        {
            Assert.True(steps < 10, $"{Job}");
            Step();
        }

        Assert.Equal(name, Job.Work.Command);
        _results[Job.Work.Id] = new WorkResult(Job.Work.Id, state, detail);
        return Job;
    }

    private void Step(TimeSpan waited = default)
    {
        var input = new StepInput { State = _records.State, Waited = waited, Leader = new("id1"), Hears = _ => true, HasStopped = _ => _hasStopped, ResultOf = work => _results.GetValueOrDefault(work.Id) };
        if (JobRules.Next(Job, input) is { } change)
        {
            Assert.Equal("ok", Put(change));
        }
    }

    private string Start(Job job) => Put(new JobChange(job, []));

    private void End(long id) => Assert.Equal("ok", Put(new JobChange(_records.State.Jobs[id] with { State = JobState.Done }, [])));

    private string Put(JobChange change) => _records.Apply(Make.Envelope(envelope => (envelope.Version, envelope.PutJob) = (2, JobRecords.Of(change)))).Code;
}
