using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>S3: which instance is moved off a node that is short of resources, and to which node.</summary>
public sealed class InstanceRebalancerTests
{
    private readonly PlanWorld _world = new();

    public InstanceRebalancerTests()
    {
        _world.AddNode("n1", new NodeCapacity(4_000, 8_000));
        _world.PutComponent(TestSpec.Create("web", 2) with { Priority = 60 });
        _world.PutComponent(TestSpec.Create("batch", 1) with { Priority = 10 });
        _world.PutComponent(TestSpec.Create("db", 1, HomePolicy.Wait));
        _world.Settle();
        _world.AddNode("n2", new NodeCapacity(4_000, 8_000));
        _world.AddNode("n3", new NodeCapacity(4_000, 8_000));
        Scores(10, 50, 80);
    }

    [Fact]
    public void S3_the_instance_with_the_lowest_priority_moves_to_a_node_with_a_good_score()
    {
        var move = Move()!;
        Assert.Equal(("batch/0", "n1", "n3"), ($"{move.Instance}", move.From.Name, move.To?.Name));
        Assert.Equal("node n1 is short of resources: its score is 10 of 100; node n3 has a score of 80", move.Reason);
    }

    [Fact]
    public void S3_nothing_moves_while_all_nodes_are_loaded_or_none_is()
    {
        Scores(10, 50, 50);
        var move = Move()!;
        Assert.Null(move.To);
        Assert.Contains("no node with a score of 60 or more can take the project", move.Reason, StringComparison.Ordinal);
        Scores(30, 50, 80);
        Assert.Null(Move());
    }

    [Fact]
    public void S3_instances_that_were_moved_once_or_are_bound_to_their_home_stay()
    {
        var moved = new List<string>();
        for (
            var input = _world.Input;
            InstanceRebalancer.OverloadedNodes(input).Select(node => InstanceRebalancer.ChooseMove(input, node)).FirstOrDefault()
                is { } move;

        )
        {
            moved.Add($"{move.Instance}");
            var job = MoveJob.Create(move.Instance, "n3") with { Id = moved.Count, State = Model.Jobs.JobState.Failed };
            input = input with { State = input.State with { Jobs = input.State.Jobs.Add(job.Id, job) } };
        }

        Assert.Equal(["batch/0", "web/0", "web/1"], moved);
    }

    private InstanceMove? Move() =>
        InstanceRebalancer
            .OverloadedNodes(_world.Input)
            .Select(node => InstanceRebalancer.ChooseMove(_world.Input, node))
            .FirstOrDefault();

    private void Scores(params ReadOnlySpan<int> scores)
    {
        for (var i = 0; i < scores.Length; i++)
        {
            _world.Reporting[$"n{i + 1}"] = _world.Reporting[$"n{i + 1}"] with { Score = scores[i] };
        }

        _world.Advance(TimeSpan.FromMilliseconds(100));
    }
}
