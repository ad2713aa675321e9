using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Xunit.Abstractions;

namespace Simulation.Components;

/// <summary>
/// H3, H4, invariant 7: however nodes, links, clocks and daemons fail, no instance ever has two primaries, and each has one again
/// when the faults end.
/// </summary>
public sealed class ReplicaTests(ITestOutputHelper output)
{
    private const int DeadMs = 5_000;

    internal static readonly ComponentSpec Spec = new()
    {
        Name = "db",
        Count = 2,
        Replicas = 3,
        Command = ["/bin/run"],
        Hooks = new SortedDictionary<string, HookSpec>(StringComparer.Ordinal)
        {
            [HookNames.Follow] = new(["hook"], 1_000),
            [HookNames.Promote] = new(["hook"], 1_000),
        },
    };

    /// <summary>SIM_COMPONENT_SEEDS sets the number of seeds; SIM_COMPONENT_SEED runs a single seed and shows its log.</summary>
    [Fact]
    [Trait("Length", "Slow")]
    public void Copies_never_have_two_primaries_and_have_one_again()
    {
        var only = Environment.GetEnvironmentVariable("SIM_COMPONENT_SEED");
        var seeds = only is not null ? 1UL : ComponentSeeds.Count(60);
        var first = only is not null ? ulong.Parse(only, System.Globalization.CultureInfo.InvariantCulture) : 1;
        var changes = 0L;
        for (var seed = first; seed < first + seeds; seed++)
        {
            var run = new ComponentRun(seed, 3 + (int)(seed % 3), drift: 0.09);
            try
            {
                changes += RunScenario(run);
            }
            catch (Exception failure)
            {
                throw new SimulationException(
                    $"{failure.Message}\nAgain, with its course: SIM_COMPONENT_SEED={seed}\n{string.Join('\n', run.LogLines.TakeLast(only is null ? 60 : 10_000))}",
                    failure
                );
            }
        }

        output.WriteLine($"{seeds} seeds, {changes} new primaries");
        Assert.True(only is not null || changes > (long)seeds, "little happened");
    }

    /// <summary>Random faults almost never reconnect a node for just the time between a proposal and its commit.</summary>
    [Fact]
    public void A_primary_that_reconnects_during_its_failover_gets_no_lease() =>
        ForEachSeed(run =>
        {
            const int CommitMs = 4_000;
            var primary = PrimaryOf(run);
            var node = run.Nodes.Single(node => node.Id == primary.Node);
            var isProposed = false;
            run.CommitDelayMs = command =>
            {
                var isPromotion = command.Decide?.Decisions.Any(decision => decision.Action == JobDecision.MakePrimary) == true;
                isProposed |= isPromotion;
                return isPromotion ? CommitMs : null;
            };

            run.Isolate(node);
            for (var waited = 0; !isProposed; waited += 10)
            {
                Assert.True(waited < 30_000, "the leader proposes no promotion");
                run.Advance(10);
            }

            run.HealLinks();
            run.Advance(CommitMs - 100);
            run.Isolate(node);
            run.Advance(DeadMs);
            Assert.NotEqual(primary.Instance, PrimaryOf(run).Instance);

            run.HealLinks();
            run.Advance(20_000);
            RequireRecovered(run);
        });

    /// <summary>H3: failover takes the dead timeout plus a short time for the role change.</summary>
    [Theory]
    [InlineData(false, 1_000)]
    [InlineData(true, 3_000)]
    [Trait("Length", "Slow")]
    public void When_the_node_of_a_primary_dies_another_copy_takes_writes_in_time(bool killLeader, int limitMs)
    {
        var slowest = 0L;
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var run = new ComponentRun(seed, 4, drift: 0.005, isCalm: true);
            run.RaiseVersion();
            run.Put(Spec with { Count = 4 });
            run.Advance(12_000);
            var victim = run.Nodes.First(node => node == run.Leader == killLeader && node.Primaries.Any());
            var lost = victim.Primaries.Select(instance => instance.First).ToList();
            victim.CutPower();
            var began = run.Scheduler.Now;
            while (!lost.TrueForAll(instance => run.Nodes.Any(node => node.Primaries.Any(copy => copy.First == instance))))
            {
                run.Advance(10);
                Assert.True(
                    run.Scheduler.Now - began < 30_000,
                    $"seed {seed}: no other primary after 30 s\n{string.Join('\n', run.LogLines.TakeLast(30))}"
                );
            }

            slowest = Math.Max(slowest, run.Scheduler.Now - began);
        }

