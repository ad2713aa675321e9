using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging.Abstractions;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Operations.Work;
using Pryvd.Store;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Operations;

/// <summary>R9, R12: a node runs a job's work once, even across daemon restarts, and reports the result to the job.</summary>
public sealed class WorkRunnerTests : IAsyncLifetime
{
    private readonly GuardLab _lab = new();
    private readonly ConcurrentQueue<string> _started = new();
    private readonly LocalStore _local;
    private readonly WorkJournal _memory;
    private CancellationTokenSource _daemon = new();

    public WorkRunnerTests()
    {
        Directory.CreateDirectory(Path.Combine(_lab.Folder, "logs"));
        _local = LocalStore.Open(Path.Combine(_lab.Folder, "local.db"));
        _memory = new WorkJournal(_local);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _daemon.CancelAsync();
        _daemon.Dispose();
        await _lab.DisposeAsync();
        _local.Dispose();
    }

    [Fact]
    public async Task A_command_survives_a_daemon_restart_and_the_new_daemon_reports_its_result()
    {
        var work = Command("until [ -e gate ]; do sleep .05; done; echo ran >>ran; exit 7");
        CreateRunner(_lab.Driver).Reconcile([(3, work)], _daemon.Token);
        await DriverLab.Until("it runs", async () => (await _lab.Driver.ListAsync(CancellationToken.None)).Count == 1);
        await StopDaemonAsync();
        await _lab.RestartDaemonAsync();
        CreateRunner(_lab.Driver).Reconcile([(3, work)], _daemon.Token);
        Assert.Equal(WorkState.Running, _memory.Find(work.Id)!.State);

        await File.WriteAllTextAsync(Path.Combine(_lab.Folder, "gate"), "");
        Assert.Equal("exit code 7", await WaitForResult(work, WorkState.Failed));
        Assert.Equal(["ran"], await File.ReadAllLinesAsync(Path.Combine(_lab.Folder, "ran")));
        await DriverLab.Until("the guard has forgotten it", async () =>
            (await _lab.Driver.ListAsync(CancellationToken.None)).Count == 0
        );
    }

    [Fact]
    public async Task A_command_interrupted_by_a_reboot_is_reported_as_lost_and_not_run_again()
    {
        var work = Command("echo ran >>ran; exec sleep 100");
        CreateRunner(_lab.Driver).Reconcile([(3, work)], _daemon.Token);
        await _lab.Written("ran");
        await StopDaemonAsync();

        // Simulates a reboot: the old processes are gone, and the new guard knows none of them.
        await using var other = new GuardLab();
        CreateRunner(other.Driver, "second").Reconcile([(3, work)], _daemon.Token);
        await WaitForResult(work, WorkState.Lost);
        Assert.Empty(await other.Driver.ListAsync(CancellationToken.None));
    }

    [Fact]
    public async Task A_stop_request_stops_a_running_command_and_prevents_a_pending_one()
    {
        var (work, later, daemon) = (
            Command("echo ran >>ran; exec sleep 100"),
            Command("echo never >never", "1-8") with
            {
                Stop = true,
            },
            CreateRunner(_lab.Driver)
        );
        daemon.Reconcile([(3, work)], _daemon.Token);
        await _lab.Written("ran");
        daemon.Reconcile([(3, work with { Stop = true }), (4, later)], _daemon.Token);
        await WaitForResult(work, WorkState.Failed);
        await WaitForResult(later, WorkState.Failed);
        Assert.False(File.Exists(Path.Combine(_lab.Folder, "never")));
    }

    [Fact]
    public async Task A_reboot_is_refused_without_a_systemd_service_and_completes_on_the_next_boot()
    {
        var work = Command("", "1-9") with { Action = JobWork.Reboot };
        CreateRunner(_lab.Driver).Reconcile([(3, work)], _daemon.Token);
        Assert.Contains("not a systemd service", await WaitForResult(work, WorkState.Failed), StringComparison.Ordinal);

        var started = work with { Id = "1-10" };
        _memory.Put(new WorkJournal.StartedWork(started.Id, "first", WorkState.Running, ""));
        CreateRunner(_lab.Driver, "second").Reconcile([(3, started)], _daemon.Token);
        await WaitForResult(started, WorkState.Done);
    }

    [Fact]
    public async Task The_reason_for_any_failure_of_work_reaches_its_job()
    {
        Exception[] failures =
        [
            new SnapshotException("no room"),
            new InvalidOperationException("a fault of ours"),
            new OperationCanceledException("too slow"),
            new IOException("the disk"),
            new TimeoutException("the clock"),
        ];
        var kinds = failures
            .Select(failure => new WorkKind(failure.Message, (_, _) => Task.FromException<string>(failure)))
            .Append(new("at once", (_, _) => throw failures[0]))
            .ToList();
        var works = kinds
            .Select((kind, number) => (Job: (long)number, Work: Command("", $"1-{number + 20}") with { Action = kind.Action }))
            .ToList();

        CreateRunner(_lab.Driver, kinds: kinds).Reconcile(works, _daemon.Token);

        Assert.Equal(
            failures.Select(failure => failure.Message).Append("no room"),
            await Task.WhenAll(works.Select(item => WaitForResult(item.Work, WorkState.Failed)))
        );
    }

