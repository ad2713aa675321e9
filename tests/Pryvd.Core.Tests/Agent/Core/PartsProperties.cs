using FsCheck;
using FsCheck.Fluent;
using Pryv.Consensus;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>
/// Invariants 7 and 9 for a component with parts: for any sequence of events, parts of different versions never run together, an
/// instance reported as stopped has no running part, and in the end exactly the assigned parts run.
/// </summary>
public sealed class PartsProperties
{
    private static readonly InstanceId Core0 = Make.Core0;
    private static readonly string[][] Versions =
    [
        [],
        ["a", "b"],
        ["b", "c"],
        ["c"],
    ];

    [Fact]
    [Trait("Length", "Slow")]
    public void Versions_never_mix_and_an_instance_reported_as_stopped_has_no_running_part() =>
        Prop.ForAll(Gen.Two(Gen.Choose(0, 10_000)).ArrayOf(120).ToArbitrary(), choices =>
            {
                var world = new World();
                world.Apply();
                foreach (var (what, with) in choices)
                {
                    var before = world.Starts.Count;
                    Act(world, what % 20, with);
                    AssertInvariants(world, before);
                }

                world.IsBusy = false;
                (world.HasLeader, world.CanStart) = (true, true);
                world.Apply();
                world.RunFor(200_000);
                var wanted = world
                    .Assignments.Values.Where(assignment => assignment.Wanted)
                    .SelectMany(PartAssignments.For)
                    .Select(assignment => (assignment.Instance, assignment.Generation, assignment.RunVersion, assignment.Restart))
                    .Order();
                Assert.Equal(
                    wanted,
                    world.Alive.Select(run => (run.Instance, run.Generation, run.SpecVersion, run.Restart)).Order()
                );
            })
            .Check(Config.QuickThrowOnFailure.WithMaxTest(100));

    private static void Act(World world, int what, int with)
    {
        switch (what)
        {
            case < 7:
                world.RunEffect(with);
                break;
            case 7:
                world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, Spec(with)));
                break;
            case 8 when with % 4 == 0:
                world.Assign(Core0, (_, _) => null);
                break;
            case 8 or 9:
                Change(world, (old, _) =>
                    old with
                    {
                        SpecVersion = old.SpecVersion + 1,
                        RunVersion = old.SpecVersion + 1,
                        Spec = Spec(with),
                    }
                );
                break;
            case 10:
                Change(world, (old, index) => old with { Restart = index });
                break;
            case 11 or 12:
                Change(world, (old, _) => old with { Wanted = !old.Wanted });
                break;
            case 13 when world.Alive.ToList() is { Count: > 0 } alive:
                world.Crash(alive[with % alive.Count], with % 3);
                break;
            case 14:
                world.Deliver(new AgentEvent.DriverFailed("gone"));
                break;
            case 15:
                world.RestartDaemon();
                break;
            case 16:
                world.HasLeader = with % 3 > 0;
                break;
            case 17:
                world.IsBusy = !world.IsBusy;
                break;
            case 18:
                world.AdvanceTime(with % 500);
                break;
            default:
                world.RunFor(with % 3_000);
                break;
        }
    }

    private static void AssertInvariants(World world, int before)
    {
        Assert.All(world.Alive.GroupBy(run => run.Instance), runs => Assert.Single(runs));
        if (world.Starts.Count > before)
        {
            Assert.True(world.Alive.Select(run => (run.Generation, run.SpecVersion)).Distinct().Count() <= 1);
        }

        if (world.Assignments.GetValueOrDefault(Core0) is { Wanted: false } assignment && IsStopped(world, assignment))
        {
            Assert.Empty(world.Alive);
        }
    }

    /// <summary>Returns true if a leader would consider the instance stopped.</summary>
    private static bool IsStopped(World world, Assignment assignment)
    {
        var status = world.State().Recorded.Values.FirstOrDefault();
        return world.Reports.LastOrDefault() is { } report
            && status is null or { State: InstanceState.Stopped }
            && report.Applied >= Math.Max(assignment.Changed.Value, status?.Changed.Value ?? 0)
            && report.Statuses.Count == 0
            && report.Claims.Count == 0;
    }

    private static void Change(World world, Func<Assignment, long, Assignment> change) =>
        world.Assign(Core0, (old, index) => old is null ? null : change(old, index) with { Changed = new LogIndex(index) });

    private static ComponentSpec Spec(int with) =>
        Make.Spec("core", leased: with % 2 == 0) with
        {
            Parts =
            [
                .. Versions[with % Versions.Length]
                    .Select(name => new PartSpec
                    {
                        Name = name,
                        Count = 1,
                        Command = [$"/bin/{name}"],
                        After =
                            name == "c" && with % Versions.Length == 2
                                ? new Dictionary<string, PartStage> { ["b"] = PartStage.Healthy }
                                : new Dictionary<string, PartStage>(),
                    }),
            ],
        };
}
