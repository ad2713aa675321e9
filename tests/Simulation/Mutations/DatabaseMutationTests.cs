using Xunit.Abstractions;

namespace Simulation.Mutations;

/// <summary>H3: the simulator finds bugs that promote the wrong replica of a project's database.</summary>
[Trait("Category", "Mutation")]
[Trait("Length", "Long")]
public sealed class DatabaseMutationTests(ITestOutputHelper output)
{
    [MutationFact]
    public void The_simulator_finds_each_planted_wrong_promotion() =>
        MutationTests.Find(output, DatabaseMutants.All, "A_project_keeps_every_acknowledged_commit", seeds: 100);
}