    [Fact]
    public async Task Work_does_not_wait_for_the_work_of_other_jobs()
    {
        var gate = new TaskCompletionSource<string>();
        WorkKind[] kinds = [new("slow", (_, _) => gate.Task), new("quick", (_, _) => Task.FromResult("quick"))];
        var (slow, quick, daemon) = (
            Command("") with
            {
                Action = "slow",
            },
            Command("", "1-8") with
            {
                Action = "quick",
            },
            CreateRunner(_lab.Driver, kinds: kinds)
        );

        daemon.Reconcile([(1, slow)], _daemon.Token);
        daemon.Reconcile([(1, slow), (2, quick)], _daemon.Token);

        await WaitForResult(quick, WorkState.Done);
        gate.SetResult("slow");
        await WaitForResult(slow, WorkState.Done);
    }

    [Fact]
    public async Task Finished_work_does_not_restart_while_its_result_is_being_written()
    {
        var (ending, disk) = (new TaskCompletionSource(), new ManualResetEventSlim());
        var (work, daemon) = (
            Command("") with
            {
                Action = "copy",
            },
            CreateRunner(_lab.Driver, kinds: [new("copy", (_, _) => Task.FromResult("copied"))])
        );
        _memory.Changed += () =>
        {
            if (_memory.Find(work.Id)!.State == WorkState.Done)
            {
                ending.TrySetResult();
                disk.Wait(DriverLab.WaitTimeout);
            }
        };

        daemon.Reconcile([(1, work)], _daemon.Token);
        await ending.Task.WaitAsync(DriverLab.WaitTimeout);
        daemon.Reconcile([(1, work)], _daemon.Token);
        disk.Set();
        await WaitForResult(work, WorkState.Done);
        daemon.Reconcile([(1, work)], _daemon.Token);

        // Once this work has finished, any work that was launched earlier has started too.
        daemon.Reconcile([(1, work), (2, work with { Id = "1-8" })], _daemon.Token);
        await WaitForResult(work with { Id = "1-8" }, WorkState.Done);
        Assert.Equal([work.Id, "1-8"], _started);
        disk.Dispose();
    }

    [Fact]
    public async Task Work_of_a_halted_job_does_not_restart_however_much_later_work_runs()
    {
        var (halted, daemon) = (
            Command("") with
            {
                Action = "quick",
            },
            CreateRunner(_lab.Driver, kinds: [new("quick", (_, _) => Task.FromResult("done"))])
        );
        daemon.Reconcile([(1, halted)], _daemon.Token);
        await WaitForResult(halted, WorkState.Done);
        for (var i = 0; i < 60; i++)
        {
            var later = halted with { Id = $"1-{i + 100}" };
            daemon.Reconcile([(1, halted), (2, later)], _daemon.Token);
            await WaitForResult(later, WorkState.Done);
        }

        Assert.Equal(61, _started.Count);
    }

    [Fact]
    public void Output_of_jobs_that_are_forgotten_is_deleted_and_no_other()
    {
        var logs = Path.Combine(_lab.Folder, "logs");
        foreach (var folder in (string[])["_job-2", "_job-12", "_job-x", "core"])
        {
            Directory.CreateDirectory(Path.Combine(logs, folder));
        }

        WorkLoop.DeleteOutputBefore(logs, 12);
        Assert.Equal(
            ["_job-12", "_job-x", "core"],
            Directory.GetDirectories(logs).Select(Path.GetFileName).Order(StringComparer.Ordinal)
        );
    }

    private JobWork Command(string script, string id = "1-7") =>
        new()
        {
            Id = id,
            Node = new NodeId("id1"),
            Action = JobWork.Run,
            Command = $"cd {_lab.Folder} && {script}",
        };

    /// <summary>Creates the runner of a newly started daemon, with the state that is on disk.</summary>
    private WorkRunner CreateRunner(IDriver driver, string boot = "first", IReadOnlyList<WorkKind>? kinds = null)
    {
        var processes = new JobProcess(driver, _memory, new AgentPaths(_lab.Folder), "n1");
        return new WorkRunner(
            kinds ?? [new RollCommandWork(processes).Kind, new Reboot(driver, isService: false).Kind],
            _memory,
            boot,
            FindAsync,
            NullLogger.Instance
        );
    }

    private Task<Job?> FindAsync(long job, JobWork work)
    {
        _started.Enqueue(work.Id);
        return Task.FromResult<Job?>(
            new Job
            {
                Id = job,
                Kind = "test",
                Subjects = [],
                Values = ImmutableSortedDictionary<string, string>.Empty,
                Step = "test",
                Work = work,
            }
        );
    }

    private async Task StopDaemonAsync()
    {
        await _daemon.CancelAsync();
        _daemon.Dispose();
        _daemon = new CancellationTokenSource();
    }

    private async Task<string> WaitForResult(JobWork work, WorkState expected)
    {
        await DriverLab.Until($"{work.Action} has ended", () =>
            Task.FromResult(_memory.Find(work.Id) is { State: not WorkState.Running })
        );
        Assert.Equal(expected, _memory.Find(work.Id)!.State);
        return _memory.Find(work.Id)!.Detail;
    }
}
