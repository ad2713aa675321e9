using Pryvd.Agent.Core;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>Invariant 7: a node does not use a lease that looks valid on its clock once the leader regards it as ended.</summary>
public sealed class LongLeaseTests
{
    private static readonly InstanceId Core0 = Make.Core0;

    private readonly World _world = Make.Running(Make.Spec("core", true));

    public LongLeaseTests()
    {
        _world.LeaseTtlMs = 96_000;
        _world.RunFor(3_000);
    }

    [Fact]
    public void A_stopped_instance_does_not_start_again_under_the_lease_that_it_gave_up()
    {
        _world.Assign(Core0, (current, _) => current! with { Wanted = false });
        _world.RunFor(5_000);
        _world.HasLeader = false;
        _world.Assign(Core0, (current, _) => current! with { Wanted = true });
        _world.RunFor(5_000);

        Assert.Null(_world.Run(Core0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_process_outlives_its_lease_only_if_this_daemon_saw_failover_being_turned_off(bool hasRestarted)
    {
        var run = _world.Run(Core0)!.Run;
        _world.HasLeader = false;
        if (hasRestarted)
        {
            _world.RestartDaemon();
        }

        _world.Assign(Core0, (current, _) => current! with { Spec = Make.Spec("core", leased: false) });
        _world.RunFor(2 * _world.LeaseTtlMs);

        Assert.Equal(!hasRestarted, _world.Run(Core0)?.Run == run);
    }

    [Fact]
    public void A_machine_that_was_paused_kills_the_instance_at_the_first_reply_of_the_leader()
    {
        _world.RevokesLeases = true;
        _world.RunFor(2_000);

        Assert.Null(_world.Run(Core0));
        Assert.Single(_world.Starts);
    }

    [Fact]
    public void A_machine_that_was_paused_ends_the_lease_when_its_state_shows_the_failover()
    {
        var old = _world.Assignments[Core0];
        var moved = old with { Node = new NodeId("other"), Generation = old.Generation + 1 };
        var state = _world.State() with { Mine = NodeAssignments.None.Mine, All = AssignmentTable.Empty.Put(moved) };

        var effects = _world.Core.Step(new AgentEvent.AssignmentsChanged(state), _world.Now);

        Assert.Equal(_world.Now, Assert.Single(effects.OfType<AgentEffect.ShortenLease>()).LeaseEndBootMs);
    }
}
