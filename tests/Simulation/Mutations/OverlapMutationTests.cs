using Xunit.Abstractions;

namespace Simulation.Mutations;

/// <summary>R14: the simulator finds the bugs with which overlapping operations would take a service down.</summary>
[Trait("Category", "Mutation")]
public sealed class OverlapMutationTests(ITestOutputHelper output)
{
    [MutationFact]
    public void The_simulator_finds_each_planted_bug_of_overlapping_operations() =>
        MutationTests.Find(output, OverlapMutants.All, "Overlapping_operations_never", seeds: 300);
}
