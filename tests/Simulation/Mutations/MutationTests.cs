using System.Text.RegularExpressions;
using Xunit.Abstractions;

namespace Simulation.Mutations;

/// <summary>The simulator finds every classic bug that is planted. It builds a copy for each, so it runs only with SIM_MUTATIONS=1.</summary>
[Trait("Category", "Mutation")]
public sealed partial class MutationTests(ITestOutputHelper output)
{
    private const int Seeds = 1_000;

    [MutationFact]
    public void The_simulator_finds_each_planted_bug() => Find(output, Mutant.All, "Clusters_keep", Seeds);

    /// <summary>A change of the sources can take a bug its place. This is seen at once, without any build.</summary>
    [Fact]
    public void Each_bug_can_be_planted() =>
        Assert.All([.. Mutant.All, .. LeaseMutants.All, .. MoveMutants.All, .. ReplicaMutants.All, .. DataMutants.All], mutant => Assert.Equal(2, MutatedCopy.Source(mutant).Split(mutant.Original).Length));

    /// <summary>Plants one after the other. A run takes one processor, so kinds of bugs have classes of their own: those run beside each other.</summary>
    /// <param name="test">Part of the name of the test that is to find them.</param>
    /// <param name="seeds">How many it may take for each.</param>
    internal static void Find(ITestOutputHelper output, IReadOnlyList<Mutant> mutants, string test, int seeds)
    {
        using var copy = new MutatedCopy();
        var missed = new List<string>();
        foreach (var mutant in MutationFactAttribute.Of(mutants))
        {
            var found = FailedSeed().Match(copy.Run(mutant, test, seeds));
            output.WriteLine($"{mutant.Name}: {(found.Success ? $"found by seed {found.Groups["seed"]}: {found.Groups["what"].Value.Trim()}" : $"not found in {seeds} seeds")}");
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
