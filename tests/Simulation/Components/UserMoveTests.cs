using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>S2: a user who writes continuously moves to another instance, while machines die at each step of the job.</summary>
public sealed class UserMoveTests
{
    private const int Seeds = 3;
    private const string Name = "ana";

    private static readonly InstanceId Source = new("db", 0);
    private static readonly InstanceId Target = new("db", 1);

    public static IEnumerable<object[]> Deaths =>
        from step in UserMoveJob.Kind.Steps
        from who in (string[])["leader", "source", "target", "nobody"]
        select new object[] { step.Name, who };

    [Theory]
    [Trait("Length", "Slow")]
    [MemberData(nameof(Deaths))]
    public void Moves_keep_every_event_of_a_user_in_one_instance_whoever_dies(string step, string who)
    {
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var run = new ComponentRun((ulong)seed, 5, drift: 0.02, isCalm: true) { Client = new SimClient() };
            try
            {
                RunScenario(run, step, who, isShort: seed % 2 == 0);
            }
            catch (Exception failure)
            {
                throw new SimulationException(
                    $"{failure.Message}\nSEED={seed}\n{Newest(run)}\n{string.Join('\n', run.LogLines.TakeLast(60))}",
                    failure
                );
            }
        }
    }

    private static void RunScenario(ComponentRun run, string step, string who, bool isShort)
    {
        StartMove(run);
        Until(run, job => job.Step == step || !job.IsOpen);

        // Advances to a random point within the step.
        run.Advance(run.Next(400));
        var victim = who switch
        {
            "leader" => run.Leader,
            "source" => run.Running(Source).Single(),
            "target" => run.Running(Target).Single(),
            _ => null,
        };
        victim?.CutPower();
        run.Scheduler.After(isShort ? 1_000 : 20_000, () => victim?.Start());
        Until(run, job => !job.IsOpen);
        run.Advance(25_000);
        var home = run.State.FindUser(Source.Component, Name)!.Instance;
        Assert.Equal(Newest(run).State == JobState.Done ? Target : Source, home);
        run.Client!.RequireAllIn(home, run.Nodes);
    }

    private static void StartMove(ComponentRun run)
    {
        run.RaiseVersion();
        run.Put(
            new ComponentSpec
            {
                Name = Source.Component,
                Count = 2,
                Command = ["run"],
                Hooks = new SortedDictionary<string, HookSpec>(
                    UserMoveJob.Hooks.ToDictionary(hook => hook, hook => new HookSpec([hook], 1_000))
                ),
            }
        );
        run.Advance(10_000);
        Commit(
            run,
            new CommandEnvelope
            {
                AddUsers = new AddUsers
                {
                    Component = Source.Component,
                    Users =
                    {
                        new UserRecord { Name = Name, Home = Source.Ordinal },
                    },
                },
            }
        );
        run.Running(Source).Single().Disk.Users[Source] = new SimUser([], IsFrozen: false);
        run.Advance(500);
        var user = run.State.FindUser(Source.Component, Name)!;
        Commit(
            run,
            new CommandEnvelope
            {
                PutJob = JobRecords.ToProto(
                    new JobChange(
                        UserMoveJob.Create(user, Target, keep: TimeSpan.FromSeconds(1), frozen: TimeSpan.FromSeconds(5)),
                        []
                    )
                ),
            }
        );
    }

    private static Job Newest(ComponentRun run) => run.State.Newest.Jobs.Values.Last();

    private static void Commit(ComponentRun run, CommandEnvelope command)
    {
        command.Cause = "test";
        var reply = run.Commit(command).Reply;
        Assert.Equal(("ok", ""), (reply.Code, reply.Message));
    }

    private static void Until(ComponentRun run, Func<Job, bool> condition)
    {
        for (var waited = 0; !condition(Newest(run)); waited += 10)
        {
            Assert.True(waited < 300_000, "the job does not go on");
            run.Advance(10);
        }
    }
}
