using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>
/// R14: the <c>release</c> hook of a new version runs while the previous version keeps running. If the hook fails, the previous
/// version stays.
/// </summary>
public sealed class ReleaseTests
{
    private static readonly InstanceId Core0 = Make.Core0;
    private static readonly InstanceId Hook = Core0 with { Part = HookNames.Release };

    private static readonly ComponentSpec Spec = Make.Spec("core") with
    {
        Hooks = new Dictionary<string, HookSpec> { [HookNames.Release] = new(["/bin/migrate"], 60_000) },
    };

    [Fact]
    public void The_previous_version_is_replaced_when_the_hook_of_the_new_one_has_succeeded()
    {
        var world = Updating();
        Assert.Equal(
            ("/bin/migrate", HookNames.Release, 2),
            (world.Starts[^1].Command[0], world.Starts[^1].Environment[InstanceVariables.Hook], world.Starts[^1].SpecVersion)
        );
        Assert.Equal(
            (1, InstanceState.Healthy, StatusReason.Releasing),
            (world.Run(Core0)!.SpecVersion, world.Status(Core0)!.State, world.Status(Core0)!.ReasonCode)
        );
        Assert.DoesNotContain(world.Reports[^1].Statuses, status => status.State != "healthy");

        world.Crash(world.Run(Hook)!, 0);
        world.RunFor(5_000);
        Assert.Equal((2, InstanceState.Healthy), (world.Run(Core0)!.SpecVersion, world.Status(Core0)!.State));

        world.Assign(Core0, (current, _) => current! with { Release = 0 });
        world.RunFor(5_000);
        Assert.Equal(3, world.Starts.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Nothing_changes_when_the_hook_fails_or_times_out(bool timesOut)
    {
        var world = Updating();
        if (timesOut)
        {
            world.RunFor(70_000);
        }
        else
        {
            world.Crash(world.Run(Hook)!, 1);
        }

        world.RunFor(60_000);
        Assert.Equal((2, 1), (world.Starts.Count, world.Run(Core0)!.SpecVersion));
        Assert.Equal(
            (InstanceState.Healthy, StatusReason.GivenUp),
            (world.Status(Core0)!.State, world.Status(Core0)!.ReasonCode)
        );
        Assert.Contains("hook release failed: ", world.Status(Core0)!.Detail, StringComparison.Ordinal);

        world.Assign(Core0, (current, _) => current! with { Spec = Spec, SpecVersion = 3, RunVersion = 1, Release = 0 });
        world.RunFor(5_000);
        Assert.Equal((2, ""), (world.Starts.Count, world.Status(Core0)!.Detail));
    }

    [Fact]
    public void On_the_first_start_the_hook_waits_for_the_dependencies_of_its_part_and_only_that_part_waits_for_the_hook()
    {
        var app = Make.Spec("core") with
        {
            Command = [],
            Hooks = new Dictionary<string, HookSpec> { [HookNames.Release] = new(["/bin/migrate"], 60_000) { Part = "web" } },
            Parts =
            [
                new PartSpec
                {
                    Name = "web",
                    Count = 1,
                    Command = ["/bin/web"],
                    After = new Dictionary<string, PartStage> { ["db"] = PartStage.Healthy },
                },
                new PartSpec
                {
                    Name = "db",
                    Count = 1,
                    Command = ["/bin/db"],
                },
            ],
        };
        var world = new World();
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, app) with { Release = 1 });
        world.RunFor(5_000);
        Assert.Equal(["core/0/db", "core/0/release"], world.Starts.Select(start => $"{start.Instance}"));
        world.Crash(world.Run(Hook)!, 0);
        world.RunFor(5_000);
        Assert.Equal("core/0/web", $"{world.Starts[^1].Instance}");
        Assert.Equal("healthy", Assert.Single(world.Reports.Last(report => report.Statuses.Count > 0).Statuses).State);
    }

    private static World Updating()
    {
        var world = Make.Running(Spec);
        world.Assign(Core0, (current, _) =>
            current! with
            {
                Spec = Spec with { Command = ["/bin/new"] },
                SpecVersion = 2,
                RunVersion = 2,
                Release = 2,
            }
        );
        world.RunFor(5_000);
        Assert.Equal(2, world.Starts.Count);
        return world;
    }
}
