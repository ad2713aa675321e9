using System.Globalization;
using Xunit.Abstractions;

namespace Simulation.Quorum;

/// <summary>M8: planned work never ends the quorum. SIM_QUORUM_SEED runs one seed and prints its trace.</summary>
public sealed class QuorumTests(ITestOutputHelper output)
{
    [Fact]
    public void Planned_work_never_costs_the_quorum()
    {
        var only = Number("SIM_QUORUM_SEED");
        var first = only ?? 1;
        var seeds = only is null ? Number("SIM_SEEDS") ?? 100 : 1;
        var (accepted, refused) = (0, 0);
        for (var seed = first; seed < first + seeds; seed++)
        {
            var run = new QuorumRun(seed, isTraced: only is not null);
            try
            {
                run.Run();
            }
            catch (Exception failure)
            {
                output.WriteLine(string.Join('\n', run.Trace.Lines));
                throw new SimulationException($"{failure.Message}\nAgain, with a trace: SIM_QUORUM_SEED={seed}", failure);
            }

            (accepted, refused) = (accepted + run.Operator.Accepted, refused + run.Operator.Refused);
        }

        output.WriteLine($"{accepted} commands were accepted, and {refused} refused");
        Assert.True(seeds < 50 || (refused > 0 && accepted > 2 * refused), "the runs prove too little");
    }

    private static ulong? Number(string variable) =>
        ulong.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var value) ? value : null;
}
