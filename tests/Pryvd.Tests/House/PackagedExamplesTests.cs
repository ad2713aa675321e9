using System.Diagnostics;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.House;

/// <summary>Packages contain the examples that git tracks, and no build output or local files next to them.</summary>
public sealed class PackagedExamplesTests
{
    [ProgramFact("git")]
    public void The_list_of_packaged_examples_is_what_git_has()
    {
        using var git = Process.Start(
            new ProcessStartInfo("git", ["-C", Repository.Root, "ls-files", "examples"]) { RedirectStandardOutput = true }
        )!;
        var tracked = git
            .StandardOutput.ReadToEnd()
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(file => !file.EndsWith("Directory.Build.targets", StringComparison.Ordinal));
        git.WaitForExit();

        if (git.ExitCode == 0)
        {
            Assert.Equal(
                tracked,
                File.ReadLines(Path.Combine(Repository.Root, "packaging/examples.txt")).Select(file => $"examples/{file}")
            );
        }
    }
}
