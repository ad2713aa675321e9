using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Commands;

/// <summary>R5: tests how the cluster describes updates and restarts.</summary>
public sealed class UpdateStoryTests
{
    [Fact]
    public void Nobody_waits_for_the_update_of_a_component_without_instances()
    {
        var records = MakeRunning.Cluster(1).Raised();
        records.Apply(MakeRunning.Put(MakeRunning.Spec("core", count: 0)));
        records.Apply(MakeRunning.Put(MakeRunning.Spec("core", count: 0) with { Command = ["/bin/true"] }));
        Assert.Equal(UpdateStory.None, UpdateStory.Of(records.State, records.State.Running.Components["core"]));
    }

    [Fact]
    public void A_restart_is_told_although_an_instance_on_a_silent_node_has_the_version_before()
    {
        var records = MakeRunning.Cluster(2).Raised();
        records.Apply(MakeRunning.Put(MakeRunning.Spec("core", count: 2)));
        records.Apply(MakeRunning.Decide(MakeRunning.Decision(records, "place", "core", 0, "n1"), MakeRunning.Decision(records, "place", "core", 1, "n2")));
        records.Apply(MakeRunning.Put(MakeRunning.Spec("core", count: 2) with { Command = ["/bin/true"] }));
        records.Apply(MakeRunning.Decide(MakeRunning.Decision(records, "update", "core", 0, "n1")));
        Assert.Equal("ok", records.Apply(Make.State("n2", "ready", "unreachable")).Code);
        Assert.Equal(UpdateStanding.Updating, Story().Standing);

        records.Apply(Make.Envelope(envelope => envelope.Decide = new Decide { Steps = { new UpdateStep { Component = "core", Action = "finish", Reason = "core/0 runs well", ComponentVersion = 2 } } }));
        records.Apply(Make.Envelope(envelope => envelope.ChangeComponent = new ChangeComponent { Name = "core", RestartInTurn = true }));
        Assert.Equal(UpdateStanding.Restarting, Story().Standing);

        UpdateStory Story() => UpdateStory.Of(records.State, records.State.Running.Components["core"]);
    }
}
