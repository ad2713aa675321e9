using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>S3: which instance is moved off a node that is short of resources, and to which node.</summary>
public sealed class InstanceReliefTests
{
    private readonly PlanWorld _world = new();

    public InstanceReliefTests()
    {
        _world.AddNode("n1", new NodeCapacity(4_000, 8_000));
        _world.PutComponent(TestSpec.Of("web", 2) with { Priority = 60 });
        _world.PutComponent(TestSpec.Of("batch", 1) with { Priority = 10 });
        _world.PutComponent(TestSpec.Of("db", 1, HomePolicy.Wait));
        _world.Settle();
        _world.AddNode("n2", new NodeCapacity(4_000, 8_000));
        _world.AddNode("n3", new NodeCapacity(4_000, 8_000));
        Scores(10, 50, 80);
    }

    [Fact]
    public void S3_what_is_least_important_goes_to_a_node_that_is_well()
    {
        var move = Move()!;
        Assert.Equal(("batch/0", "n1", "n3"), ($"{move.Instance}", move.From.Name, move.To?.Name));
        Assert.Equal("node n1 is short of resources: its score is 10 of 100; node n3 has 80", move.Reason);
    }

    [Fact]
    public void S3_nothing_moves_while_all_nodes_are_short_or_this_one_is_not()
    {
        Scores(10, 50, 50);
        var move = Move()!;
        Assert.Null(move.To);
        Assert.Contains("no node with 60 or more can take it", move.Reason, StringComparison.Ordinal);
        Scores(30, 50, 80);
        Assert.Null(Move());
    }

    [Fact]
    public void S3_what_was_moved_once_and_what_waits_for_its_home_stay()
    {
        var left = new List<string>();
        for (var input = _world.Input; InstanceRelief.Short(input).Select(node => InstanceRelief.Of(input, node)).FirstOrDefault() is { } move;)
        {
            left.Add($"{move.Instance}");
            var job = MoveJob.Of(move.Instance, "n3") with { Id = left.Count, State = Model.Jobs.JobState.Failed };
            input = input with { State = input.State with { Jobs = input.State.Jobs.Add(job.Id, job) } };
        }

        Assert.Equal(["batch/0", "web/0", "web/1"], left);
    }

    private InstanceMove? Move() => InstanceRelief.Short(_world.Input).Select(node => InstanceRelief.Of(_world.Input, node)).FirstOrDefault();

    private void Scores(params ReadOnlySpan<int> scores)
    {
        for (var i = 0; i < scores.Length; i++)
        {
            _world.Reporting[$"n{i + 1}"] = _world.Reporting[$"n{i + 1}"] with { Score = scores[i] };
        }

        _world.Pass(TimeSpan.FromMilliseconds(100));
    }
}
