using System.Runtime.CompilerServices;

namespace Simulation.Scenarios;

/// <summary>Scripted scenarios that check the replicas of a small cluster step by step.</summary>
public sealed class ScenarioTests
{
    public static TheoryData<string> Names => ScenarioFile.NamesIn(Folder());

    [Theory]
    [MemberData(nameof(Names))]
    public void A_scenario_produces_its_expected_output(string name)
    {
        var commands = new ScenarioCommands(new ScenarioWorld());
        ScenarioFile.Verify(Path.Combine(Folder(), name), lines => lines.SelectMany(commands.Run));
    }

    private static string Folder([CallerFilePath] string source = "") => Path.GetDirectoryName(source)!;
}
