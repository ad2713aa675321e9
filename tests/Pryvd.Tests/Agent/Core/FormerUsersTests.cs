using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>
/// S9: an instance whose data was restored from a copy does not serve until the data of removed users is deleted from it.
/// </summary>
public sealed class FormerUsersTests
{
    private readonly World _world = new() { HasFormerUsers = true };

    [Fact]
    public void S9_an_instance_serves_when_nothing_is_left_of_them()
    {
        Begin(fault: null);

        Assert.Equal((InstanceState.Healthy, 1), (State, _world.Deletions));
        _world.Crash(_world.Run(Make.Core0)!, 1);
        _world.Live(10_000);
        Assert.Equal((InstanceState.Healthy, 1), (State, _world.Deletions));
    }

    [Fact]
    public void S9_while_that_fails_it_is_unhealthy_and_tries_again()
    {
        Begin(fault: "hook delete ended with exit code 1");
        Assert.Equal(InstanceState.Unhealthy, State);
        Assert.Contains("exit code 1", _world.Status(Make.Core0)!.Detail, StringComparison.Ordinal);

        _world.DeleteFault = null;
        _world.Live(60_000);
        Assert.Equal((InstanceState.Healthy, 1), (State, _world.Starts.Count));
    }

    [Fact]
    public void S9_a_daemon_that_dies_meanwhile_goes_on_with_it()
    {
        Begin(fault: "");
        Assert.Equal((InstanceState.Starting, 1), (State, _world.Deletions));

        _world.RestartDaemon();
        _world.Live(10_000);
        Assert.Equal((InstanceState.Starting, 2), (State, _world.Deletions));
        Assert.DoesNotContain(_world.Reports.SelectMany(report => report.Statuses), status => status.State == "healthy");

        _world.DeleteFault = null;
        _world.RestartDaemon();
        _world.Live(10_000);
        Assert.Equal((InstanceState.Healthy, 3, 1), (State, _world.Deletions, _world.Starts.Count));
    }

    /// <summary>
    /// The name now belongs to a new user. Without a delete hook the old data cannot be deleted, so the instance keeps serving.
    /// </summary>
    [Fact]
    public void S9_an_instance_that_serves_already_is_held_back_until_they_are_deleted()
    {
        _world.HasFormerUsers = false;
        _world.Order(Make.Core0, (_, index) => Make.Assignment(Make.Core0, index));
        _world.Live(5_000);
        _world.Hear(new AgentEvent.FormerUsersFound(Make.Core0));
        _world.Live(1_000);
        Assert.Equal((InstanceState.Healthy, 0), (State, _world.Deletions));

        _world.DeleteFault = "";
        _world.Order(Make.Core0, (_, index) => Make.Assignment(Make.Core0, index) is var order ? order with { Spec = order.Spec with { Hooks = new Dictionary<string, HookSpec> { [HookNames.Delete] = new(["/bin/hook"], 60_000) } } } : null!);
        _world.Live(5_000);
        _world.Hear(new AgentEvent.FormerUsersFound(Make.Core0));
        _world.Live(1_000);
        Assert.Equal((InstanceState.Starting, 1), (State, _world.Deletions));

        _world.DeleteFault = null;
        _world.RestartDaemon();
        _world.Live(10_000);
        Assert.Equal((InstanceState.Healthy, 2), (State, _world.Deletions));
    }

    private InstanceState State => _world.Status(Make.Core0)!.State;

    private void Begin(string? fault)
    {
        _world.DeleteFault = fault;
        _world.Order(Make.Core0, (_, index) => Make.Assignment(Make.Core0, index));
        _world.Live(5_000);
    }
}
