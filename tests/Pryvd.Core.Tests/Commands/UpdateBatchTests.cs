using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Tests.Commands;

/// <summary>Components that are applied together, and the versions that a rollback returns to.</summary>
public sealed class UpdateBatchTests
{
    private static readonly CheckSpec Check = new("check", CheckKind.Command, "", "", ["true"], 1_000, 500, 3, 1, 0);

    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster().WithLatestVersion();
    private long _nowMs = Make.StartMs;

    public UpdateBatchTests()
    {
        Put(Web("old"), Worker("old"), Db("old"));
        foreach (var name in (string[])["web", "worker", "db"])
        {
            Decide("place", name, "n1");
            Assert.Empty(_records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned(name, 0), "healthy")).Refused);
        }
    }

    [Fact]
    public void A_failure_rolls_back_the_others_unless_their_file_forbids_it()
    {
        Put(Web("new"), Worker("new"), Db("new"));
        RollBack("web");

        Assert.Equal(["old", "old", "new"], ((string[])["web", "worker", "db"]).Select(name => Get(name).Spec.Command[0]));
        Assert.Equal("it was applied together with version 2 of web, which failed", Get("worker").Update.Reason);
    }

    [Fact]
    public void A_corrected_component_stays_in_its_batch()
    {
        Put(Web("new"), Worker("new"));
        Put(Web("corrected"));
        RollBack("web");

        Assert.Equal("old", Get("worker").Spec.Command[0]);
    }

    [Fact]
    public void Components_that_were_applied_one_after_the_other_are_independent()
    {
        Put(Worker("new"));
        Put(Web("new"));
        RollBack("web");

        Assert.Equal("new", Get("worker").Spec.Command[0]);
    }

    [Fact]
    public void A_wrong_check_rolls_back_no_component_of_an_update_that_has_ended()
    {
        Put(Web("new"), Worker("new"));
        Step("finish", "web");
        Step("finish", "worker");
        Put(Worker("new") with { Checks = [Check] });
        RollBack("worker");

        Assert.Equal("new", Get("web").Spec.Command[0]);
    }

    [Fact]
    public void Changed_checks_begin_with_a_new_deadline_and_without_the_failure_of_the_previous_ones()
    {
        _records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("worker", 0), "crash_loop").At(_nowMs));
        _nowMs += 3_600_000;
        Put(Worker("old") with { Checks = [Check] });
        Decide("update", "worker");

        var assignment = _records.Assigned("worker", 0);
        Assert.Equal(InstanceState.Starting, _records.State.Running.StatusOf(assignment)!.State);
        Assert.False(UpdateDeadline.HasPassed(_records.State, _nowMs, assignment.Spec, assignment));
    }

    [Fact]
    public void The_report_of_a_rolled_back_update_says_how_to_clear_it()
    {
        Put(Worker("new"));
        RollBack("worker");
        Step("finish", "worker");
        Assert.EndsWith(
            "or the previous one again.",
            UpdateProgress.From(_records.State, Get("worker")).Detail,
            StringComparison.Ordinal
        );

        Put(Worker("old"));
        Assert.Equal(UpdateProgress.None, UpdateProgress.From(_records.State, Get("worker")));
    }

    [Fact]
    public void A_rollback_ends_the_pause_of_the_update()
    {
        Put(Worker("new"));
        _records.Apply(Make.Envelope(envelope => envelope.ChangeComponent = new() { Name = "worker", Paused = true }));
        var write = new ComponentWrite
        {
            Name = "worker",
            SpecJson = SpecJson.Write(Worker("old")),
            Returns = true,
        };
        Assert.True(Get("worker").Update.IsPaused);
        _records.Apply(Make.Envelope(envelope => envelope.PutComponent = new PutComponent { Writes = { write } }));

        Assert.Equal((3, false), (Get("worker").Version, Get("worker").Update.IsPaused));
    }

    [Fact]
    public void A_rollback_after_a_failed_release_returns_to_the_process_that_is_still_running()
    {
        Put(Web("new"));
        Decide("update", "web");
        RollBack("web");
        Decide("update", "web");

        Assert.Equal((3, 1), (_records.Assigned("web", 0).SpecVersion, _records.Assigned("web", 0).RunVersion));
    }

    private static ComponentSpec Web(string command) =>
        Worker(command) with
        {
            Name = "web",
            Hooks = new Dictionary<string, HookSpec> { [HookNames.Release] = new(["migrate"], 60_000) },
        };

    private static ComponentSpec Worker(string command) => ComponentCommandBuilder.Spec("worker") with { Command = [command] };

    private static ComponentSpec Db(string command) =>
        Worker(command) with
        {
            Name = "db",
            Update = UpdatePolicy.Default with { Rollback = false },
        };

    private Component Get(string name) => _records.State.Running.Components[name];

    private void Put(params ComponentSpec[] specs)
    {
        var writes = specs.Select(spec => new ComponentWrite { Name = spec.Name, SpecJson = SpecJson.Write(spec) });
        var command = Make.Envelope(envelope => envelope.PutComponent = new PutComponent { Writes = { writes } });
        Assert.Equal("ok", _records.Apply(command.At(_nowMs += UpdatePolicy.Default.HealthyForMs)).Code);
    }

    private void Decide(string action, string name, string node = "")
    {
        var decision = ComponentCommandBuilder.Decision(_records, action, name, 0, node);
        Assert.Empty(_records.Apply(ComponentCommandBuilder.Decide(decision).At(_nowMs)).Refused);
    }

    private void RollBack(string name) => Step("roll_back", name);

    private void Step(string action, string name)
    {
        var step = new UpdateStep
        {
            Component = name,
            Action = action,
            Reason = "it failed",
            ComponentVersion = Get(name).Version,
            ToVersion = 1,
        };
        Assert.Empty(_records.Apply(Make.Envelope(envelope => envelope.Decide = new Decide { Steps = { step } })).Refused);
    }
}
