using System.Collections.Immutable;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>H3, H4: how the copies of an instance follow a primary, and how a follower becomes the primary.</summary>
public sealed class ReplicaTests
{
    private const string Following = "follower of core/0.1 7 10.0.0.2 ";

    private static readonly InstanceId Core0 = Make.Core0;

    private static readonly ComponentSpec Spec = Make.Spec("core") with
    {
        Replicas = 2,
        Hooks = new[] { HookNames.Follow, HookNames.Promote }.ToDictionary(name => name, _ => new HookSpec(["hook"], 1_000)),
    };

    private static readonly PrimaryInfo Other = new(
        new InstanceId("core", 0, 1),
        "n2",
        "10.0.0.2",
        new Dictionary<string, int>(),
        7,
        IsServing: true
    );

    [Fact]
    public void A_follower_copies_the_data_when_its_primary_is_healthy_and_then_starts()
    {
        var world = CreateWorld(InstanceRole.Follower, Other with { IsServing = false });
        world.RunFor(5_000);
        Assert.Empty(world.Starts);
        Assert.Equal("waits until its primary core/0.1 is healthy", world.Status(Core0)!.Detail);

        Follow(world, Other);
        world.RunFor(5_000);
        Assert.Equal([$"at rest: {Following}"], world.Roles);
        var start = Assert.Single(world.Starts);
        Assert.Equal(
            ("follower", "0", "core/0.1", "10.0.0.2"),
            (
                start.Environment["PRYVD_ROLE"],
                start.Environment["PRYVD_COPY"],
                start.Environment["PRYVD_PRIMARY"],
                start.Environment["PRYVD_PRIMARY_ADDRESS"]
            )
        );
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
        world.HasLeader = false;
        world.RunFor(60_000);
        Assert.Single(world.Starts);
    }

