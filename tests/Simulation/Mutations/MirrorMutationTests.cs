using Simulation.Data;
using Xunit.Abstractions;

namespace Simulation.Mutations;

/// <summary>The simulation of mirrored standbys finds bugs that lose writes, or that hide a loss.</summary>
[Trait("Category", "Mutation")]
[Trait("Length", "Long")]
public sealed class MirrorMutationTests(ITestOutputHelper output)
{
    private const int Seeds = 600;

    public static readonly IReadOnlyList<Mutant> All =
    [
        new(
            "a standby that is behind counts as lossless",
            "pryvd/Core/Operations/Standby/Promotion.cs",
            "sync.IsCompleteWith(Stream)",
            "Stream == sync.Stream"
        ),
        new(
            "a standby from before a restore is promoted as lossless",
            "pryvd/Core/Commands/DecideCommand.Giving.cs",
            "old.History.OutOfSync() with",
            "old.History with"
        ),
        new(
            "a machine that left without a quorum counts as failed",
            "pryvd/Core/Leader/LeaderLoop.Nodes.cs",
            "return !wasPresent && !verdict.Node.IsUnresponsive;",
            "return false;"
        ),
    ];

    /// <summary>For each bug, the test that should find it and the invariant that it breaks.</summary>
    private static readonly (string Test, int Invariant)[] Expected =
    [
        (nameof(ContinuousStandbyTests.A_standby_that_is_behind_reports_its_loss), 23),
        (nameof(ContinuousStandbyTests.A_standby_from_before_a_restore_is_not_promoted_as_lossless), 23),
        (nameof(ContinuousStandbyTests.No_sequence_of_clean_reboots_loses_a_write), 16),
    ];

    [MutationFact]
    public void The_simulator_finds_each_planted_bug_of_mirrored_standbys()
    {
        using var copy = new MutatedCopy();
        Assert.All(MutationFactAttribute.Selected(All), mutant =>
        {
            var (test, invariant) = Expected[All.ToList().IndexOf(mutant)];
            var finding = copy.Run(mutant, test, Seeds)
                .Split('\n')
                .FirstOrDefault(line => line.Contains(DataChecker.Heading(invariant), StringComparison.Ordinal));
            output.WriteLine($"{mutant.Name}: {finding?.Trim() ?? "not found"}");
            Assert.NotNull(finding);
        });
    }
}
