using Xunit.Abstractions;

namespace Simulation.Mutations;

/// <summary>
/// Invariant 7, H2, H4: the simulator finds bugs that would run an instance twice or declare a node dead too early.
/// </summary>
[Trait("Category", "Mutation")]
public sealed class LeaseMutationTests(ITestOutputHelper output)
{
    private const int Seeds = 1_500;

    [MutationFact]
    public void The_simulator_of_components_finds_each_planted_bug_of_leases() =>
        MutationTests.Find(output, LeaseMutants.All, "Components_are_never", Seeds);

    [MutationFact]
    [Trait("Length", "Long")]
    public void The_simulator_finds_each_planted_bug_of_promises() =>
        MutationTests.Find(output, PromiseMutants.All, "Promises_never_run", Seeds);

    [MutationFact]
    [Trait("Length", "Long")]
    public void The_simulator_finds_each_planted_bug_that_gives_two_primaries() =>
        MutationTests.Find(output, ReplicaMutants.FoundByRandomFaults, "Copies_never_have_two_primaries", Seeds);

    [MutationFact]
    [Trait("Length", "Long")]
    public void The_simulator_finds_a_lease_that_is_granted_during_a_failover() =>
        MutationTests.Find(output, [ReplicaMutants.LeaseDuringFailover], "A_primary_that_reconnects", seeds: 1);
}