    [Fact]
    public void A_failed_follow_hook_is_retried_before_the_follower_starts()
    {
        var world = CreateWorld(InstanceRole.Follower, Other);
        world.RoleFault = "hook follow ended with exit code 1: the disk is full";
        world.RunFor(3_000);
        Assert.Empty(world.Starts);
        Assert.Equal((InstanceState.Failed, world.RoleFault), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        world.RoleFault = null;
        world.RunFor(10_000);
        Assert.Single(world.Starts);
    }

    [Fact]
    public void A_follower_becomes_the_primary_without_a_restart_and_needs_a_lease_from_then_on()
    {
        var world = CreateWorld(InstanceRole.Follower, Other);
        world.RunFor(5_000);
        world.HasLeader = false;
        Promote(world);
        world.RunFor(2_000);
        Assert.Equal(InstanceState.Pending, world.Status(Core0)!.State);
        Assert.Single(world.Roles);

        world.HasLeader = true;
        world.RunFor(5_000);
        Assert.Equal("running: primary", world.Roles[^1]);
        Assert.Single(world.Starts);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
        Assert.InRange(world.Run(Core0)!.LeaseEndBootMs!.Value, world.Now, world.Now + 3_000);
        world.HasLeader = false;
        world.RunFor(5_000);
        Assert.Null(world.Run(Core0));
        Assert.Equal(InstanceState.Fenced, world.Status(Core0)!.State);
    }

    [Fact]
    public void The_part_with_the_hooks_changes_its_role_and_the_other_parts_restart()
    {
        var withParts = Spec with
        {
            Command = [],
            Hooks = Spec.Hooks.ToDictionary(hook => hook.Key, hook => hook.Value with { Part = "db" }),
            Parts =
            [
                new PartSpec
                {
                    Name = "db",
                    Count = 1,
                    Command = ["/bin/db"],
                },
                new PartSpec
                {
                    Name = "web",
                    Count = 1,
                    Command = ["/bin/web"],
                    After = new Dictionary<string, PartStage> { ["db"] = PartStage.Healthy },
                },
            ],
        };
        var world = CreateWorld(InstanceRole.Follower, Other, withParts);
        world.RunFor(5_000);
        Assert.Equal([$"at rest: {Following}"], world.Roles);
        Assert.Equal(["core/0/db", "core/0/web"], world.Starts.Select(start => start.Instance.ToString()));

        Promote(world);
        world.RunFor(10_000);
        Assert.Equal("running: primary", world.Roles[^1]);
        Assert.Equal(["core/0/db", "core/0/web", "core/0/web"], world.Starts.Select(start => start.Instance.ToString()));
        Assert.Equal("primary", world.Starts[^1].Environment["PRYVD_ROLE"]);
        Assert.All(world.Alive, run => Assert.InRange(run.LeaseEndBootMs!.Value, world.Now, world.Now + 3_000));
        Assert.Equal(2, world.Alive.Count());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_new_primary_restarts_if_the_promote_hook_is_missing_or_fails(bool hasHook)
    {
        var world = CreateWorld(
            InstanceRole.Follower,
            Other,
            hasHook ? Spec : Spec with { Hooks = new Dictionary<string, HookSpec>() }
        );
        world.RunFor(5_000);
        world.RoleFault = "hook promote ended with exit code 1";
        Promote(world);
        world.RunFor(5_000);
        Assert.Equal(2, world.Starts.Count);
        Assert.Equal("primary", world.Starts[^1].Environment["PRYVD_ROLE"]);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
    }

    [Fact]
    public void The_old_primary_copies_the_data_of_the_new_one_before_it_starts_again()
    {
        var world = CreateWorld(InstanceRole.Primary, null);
        world.RunFor(5_000);
        Assert.Equal("primary", Assert.Single(world.Starts).Environment["PRYVD_ROLE"]);

        world.Assign(Core0, (old, index) => old!.WithRole(InstanceRole.Follower, index));
        Follow(world, Other with { IsServing = false });
        world.RunFor(5_000);
        Assert.Null(world.Run(Core0));

        Follow(world, Other);
        world.RunFor(5_000);
        Assert.Equal([$"at rest: {Following}"], world.Roles);
        Assert.Equal("follower", world.Starts[^1].Environment["PRYVD_ROLE"]);
    }

    /// <summary>
    /// After a power cut, the primary's node may never return. The remaining copies must run to report their positions.
    /// </summary>
    [Fact]
    public void A_follower_starts_without_its_primary_with_what_it_copied_before()
    {
        var world = CreateWorld(InstanceRole.Follower, Other);
        world.RunFor(5_000);
        Follow(world, Other with { IsServing = false });
        world.Reboot();
        world.ConfigureAll();
        world.RunFor(5_000);
        Assert.Single(world.Roles);
        Assert.Equal(2, world.Starts.Count);
    }

    [Fact]
    public void A_follower_keeps_running_without_its_primary_and_switches_to_the_next_one()
    {
        var world = CreateWorld(InstanceRole.Follower, Other);
        world.RunFor(5_000);
        Follow(world, null);
        world.RunFor(5_000);
        world.RestartDaemon();
        world.RunFor(5_000);
        Follow(world, Other with { Instance = new InstanceId("core", 0, 2), Generation = 9 });
        world.RunFor(5_000);
        Assert.Equal([$"at rest: {Following}", "running: follower of core/0.2 9 10.0.0.2 "], world.Roles);
        Assert.Single(world.Starts);
    }

    private static void Promote(World world)
    {
        world.Assign(Core0, (old, index) => old!.WithRole(InstanceRole.Primary, index));
        Follow(world, null);
    }

    private static void Follow(World world, PrimaryInfo? primary)
    {
        world.ConfigurationOf = assignment => CreateConfiguration(assignment, primary);
        world.ConfigureAll();
    }

    private static Configuration CreateConfiguration(Assignment assignment, PrimaryInfo? primary)
    {
        var role = new RoleInfo(assignment.Role, primary);
        return new Configuration
        {
            Generation = assignment.Generation,
            SpecVersion = assignment.SpecVersion,
            Role = role,
            ContentHashes = ImmutableSortedDictionary<string, string>.Empty.Add(Configuration.RoleKey, role.Fingerprint),
        };
    }

    private static World CreateWorld(InstanceRole role, PrimaryInfo? primary, ComponentSpec? spec = null)
    {
        var world = new World { ConfigurationOf = assignment => CreateConfiguration(assignment, primary) };
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, spec ?? Spec) with { Role = role });
        return world;
    }
}
