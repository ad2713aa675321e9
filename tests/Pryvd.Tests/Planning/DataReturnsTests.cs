using System.Collections.Immutable;
using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>
/// S8: with <c>rollback: data</c> a new version starts only after a pre-update copy exists. If the version fails, the previous
/// one waits until that copy is restored.
/// </summary>
public sealed class DataReturnsTests
{
    private static readonly InstanceId Db = new("db", 0);
    private readonly PlanWorld _world = new();

    private Assignment Held => _world.State.Running.Assignments.Find(Db)!;

    [Fact]
    public void S8_a_version_begins_when_the_data_before_it_is_kept_and_goes_back_only_with_that()
    {
        _world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        _world.AddNode("n2", new NodeCapacity(8_000, 8_000));
        _world.PutComponent(Spec("first"));
        _world.Settle();
        Assert.NotNull(Held.Standby);
        Assert.Empty(DataReturns.Due(_world.State, _world.Input.StandbyOf, 0));

        _world.PutComponent(Spec("second"));
        _world.Copies[Db] = new StandbyCopy(1, 0, "");
        _world.Settle();
        Assert.Equal(1, Held.SpecVersion);

        _world.Copies[Db] = new StandbyCopy(2, 0, "") { Kept = new KeptCopy(2, 2) };
        _world.Pass(TimeSpan.FromSeconds(1));
        _world.CarryOut(Planner.Plan(_world.Input));
        Assert.Equal(2, Held.SpecVersion);

        _world.SetStatus(Db, InstanceState.CrashLoop, "it cannot read its data");
        _world.CarryOut(Planner.Plan(_world.Input));
        Assert.Equal(2, _world.State.Running.Components["db"].Update.Failed);
        Assert.Contains("is restored first", Assert.Single(Planner.Plan(_world.Input).Waits).Reason, StringComparison.Ordinal);
        Assert.Equal(2, Held.SpecVersion);
        var job = Assert.Single(DataReturns.Due(_world.State, _world.Input.StandbyOf, 0));
        Assert.Equal(JobRules.SubjectOf(Db), Assert.Single(job.Subjects));

        // The instance may have moved to its standby node in the meantime.
        var moved = _world.State with { Running = _world.State.Running with { Assignments = _world.State.Running.Assignments.Put(Held with { Node = Held.Standby!.Value, Standby = null }) } };
        Assert.Single(DataReturns.Due(moved, _world.Input.StandbyOf, 0));

        // Both nodes may have a pre-update copy, from two different updates.
        foreach (var (there, newest) in new[] { (1, 2), (3, 3) })
        {
            var report = new NodeReport { Node = Held.Node, Run = "1", Sequence = 1_000, Capacity = new NodeCapacity(8_000, 8_000), Score = 100, Applied = 1, Standbys = ImmutableDictionary<InstanceId, StandbyCopy>.Empty.Add(Db, new StandbyCopy(1, 0, "") { Kept = new KeptCopy(there, there) }) };
            Assert.Equal(new KeptCopy(newest, newest), (_world.Input with { View = _world.View.Observe(report, _world.Now) }).StandbyOf(Held)!.Kept);
        }

        // A failed job leaves the newer data in place, so the previous version keeps waiting and the job is retried later.
        var input = After(job with { Id = 7, State = JobState.Failed, Message = "no room" });
        Assert.Contains("job 7 could not do (no room)", Assert.Single(Planner.Plan(input).Waits).Reason, StringComparison.Ordinal);
        Assert.Empty(DataReturns.Due(input.State, input.StandbyOf, 0));
        Assert.Single(DataReturns.Due(input.State, input.StandbyOf, 600_000));
        Assert.Empty(Planner.Plan(After(job with { Id = 8, State = JobState.Done })).Waits);
    }

    private PlanInput After(Job job) => _world.Input with { State = _world.State with { Jobs = _world.State.Jobs.Add(job.Id, job) } };

    /// <summary>Copying one instance may take longer than another instance needs to become healthy on the new version.</summary>
    [Fact]
    public void S8_an_update_goes_on_until_the_data_of_each_instance_is_kept()
    {
        _world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        _world.AddNode("n2", new NodeCapacity(8_000, 8_000));
        _world.PutComponent(Spec("first") with { Count = 2 });
        _world.Settle();

        _world.PutComponent(Spec("second") with { Count = 2 });
        _world.Copies[Db] = new StandbyCopy(2, 0, "") { Kept = new KeptCopy(2, 2) };
        _world.Settle();

        Assert.Equal([2L, 1L], _world.State.Running.Assignments.Of("db").OrderBy(held => held.Instance).Select(held => held.SpecVersion));
        Assert.Equal(UpdateStage.Rolling, _world.State.Running.Components["db"].Update.Stage);
    }

    private static ComponentSpec Spec(string command) => TestSpec.Of("db", 1, HomePolicy.Wait) with { Command = [command], Update = UpdatePolicy.Default with { BringsDataBack = true } };
}
