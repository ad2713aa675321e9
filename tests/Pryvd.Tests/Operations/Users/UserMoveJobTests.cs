using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

/// <summary>S2: whichever step fails, the user ends up with one home that has all written data.</summary>
public sealed class UserMoveJobTests
{
    public static TheoryData<string> Steps => [.. UserMoveJob.Kind.Steps.Select(step => step.Name)];

    public static TheoryData<string, bool> Hooks
    {
        get
        {
            var all = new TheoryData<string, bool>();
            foreach (var hook in new[] { HookNames.Freeze, HookNames.Export, HookNames.Import, HookNames.Verify, HookNames.Thaw, HookNames.Delete })
            {
                all.Add(hook, false);
                all.Add(hook, true);
            }

            return all;
        }
    }

    [Fact]
    public void A_user_who_writes_all_the_time_moves_without_loss()
    {
        var world = new UserMoveWorld();
        world.Until(job => !job.IsOpen);
        Assert.Equal(JobState.Done, world.Job.State);
        world.RequireAtHome(UserMoveWorld.Target);
        Assert.Equal([KeyValuePair.Create(UserMoveWorld.Target, 1L)], world.Records.State.UserCounts);
        Assert.Contains(world.Records.Events, item => item is { Kind: "user.moved", Subject: "user/core/ana" });
    }

    [Theory]
    [MemberData(nameof(Steps))]
    public void A_cancelled_move_leaves_the_user_where_it_was_until_it_has_the_new_home(string step)
    {
        var world = new UserMoveWorld();
        world.Until(job => job.Step == step && (job.Work is not null || step == "keep"));
        if (UserMoveJob.Kind.Steps.Single(item => item.Name == step).IsFinal)
        {
            Assert.Null(JobRules.Cancel(world.Job, isNow: true));
            world.Until(job => !job.IsOpen);
            world.RequireAtHome(UserMoveWorld.Target);
            return;
        }

        world.Cancel();
        world.Until(job => !job.IsOpen);
        Assert.Equal(JobState.Cancelled, world.Job.State);
        world.RequireAtHome(UserMoveWorld.Source);
    }

    [Theory]
    [MemberData(nameof(Hooks))]
    public void A_hook_that_fails_before_or_after_its_work_costs_nothing(string hook, bool hasDone)
    {
        var world = new UserMoveWorld { Fault = (hook, hasDone) };
        world.Until(job => !job.IsOpen);
        var isAfterwards = hook is HookNames.Thaw or HookNames.Delete;
        Assert.Equal(isAfterwards ? JobState.Done : JobState.Failed, world.Job.State);
        world.RequireAtHome(isAfterwards ? UserMoveWorld.Target : UserMoveWorld.Source);
        Assert.True(isAfterwards || world.Job.Message.Contains($"hook {hook} failed", StringComparison.Ordinal), world.Job.Message);
    }

    [Fact]
    public void A_hook_that_hangs_while_the_user_cannot_write_is_given_up()
    {
        var world = new UserMoveWorld { Hangs = HookNames.Verify };
        world.Until(job => !job.IsOpen);
        Assert.Contains("longer than 5 s", world.Job.Message, StringComparison.Ordinal);
        world.RequireAtHome(UserMoveWorld.Source);
    }

    /// <summary>Without cursors, the final copy takes as long as the first.</summary>
    [Fact]
    public void Who_could_not_write_for_too_long_is_never_frozen()
    {
        var world = new UserMoveWorld { CopyTakes = TimeSpan.FromSeconds(6), HasMarks = false };
        world.Until(job => world.IsFrozen(UserMoveWorld.Source) || !job.IsOpen);
        Assert.Contains("takes 6 s, longer than the writes of ana may be frozen", world.Job.Message, StringComparison.Ordinal);
        world.RequireAtHome(UserMoveWorld.Source);
    }

    [Fact]
    public void A_move_says_for_how_long_the_user_will_be_unable_to_write()
    {
        var world = new UserMoveWorld { CopyTakes = TimeSpan.FromSeconds(3), HasMarks = false };
        world.Until(job => job.Message.StartsWith("ana cannot write for about 3 s", StringComparison.Ordinal));
        world.Until(job => !job.IsOpen);
        world.RequireAtHome(UserMoveWorld.Target);
    }

    [Theory]
    [InlineData("copy", "id3")]
    [InlineData("switch", "id3")]
    [InlineData("thaw", "id3")]
    [InlineData("delete", "id2")]
    public void A_node_that_is_silent_for_long_is_waited_for_or_done_without(string step, string node)
    {
        var world = new UserMoveWorld();
        world.Until(job => job.Step == step && job.Work is not null);
        world.Silent.Add(new(node));
        var from = world.Records.Applied;
        world.Until(job => job.State == JobState.Cancelling || world.Records.Applied.Value > from.Value + 2 || step is "thaw" or "delete");
        world.Silent.Clear();
        world.Until(job => !job.IsOpen);
        world.RequireAtHome(step is "copy" or "switch" ? UserMoveWorld.Source : UserMoveWorld.Target);
    }

