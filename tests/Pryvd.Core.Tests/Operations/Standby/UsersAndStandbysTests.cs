using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

/// <summary>Data rules 4 and 6 where the move of a user meets a standby.</summary>
public sealed class UsersAndStandbysTests
{
    private readonly UserMoveWorld _world = new();

    [Fact]
    public void The_source_keeps_its_copy_until_the_standby_of_the_target_has_the_user()
    {
        _world.Standby = new StandbyCopy(1, 0, "");
        _world.Until(_ => _world.Elapsed > 2 * UserMoveWorld.Keep);
        Assert.True(_world.HasData(UserMoveWorld.Source));

        _world.Standby = new StandbyCopy((long)_world.Elapsed.TotalMilliseconds, 0, "");
        _world.Until(job => job.State == JobState.Done);
        Assert.False(_world.HasData(UserMoveWorld.Source));
    }

    [Theory]
    [InlineData(-1, false)]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void A_failover_thaws_a_user_whose_job_was_running_when_the_standby_was_made(long offsetMs, bool isThawed)
    {
        _world.Until(job => job.Step == "switch");
        _world.Cancel();
        _world.Until(job => !job.IsOpen);
        var failover = FailoverJob.Create(UserMoveWorld.Source, machineOff: false);
        var input = new StepInput { State = _world.Records.State, HomeOf = (_, _) => UserMoveWorld.Source };

        var result = FrozenUsers.Thaw(failover, input, _world.Records.Assigned("core", 0), _world.Job.StartedMs + offsetMs);

        Assert.Equal(isThawed ? "thaw core/0" : null, result is null ? null : WorkText.ToText(result.Job!.Work!).Command);
        Assert.Equal(isThawed ? "ana" : null, FrozenUsers.Read(result?.Job ?? failover)?.User);
    }
}
