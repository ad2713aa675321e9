using Xunit.Abstractions;

namespace Simulation.Mutations;

/// <summary>G7: the simulator finds bugs that would split the cluster or lose a secret during a key rotation.</summary>
[Trait("Category", "Mutation")]
[Trait("Length", "Long")]
public sealed class KeyMutationTests(ITestOutputHelper output)
{
    private const int Seeds = 200;

    [MutationFact]
    public void The_simulator_finds_each_planted_bug_of_key_rotation() =>
        MutationTests.Find(output, KeyMutants.All, "Rotating_keys_never_splits", Seeds);
}
