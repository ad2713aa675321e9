using Xunit.Abstractions;

namespace Simulation.Mutations;

/// <summary>M8: the simulator finds the bugs with which planned work or a slow link would cost the quorum.</summary>
[Trait("Category", "Mutation")]
public sealed class QuorumMutationTests(ITestOutputHelper output)
{
    [MutationFact]
    public void The_simulator_finds_each_planted_bug_of_planned_work() =>
        MutationTests.Find(output, QuorumMutants.All, "Planned_work_never", seeds: 300);
}
