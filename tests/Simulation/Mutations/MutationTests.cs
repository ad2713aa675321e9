using System.Text.RegularExpressions;
using Xunit.Abstractions;

namespace Simulation.Mutations;

/// <summary>
/// The simulator must find every planted bug. Each bug needs a build, so the test runs only with SIM_MUTATIONS=1.
/// </summary>
[Trait("Category", "Mutation")]
public sealed partial class MutationTests(ITestOutputHelper output)
{
    private const int Seeds = 1_000;

    [MutationFact]
    public void The_simulator_finds_each_planted_bug() => Find(output, Mutant.All, "Clusters_keep", Seeds);

    /// <summary>
    /// A change to the sources can remove the code that a bug replaces. This test detects that without a build.
    /// </summary>
    [Fact]
    public void Each_bug_can_be_planted() =>
        Assert.All(
            [
                .. Mutant.All,
                .. LeaseMutants.All,
                .. MoveMutants.All,
                ReplicaMutants.LeaseDuringFailover,
                .. ReplicaMutants.FoundByRandomFaults,
                .. DatabaseMutants.All,
                .. DataMutants.All,
                .. KeyMutants.All,
                .. MirrorMutationTests.All,
                .. PromiseMutants.All,
                .. QuorumMutants.All,
                .. OverlapMutants.All,
            ],
            mutant => Assert.Equal(1, mutant.Pattern.Count(MutatedCopy.Source(mutant)))
        );

    /// <summary>
    /// Plants the bugs one at a time. A run uses one core, so each kind of bug has its own test class, and the classes run in
    /// parallel.
    /// </summary>
    /// <param name="test">Part of the name of the test that should find the bugs.</param>
    /// <param name="seeds">Maximum number of seeds for each bug.</param>
    internal static void Find(ITestOutputHelper output, IReadOnlyList<Mutant> mutants, string test, int seeds)
    {
        using var copy = new MutatedCopy();
        var missed = new List<string>();
        foreach (var mutant in MutationFactAttribute.Selected(mutants))
        {
            var found = FailedSeed().Match(copy.Run(mutant, test, seeds));
            output.WriteLine(
                $"{mutant.Name}: {(found.Success ? $"found by seed {found.Groups["seed"]}: {found.Groups["what"].Value.Trim()}" : $"not found in {seeds} seeds")}"
            );
            if (!found.Success)
            {
                missed.Add(mutant.Name);
            }
        }

        Assert.Empty(missed);
    }

    [GeneratedRegex(@"Error Message:\s*(?<what>.*?)\n.*?SEED=(?<seed>\d+)", RegexOptions.Singleline)]
    private static partial Regex FailedSeed();
}
