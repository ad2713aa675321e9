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

    private static readonly PrimaryFacts Other = new(new InstanceId("core", 0, 1), "n2", "10.0.0.2", new Dictionary<string, int>(), 7, IsServing: true);

    [Fact]
    public void A_follower_takes_its_data_when_its_primary_is_healthy_and_then_starts()
    {
        var world = Given(InstanceRole.Follower, Other with { IsServing = false });
        world.Live(5_000);
        Assert.Empty(world.Starts);
        Assert.Equal("waits until its primary core/0.1 is healthy", world.Status(Core0)!.Detail);

        Follow(world, Other);
        world.Live(5_000);
        Assert.Equal([$"at rest: {Following}"], world.Roles);
        var start = Assert.Single(world.Starts);
        Assert.Equal(("follower", "0", "core/0.1", "10.0.0.2"), (start.Environment["PRYVD_ROLE"], start.Environment["PRYVD_COPY"], start.Environment["PRYVD_PRIMARY"], start.Environment["PRYVD_PRIMARY_ADDRESS"]));
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
        world.LeaderIsThere = false;
        world.Live(60_000);
        Assert.Single(world.Starts);
    }

    [Fact]
    public void What_it_could_not_copy_is_tried_again_before_it_starts()
    {
        var world = Given(InstanceRole.Follower, Other);
        world.RoleFault = "hook follow ended with exit code 1: the disk is full";
        world.Live(3_000);
        Assert.Empty(world.Starts);
        Assert.Equal((InstanceState.Failed, world.RoleFault), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        world.RoleFault = null;
        world.Live(10_000);
        Assert.Single(world.Starts);
    }

    [Fact]
    public void A_follower_becomes_the_primary_without_another_start_and_is_held_on_a_lease_from_then_on()
    {
        var world = Given(InstanceRole.Follower, Other);
        world.Live(5_000);
        world.LeaderIsThere = false;
        Promote(world);
        world.Live(2_000);
        Assert.Equal(InstanceState.Pending, world.Status(Core0)!.State);
        Assert.Single(world.Roles);

        world.LeaderIsThere = true;
        world.Live(5_000);
        Assert.Equal("running: primary", world.Roles[^1]);
        Assert.Single(world.Starts);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
        Assert.InRange(world.Run(Core0)!.LeaseEndBootMs!.Value, world.Now, world.Now + 3_000);
        world.LeaderIsThere = false;
        world.Live(5_000);
        Assert.Null(world.Run(Core0));
        Assert.Equal(InstanceState.Fenced, world.Status(Core0)!.State);
    }

    [Fact]
    public void Of_several_programs_the_one_with_the_hooks_takes_the_role_and_the_others_start_anew_with_it()
    {
        var parts = Spec with
        {
            Command = [],
            Hooks = Spec.Hooks.ToDictionary(hook => hook.Key, hook => hook.Value with { Part = "db" }),
            Parts = [new ComponentSpec { Name = "db", Count = 1, Command = ["/bin/db"] }, new ComponentSpec { Name = "web", Count = 1, Command = ["/bin/web"], After = new Dictionary<string, PartStage> { ["db"] = PartStage.Healthy } }],
        };
        var world = Given(InstanceRole.Follower, Other, parts);
        world.Live(5_000);
        Assert.Equal([$"at rest: {Following}"], world.Roles);
        Assert.Equal(["core/0/db", "core/0/web"], world.Starts.Select(start => start.Instance.ToString()));

        Promote(world);
        world.Live(10_000);
        Assert.Equal("running: primary", world.Roles[^1]);
        Assert.Equal(["core/0/db", "core/0/web", "core/0/web"], world.Starts.Select(start => start.Instance.ToString()));
        Assert.Equal("primary", world.Starts[^1].Environment["PRYVD_ROLE"]);
        Assert.All(world.Alive, run => Assert.InRange(run.LeaseEndBootMs!.Value, world.Now, world.Now + 3_000));
        Assert.Equal(2, world.Alive.Count());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Without_a_hook_or_when_it_fails_the_new_primary_starts_anew(bool hasHook)
    {
        var world = Given(InstanceRole.Follower, Other, hasHook ? Spec : Spec with { Hooks = new Dictionary<string, HookSpec>() });
        world.Live(5_000);
        world.RoleFault = "hook promote ended with exit code 1";
        Promote(world);
        world.Live(5_000);
        Assert.Equal(2, world.Starts.Count);
        Assert.Equal("primary", world.Starts[^1].Environment["PRYVD_ROLE"]);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
    }

    [Fact]
    public void Who_was_the_primary_takes_the_data_of_the_new_one_before_it_starts_again()
    {
        var world = Given(InstanceRole.Primary, null);
        world.Live(5_000);
        Assert.Equal("primary", Assert.Single(world.Starts).Environment["PRYVD_ROLE"]);

        world.Order(Core0, (old, index) => old!.As(InstanceRole.Follower, index));
        Follow(world, Other with { IsServing = false });
        world.Live(5_000);
        Assert.Null(world.Run(Core0));

        Follow(world, Other);
        world.Live(5_000);
        Assert.Equal([$"at rest: {Following}"], world.Roles);
        Assert.Equal("follower", world.Starts[^1].Environment["PRYVD_ROLE"]);
    }

    /// <summary>
    /// After a power cut, the primary's node may never return. The remaining copies must run to report their positions.
    /// </summary>
    [Fact]
    public void A_follower_starts_without_its_primary_with_what_it_copied_before()
    {
        var world = Given(InstanceRole.Follower, Other);
        world.Live(5_000);
        Follow(world, Other with { IsServing = false });
        world.Reboot();
        world.ConfigureAll();
        world.Live(5_000);
        Assert.Single(world.Roles);
        Assert.Equal(2, world.Starts.Count);
    }

    [Fact]
    public void A_follower_goes_on_when_its_primary_is_away_and_hears_of_another()
    {
        var world = Given(InstanceRole.Follower, Other);
        world.Live(5_000);
        Follow(world, null);
        world.Live(5_000);
        world.RestartDaemon();
        world.Live(5_000);
        Follow(world, Other with { Instance = new InstanceId("core", 0, 2), Generation = 9 });
        world.Live(5_000);
        Assert.Equal([$"at rest: {Following}", "running: follower of core/0.2 9 10.0.0.2 "], world.Roles);
        Assert.Single(world.Starts);
    }

    private static void Promote(World world)
    {
        world.Order(Core0, (old, index) => old!.As(InstanceRole.Primary, index));
        Follow(world, null);
    }

    private static void Follow(World world, PrimaryFacts? primary)
    {
        world.ConfigurationOf = order => Of(order, primary);
        world.ConfigureAll();
    }

    private static Configuration Of(Assignment order, PrimaryFacts? primary)
    {
        var role = new RoleFacts(order.Role, primary);
        return new Configuration
        {
            Generation = order.Generation, SpecVersion = order.SpecVersion, Role = role, Marks = ImmutableSortedDictionary<string, string>.Empty.Add(Configuration.OfRole, role.Mark),
        };
    }

    private static World Given(InstanceRole role, PrimaryFacts? primary, ComponentSpec? spec = null)
    {
        var world = new World { ConfigurationOf = order => Of(order, primary) };
        world.Order(Core0, (_, index) => Make.Assignment(Core0, index, spec ?? Spec) with { Role = role });
        return world;
    }
}