    /// <summary>The old copy that the source retains does not block other operations.</summary>
    [Fact]
    public void A_user_at_the_new_home_can_be_saved_and_removed_which_deletes_the_former_copy_at_once()
    {
        var world = new UserMoveWorld();
        world.Until(job => job.Step == "keep");
        world.Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.Of(new JobChange(BackupJob.Of(world.Records.State, ["user/core/ana"]), []))));
        world.Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.Of(new JobChange(world.Job with { State = JobState.Done }, []))));
        Assert.True(world.HasData(UserMoveWorld.Source));

        world.Apply(Make.Envelope(envelope => envelope.RemoveUsers = new RemoveUsers { Component = "core", Keys = { "ana" } }));
        var add = new AddUsers { Component = "core", Users = { new UserRecord { Name = "ana", Home = 0 } } };
        Assert.Contains("deletes what core/0 still has of ana", world.Records.Apply(Make.Envelope(envelope => (envelope.Version, envelope.AddUsers) = (2, add))).Message, StringComparison.Ordinal);
        world.Until(_ => !world.HasData(UserMoveWorld.Source));
        Assert.InRange(world.Ticked, TimeSpan.Zero, UserMoveWorld.Keep / 2);
    }

    [Fact]
    public void Who_comes_again_at_once_gets_a_home_where_nothing_is_about_to_be_deleted()
    {
        var world = new UserMoveWorld();
        world.Until(job => job.Step == "keep");
        world.Apply(Make.Envelope(envelope => envelope.RemoveUsers = new RemoveUsers { Component = "core", Keys = { "ana" } }));
        world.Apply(Make.Envelope(envelope => envelope.AddUsers = new AddUsers { Component = "core", Users = { new UserRecord { Name = "ana" } }, Takers = { 0, 1 } }));
        Assert.Equal(UserMoveWorld.Target, world.User.Instance);
    }

    [Fact]
    public void The_former_copy_is_kept_while_the_new_home_is_not_well()
    {
        var world = new UserMoveWorld();
        world.Until(job => job.Step == "keep");
        world.Apply(MakeRunning.Status("id3", world.Records.Assigned("core", 1), "data_lost"));
        var end = world.Ticked + (2 * UserMoveWorld.Keep);
        world.Until(_ => world.Ticked > end);
        Assert.True(world.HasData(UserMoveWorld.Source));
        world.Apply(MakeRunning.Status("id3", world.Records.Assigned("core", 1), "healthy"));
        world.Until(job => !job.IsOpen);
        Assert.False(world.HasData(UserMoveWorld.Source));
    }

    [Fact]
    public void The_former_copy_is_due_when_it_was_due_whoever_leads_by_then()
    {
        var world = new UserMoveWorld();
        world.Until(job => job.Step == "keep");
        var due = world.Ticked + UserMoveWorld.Keep;
        for (var led = world.Ticked; world.HasData(UserMoveWorld.Source); led += UserMoveWorld.Keep / 4)
        {
            world.Until(job => !job.IsOpen || world.Ticked > led);
            world.ChangeLeader();
            Assert.InRange(world.Ticked, TimeSpan.Zero, due * 2);
        }

        Assert.InRange(world.Ticked, due, due + (UserMoveWorld.Keep / 2));
    }

    /// <summary>The target already has newer data from the first copy, which the restore has discarded on the source.</summary>
    [Fact]
    public void A_user_whose_instance_gets_a_backup_between_two_copies_has_exactly_that_data()
    {
        var world = new UserMoveWorld();
        world.Silent.Add(new("id3"));
        world.Until(_ => world.Ticked > TimeSpan.FromSeconds(4));
        world.Silent.Clear();
        world.Until(job => job["mark"].Length > 0);
        Assert.Equal("copy", world.Job.Step);
        world.RestoreSource();
        world.Until(job => !job.IsOpen);
        world.RequireAtHome(UserMoveWorld.Target);
    }

    [Fact]
    public void A_user_who_moves_back_at_once_waits_only_until_the_former_copy_is_deleted()
    {
        var world = new UserMoveWorld();
        world.Until(job => job.Step == "keep");
        world.Move(UserMoveWorld.Source);
        world.Until(job => job.Step == "keep");
        Assert.InRange(world.Ticked, TimeSpan.Zero, UserMoveWorld.Keep / 2);
        world.Until(job => !job.IsOpen);
        world.RequireAtHome(UserMoveWorld.Source);
    }

    /// <summary>
    /// An instance may have been stopped for a move to another node, and data imported during that move may be missing there.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void An_instance_that_stops_meanwhile_gets_no_user(int ordinal)
    {
        var world = new UserMoveWorld();
        world.Until(job => job is { Step: "switch", Work: not null });
        world.Apply(MakeRunning.Decide(MakeRunning.Decision(world.Records, "stop", "core", ordinal)));
        world.Until(job => job.State == JobState.Cancelling);
        world.Apply(MakeRunning.Decide(MakeRunning.Decision(world.Records, "start", "core", ordinal)));
        world.Until(job => !job.IsOpen);
        world.RequireAtHome(UserMoveWorld.Source);
    }
}
