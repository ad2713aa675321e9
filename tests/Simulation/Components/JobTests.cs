using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>
/// R9, R12: runs jobs on real leader loops and agents, and kills the leader or cancels the job at each of its steps.
/// </summary>
public sealed class JobTests
{
    /// <summary>Shorter than a lease, because a node cannot renew leases while its daemon is down.</summary>
    private const int DowntimeMs = 1_000;

    public static TheoryData<string> StepsOfDrain => [.. DrainJob.Kind.Steps.Skip(1).Select(step => step.Name)];

    public static TheoryData<string> StepsOfRoll => [.. RollJob.Kind.Steps.Select(step => step.Name)];

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(4)]
    public void S5_everything_is_saved_once_when_the_leader_dies_in_a_backup(int saved)
    {
        foreach (var run in Runs())
        {
            Put(run, new JobChange(BackupJob.Create(run.State.Newest, BackupJob.Everything(run.State.Newest)), []));
            string[] subjects = ["cluster", "db/0", "db/1", "db/2", "db/3"];
            Until(run, job => job.Work is not null && subjects.Count(run.State.Newest.Backups.ContainsKey) == saved);
            var killed = run.Leader!;
            killed.KillDaemon();
            run.Scheduler.After(DowntimeMs, killed.Start);
            Until(run, job => !job.IsOpen);
            Assert.Equal(JobState.Done, Newest(run).State);
            Assert.Equal(subjects, subjects.Where(run.State.Newest.Backups.ContainsKey));
            Assert.Equal(5, run.LogLines.Count(line => line.Contains("begins to save", StringComparison.Ordinal)));
        }
    }

    /// <summary>The steps of a restore in which nothing fails.</summary>
    public static TheoryData<string> StepsOfRestore =>
        [.. RestoreJob.Kind.Steps.Select(step => step.Name).Where(step => !step.Contains('-', StringComparison.Ordinal))];

    [Theory]
    [MemberData(nameof(StepsOfRestore))]
    [Trait("Length", "Slow")]
    public void S5_a_restored_instance_runs_once_whichever_leader_dies_at_which_step(string step)
    {
        foreach (var run in Runs())
        {
            Put(
                run,
                new JobChange(
                    RestoreJob.Create([new InstanceId("db", 1)], new BackupSource("0123456789abcdef"), isTest: false),
                    []
                )
            );
            Until(run, job => job.Step == step);
            var killed = run.Leader!;
            killed.KillDaemon();
            run.Scheduler.After(DowntimeMs, killed.Start);
            Until(run, job => !job.IsOpen);
            Assert.True(Newest(run).State == JobState.Done, Newest(run).Message);
            Assert.Single(run.LogLines, line => line.Contains("begins to put", StringComparison.Ordinal));
            RequireAllHealthy(run);
        }
    }

    [Theory]
    [MemberData(nameof(StepsOfDrain))]
    public void R9_the_next_leader_continues_a_drain_from_the_step_at_which_the_last_one_died(string step)
    {
        foreach (var run in Runs())
        {
            Start(run, DrainJob.Create(run.State.Newest.Nodes.Find("n2")!));
            Until(run, job => job.Step == step);
            var killed = run.Leader!;
            killed.KillDaemon();
            run.Scheduler.After(DowntimeMs, killed.Start);
            Until(run, job => !job.IsOpen);
            Assert.Equal(JobState.Done, Newest(run).State);
            Assert.DoesNotContain(run.State.Newest.Running.Assignments.On(new NodeId("id-n2")), assignment =>
                assignment.Spec.Home == HomePolicy.Anywhere
            );
        }
    }

    [Theory]
    [MemberData(nameof(StepsOfDrain))]
    public void R9_a_cancelled_drain_leaves_the_node_as_it_was(string step)
    {
        foreach (var run in Runs())
        {
            Start(run, DrainJob.Create(run.State.Newest.Nodes.Find("n2")!));
            Until(run, job => job.Step == step);
            Put(run, new JobChange(JobRules.Cancel(Newest(run), stopNow: false)!, []));
            Until(run, job => !job.IsOpen);
            Assert.Equal(JobState.Cancelled, Newest(run).State);
            RequireAllHealthy(run);
        }
    }

    [Theory]
    [Trait("Length", "Slow")]
    [MemberData(nameof(StepsOfRoll))]
    public void R12_a_roll_reboots_each_machine_once_whichever_leader_dies_at_which_step(string step)
    {
        foreach (var run in Runs())
        {
            Start(run, Roll());
            Until(run, job => job.Step == step && (step == "next" || job.Values.ContainsKey("node")));
            var killed = run.Leader!;
            killed.KillDaemon();
            run.Scheduler.After(DowntimeMs, killed.Start);
            Until(run, job => !job.IsOpen);
            Assert.Equal((JobState.Done, "updated n"), (Newest(run).State, Newest(run).Message[..9]));
            Assert.Equal(["n1", "n2", "n3", "n4", "n5"], Newest(run).Values["updated"].Split(' ').Order());
            Assert.Equal(5, run.LogLines.Count(line => line.Contains("begins to reboot", StringComparison.Ordinal)));
            Assert.Equal(5, run.LogLines.Count(line => line.Contains("begins to run", StringComparison.Ordinal)));
            RequireAllHealthy(run);
        }
    }

    [Theory]
    [MemberData(nameof(StepsOfRoll))]
    public void R12_a_cancelled_roll_returns_every_machine_to_service(string step)
    {
        foreach (var run in Runs())
        {
            Start(run, Roll());
            Until(run, job => job.Step == step && (step == "next" || job.Values.ContainsKey("node")));
            Put(run, new JobChange(JobRules.Cancel(Newest(run), stopNow: false)!, []));
            Until(run, job => !job.IsOpen);
            Assert.Equal(JobState.Cancelled, Newest(run).State);
            RequireAllHealthy(run);
        }
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void R12_no_machine_is_updated_while_it_leads_and_unmovable_instances_stop_with_their_machine()
    {
        var run = Runs().First();
        run.Put(
            new ComponentSpec
            {
                Name = "fixed",
                Count = 5,
                Command = ["run"],
                Home = HomePolicy.Anywhere,
                Ports = [new PortSpec("admin", 9_090)],
            }
        );
        run.Advance(10_000);
        Start(run, Roll());
        Until(run, job => !job.IsOpen || (job.Work is { } work && work.Node == run.Leader!.Id));
        Assert.Equal(JobState.Done, Newest(run).State);
        RequireAllHealthy(run);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void R12_an_unhealthy_component_blocks_a_roll_unless_it_is_ignored()
    {
        var run = Runs().First();
        run.Put(
            new ComponentSpec
            {
                Name = "sick",
                Count = 1,
                Command = ["run"],
                Constraints = [new TagConstraint("gpu", [], false)],
            }
        );
        Start(run, Roll());
        run.Advance(60_000);
        Assert.Contains("instances of sick have a node", Newest(run).Message, StringComparison.Ordinal);
        Put(run, new JobChange(JobRules.Cancel(Newest(run), stopNow: false)!, []));
        Until(run, job => !job.IsOpen);

        Start(run, Roll("sick"));
        Until(run, job => !job.IsOpen);
        Assert.Equal(JobState.Done, Newest(run).State);
    }

    [Fact]
    public void A_roll_moves_each_instance_once()
    {
        for (var seed = 1UL; seed <= 4; seed++)
        {
            var run = new ComponentRun(seed, 3, drift: 0.02, isCalm: true) { StepMs = 10 };
            run.RaiseVersion();
            run.Put(
                new ComponentSpec
                {
                    Name = "core",
                    Count = 1,
                    Command = ["run"],
                    Home = HomePolicy.Anywhere,
                }
            );
            run.Advance(10_000);

            Start(run, RollJob.Create(["n1", "n2", "n3"], "", reboot: true, needsApproval: false, []));
            Until(run, job => !job.IsOpen);

            Assert.Equal((JobState.Done, 2), (Newest(run).State, run.Starts));
        }
    }

    private static Job Roll(params string[] ignored) =>
        RollJob.Create(["n1", "n2", "n3", "n4", "n5"], "upgrade", reboot: true, needsApproval: false, ignored);

    private static void RequireAllHealthy(ComponentRun run)
    {
        run.Advance(10_000);
        Assert.All(run.State.Newest.Nodes.Active, node => Assert.Equal((NodeState.Ready, false), (node.State, node.Cordoned)));
        Assert.All(run.State.Newest.Running.Assignments.All, assignment =>
            Assert.Equal(assignment.Node, run.Running(assignment.Instance).Single().Id)
        );
    }

    private static IEnumerable<ComponentRun> Runs()
    {
        for (var seed = 1UL; seed <= 4; seed++)
        {
            // With five nodes there is still a quorum while one reboots and the leader's daemon is dead.
            var run = new ComponentRun(seed, 5, drift: 0.02, isCalm: true);
            run.RaiseVersion();
            run.Put(
                new ComponentSpec
                {
                    Name = "core",
                    Count = 8,
                    Command = ["run"],
                    Home = HomePolicy.Anywhere,
                }
            );
            run.Put(
                new ComponentSpec
                {
                    Name = "db",
                    Count = 4,
                    Command = ["run"],
                    Home = HomePolicy.Wait,
                }
            );
            run.Advance(10_000);
            Assert.Equal(12, run.State.Newest.Running.Statuses.Values.Count(status => status.State == InstanceState.Healthy));
            yield return run;
        }
    }

    private static Job Newest(ComponentRun run) => run.State.Newest.Jobs.Values.Last();

    private static void Start(ComponentRun run, Job job) =>
        Put(run, JobRules.Start(job, new StepInput { State = run.State.Newest }));

    private static void Put(ComponentRun run, JobChange change) =>
        Assert.Equal("ok", run.Commit(new CommandEnvelope { Cause = "test", PutJob = JobRecords.ToProto(change) }).Reply.Code);

    /// <summary>
    /// Advances time until the job meets the condition, and checks throughout that no component has more than one instance down.
    /// </summary>
    private static void Until(ComponentRun run, Func<Job, bool> condition)
    {
        for (var waited = 0; !condition(Newest(run)); waited += 10)
        {
            Assert.True(waited < 300_000, $"{Newest(run)}\n{string.Join('\n', run.LogLines.TakeLast(40))}");
            run.Advance(10);
            var down = run
                .State.Newest.Running.Assignments.All.Where(assignment =>
                    assignment.Instance.Component == "core" && !run.Running(assignment.Instance).Any()
                )
                .ToList();
            Assert.True(down.Count <= 1, $"down at once: {string.Join(", ", down.Select(assignment => assignment.Instance))}");
            var without = run
                .State.Newest.Running.Assignments.All.Where(assignment =>
                    assignment.Spec.Home == HomePolicy.Wait && !run.Running(assignment.Instance).Any()
                )
                .Select(assignment => assignment.Node)
                .Distinct()
                .ToList();
            Assert.True(without.Count <= 1, $"homes are down on {string.Join(" and ", without)} at once");
        }
    }
}