        output.WriteLine($"other copies take writes within {slowest} ms of simulated time, {DeadMs} ms is the dead timeout");
        Assert.InRange(slowest, 0, DeadMs + limitMs);
    }

    /// <summary>H3: only an operator may abandon writes that exist only on machines that will not return.</summary>
    [Fact]
    [Trait("Length", "Slow")]
    public void When_a_primary_and_a_follower_die_together_the_last_copy_takes_over_only_if_an_operator_accepts_the_loss() =>
        ForEachSeed(run =>
        {
            run.Replication = new SimReplication(run);
            run.Put(ReplicationTests.Spec);
            run.Advance(10_000);
            var copies = run
                .State.Newest.Running.Assignments.CopiesOf(PrimaryOf(run).Instance)
                .OrderBy(copy => copy.Role == InstanceRole.Follower)
                .ToList();
            foreach (var copy in copies.Take(2))
            {
                run.Nodes.Single(node => node.Id == copy.Node).CutPower();
            }

            run.Advance(30_000);
            Assert.Equal((copies[0].Instance, true), (PrimaryOf(run).Instance, PrimaryOf(run).AwaitingMs > 0));

            run.Replication.AcceptLoss(copies[0].Instance);
            Put(
                run,
                SwitchoverJob.Create(
                    copies[0].Instance,
                    copies.Skip(1).Select(copy => copy.Instance),
                    to: null,
                    acceptsLoss: true
                )
            );
            Until(run, job => !job.IsOpen);
            Assert.Equal((JobState.Done, copies[2].Instance), (Newest(run).State, PrimaryOf(run).Instance));
        });

    public static TheoryData<string, string> Deaths
    {
        get
        {
            var deaths = new TheoryData<string, string>();
            foreach (var step in SwitchoverJob.Kind.Steps)
            {
                foreach (var who in new[] { "leader", "primary", "heir", "nobody" })
                {
                    deaths.Add(step.Name, who);
                }
            }

            return deaths;
        }
    }

    /// <summary>H3, R9: the job completes or is rolled back, and there is one primary in the end.</summary>
    [Theory]
    [Trait("Length", "Slow")]
    [MemberData(nameof(Deaths))]
    public void A_switchover_leaves_one_primary_whoever_dies_at_whichever_step(string step, string who)
    {
        for (var seed = 1UL; seed <= 3; seed++)
        {
            var run = new ComponentRun(seed, 5, drift: 0.02, isCalm: true);
            run.RaiseVersion();
            run.Put(Spec with { Hooks = Spec.Hooks.Append(new(HookNames.Demote, new HookSpec(["hook"], 1_000))).ToDictionary() });
            run.Advance(12_000);
            var copies = run.State.Newest.Running.Assignments.CopiesOf(new InstanceId("db", 0)).ToList();
            var primary = copies.Single(copy => copy.Role == InstanceRole.Primary);
            Put(
                run,
                SwitchoverJob.Create(
                    primary.Instance,
                    copies.Select(copy => copy.Instance).Where(copy => copy != primary.Instance),
                    null
                )
            );
            Until(run, job => job.Step == step || !job.IsOpen);
            var successor = Newest(run).Values.GetValueOrDefault("heir", "") is { Length: > 0 } chosen
                ? chosen
                : copies[^1].Instance.ToString();
            LosePower(
                run,
                who switch
                {
                    "leader" => run.Leader,
                    "primary" => run.Nodes.Single(node => node.Id == primary.Node),
                    "heir" => run.Nodes.Single(node =>
                        copies.Any(copy => copy.Instance.ToString() == successor && copy.Node == node.Id)
                    ),
                    _ => null,
                }
            );
            Assert.True(
                who != "nobody"
                    || run.State.Newest.Running.Assignments.PrimaryOf(primary.Instance)!.Instance.ToString()
                        == Newest(run).Values.GetValueOrDefault("heir", ""),
                $"{Newest(run)}"
            );
        }
    }

    /// <summary>H3: the switchover happens automatically.</summary>
    [Fact]
    [Trait("Length", "Slow")]
    public void A_primary_whose_node_is_drained_lets_another_copy_take_over_first() =>
        ForEachSeed(run =>
        {
            var primary = PrimaryOf(run);
            Put(run, DrainJob.Create(run.State.Newest.Nodes.Find(primary.Node)!));
            Until(run, _ => run.State.Newest.Jobs.Values.All(job => !job.IsOpen));
            Assert.All(run.State.Newest.Jobs.Values, job => Assert.Equal(JobState.Done, job.State));
            Assert.Equal(InstanceRole.Follower, run.State.Newest.Running.Assignments.Find(primary.Instance)!.Role);
            Assert.NotEqual(primary.Node, PrimaryOf(run).Node);
            run.Advance(20_000);
            RequireRecovered(run);
        });

    [Fact]
    public void A_primary_that_moves_lets_another_copy_take_over_first() =>
        ForEachSeed(run =>
        {
            var primary = PrimaryOf(run);
            var subjects = AutomaticSwitchovers
                .OtherReplicas(run.State.Newest, primary)
                .Prepend(primary.Instance)
                .Select(JobRules.SubjectOf);
            Put(run, MoveJob.Create(primary.Instance, to: null) with { Subjects = [.. subjects] });
            Until(run, job => !job.IsOpen);
            Assert.Equal(JobState.Done, Newest(run).State);
            var moved = run.State.Newest.Running.Assignments.Find(primary.Instance)!;
            Assert.Equal((InstanceRole.Follower, true), (moved.Role, moved.Node != primary.Node));
            run.Advance(20_000);
            RequireRecovered(run);
        });

    [Fact]
    public void A_primary_that_is_surplus_lets_a_copy_that_stays_take_over_first() =>
        ForEachSeed(run =>
        {
            var copies = run.State.Newest.Running.Assignments.CopiesOf(PrimaryOf(run).Instance).ToList();
            Put(
                run,
                SwitchoverJob.Create(
                    copies[0].Instance,
                    copies.Skip(1).Select(copy => copy.Instance),
                    $"n{run.Nodes.Single(node => node.Id == copies[2].Node).Number}"
                )
            );
            Until(run, job => !job.IsOpen);
            Assert.Equal(copies[2].Instance, PrimaryOf(run).Instance);

            run.Put(Spec with { Replicas = 1 });
            for (var waited = 0; run.State.Newest.Running.Assignments.Count > Spec.Count; waited += 100)
            {
                Assert.True(waited < 120_000, $"{Newest(run)}");
                run.Advance(100);
            }

            run.Advance(20_000);
            Assert.All(run.State.Newest.Running.Assignments.All, assignment =>
                Assert.Equal(
                    (0, InstanceRole.Alone, assignment.Node),
                    (assignment.Instance.Copy, assignment.Role, run.Running(assignment.Instance).Single().Id)
                )
            );
        });

    private static void ForEachSeed(Action<ComponentRun> scenario)
    {
        for (var seed = 1UL; seed <= 3; seed++)
        {
            var run = new ComponentRun(seed, 5, drift: 0.02, isCalm: true) { Writes = true };
            try
            {
                run.RaiseVersion();
                run.Put(Spec);
                run.Advance(12_000);
                scenario(run);
            }
            catch (Exception failure)
            {
                throw new SimulationException(
                    $"{failure.Message}\nSEED={seed}\n{string.Join('\n', run.LogLines.TakeLast(60))}",
                    failure
                );
            }
        }
    }

    private static Assignment PrimaryOf(ComponentRun run) =>
        run.State.Newest.Running.Assignments.PrimaryOf(new InstanceId("db", 0))!;

    public static TheoryData<string, string> DeathsInRestore
    {
        get
        {
            var deaths = new TheoryData<string, string>();
            foreach (var step in RestoreJob.Kind.Steps.Where(step => !step.Name.Contains('-', StringComparison.Ordinal)))
            {
                foreach (var who in new[] { "leader", "primary", "follower", "nobody" })
                {
                    deaths.Add(step.Name, who);
                }
            }

            return deaths;
        }
    }

    /// <summary>S5: the primary gets the data of a backup, and its followers start empty.</summary>
    [Theory]
    [Trait("Length", "Slow")]
    [MemberData(nameof(DeathsInRestore))]
    public void A_restore_leaves_one_primary_whoever_dies_at_whichever_step(string step, string who)
    {
        for (var seed = 1UL; seed <= 3; seed++)
        {
            var run = new ComponentRun(seed, 5, drift: 0.02, isCalm: true);
            run.RaiseVersion();
            run.Put(Spec);
            run.Advance(12_000);
            var copies = run
                .State.Newest.Running.Assignments.CopiesOf(new InstanceId("db", 0))
                .OrderBy(copy => copy.Role == InstanceRole.Follower)
                .ToList();
            Put(
                run,
                RestoreJob.Create(copies.Select(copy => copy.Instance), new BackupSource("0123456789abcdef"), isTest: false)
            );
            Until(run, job => job.Step == step || !job.IsOpen);
            LosePower(
                run,
                who switch
                {
                    "leader" => run.Leader,
                    "primary" => run.Nodes.Single(node => node.Id == copies[0].Node),
                    "follower" => run.Nodes.Single(node => node.Id == copies[1].Node),
                    _ => null,
                }
            );
            if (who == "nobody")
            {
                Assert.True(Newest(run).State == JobState.Done, Newest(run).Message);
                Assert.Equal(3, run.LogLines.Count(line => line.Contains("begins to put", StringComparison.Ordinal)));
                Assert.Equal(copies[0].Instance, run.State.Newest.Running.Assignments.PrimaryOf(copies[0].Instance)!.Instance);
            }
        }
    }

    /// <summary>Cuts the power for a few seconds, then requires that the job ends and all replicas run.</summary>
    private static void LosePower(ComponentRun run, SimNode? victim)
    {
        victim?.CutPower();
        run.Advance(8_000);
        if (victim is { IsUp: false })
        {
            victim.Start();
        }

        Until(run, job => !job.IsOpen);
        run.Advance(20_000);
        RequireRecovered(run);
    }

    private static Job Newest(ComponentRun run) => run.State.Newest.Jobs.Values.Last();

    private static void Put(ComponentRun run, Job job) =>
        Assert.Equal(
            "ok",
            run.Commit(new CommandEnvelope { Cause = "test", PutJob = JobRecords.ToProto(new JobChange(job, [])) }).Reply.Code
        );

    private static void Until(ComponentRun run, Func<Job, bool> condition)
    {
        for (var waited = 0; !condition(Newest(run)); waited += 10)
        {
            Assert.True(waited < 400_000, $"{Newest(run)}\n{string.Join('\n', run.LogLines.TakeLast(40))}");
            run.Advance(10);
        }
    }

    /// <returns>How often an instance got a new primary.</returns>
    private static long RunScenario(ComponentRun run)
    {
        run.RaiseVersion();
        run.Put(Spec);
        run.Advance(8_000);
        for (var i = 0; i < 8; i++)
        {
            ComponentTests.InjectFault(run);
            run.Advance(run.Next(9_000));
            if (run.Next(2) == 0)
            {
                ComponentTests.Heal(run);
            }
        }

        ComponentTests.Heal(run);
        run.SetDeadTimeout(DeadMs);
        run.IsCalm = true;
        run.Advance(25_000);
        ComponentTests.Heal(run);
        run.Advance(20_000);
        return RequireRecovered(run);
    }

    internal static long RequireRecovered(ComponentRun run)
    {
        var copies = run.State.Newest.Running.Assignments.All.ToList();
        foreach (var copy in copies)
        {
            var node = run.Running(copy.Instance).SingleOrDefault();
            SimulationException.Require(
                copy.Wanted && node?.Id == copy.Node,
                $"{copy.Instance}, {copy.Role.Word()}, does not run where it belongs: {run.State.Newest.Running.StatusOf(copy)?.Detail}"
            );
            SimulationException.Require(
                node!.Primaries.Contains(copy.Instance) == (copy.Role == InstanceRole.Primary),
                $"{copy.Instance} does not have its role"
            );
        }

        SimulationException.Require(
            copies.Count == 6 && copies.Count(copy => copy.Role == InstanceRole.Primary) == 2,
            "not all copies are there, with one primary each"
        );
        return copies.Count(copy => copy.ArrivalGeneration > 0);
    }
}
