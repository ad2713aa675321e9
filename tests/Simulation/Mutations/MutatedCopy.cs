using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Simulation.Mutations;

/// <summary>
/// A temporary copy of the product and the simulator in which bugs can be planted without touching the real sources.
/// </summary>
public sealed class MutatedCopy : IDisposable
{
    private const string Tests = "tests/Simulation/bin/Release/net10.0";

    // Analyzers are disabled: their warnings about a planted bug are irrelevant, and they take a third of the build time.
    private const string FastBuildOptions = "-c Release -v q --nologo -p:TreatWarningsAsErrors=false -p:RunAnalyzers=false";

    // These tests run with a low priority, so other tests can slow them down many times over.
    private static readonly TimeSpan Deadline = TimeSpan.FromHours(1);

    private readonly string _root = Directory.CreateTempSubdirectory("pryvd-mutants").FullName;

    public MutatedCopy()
    {
        // Build output is copied too, so that only the mutated project has to be compiled.
        foreach (var folder in (string[])["src/Pryv.Consensus", "src/pryvd"])
        {
            CopyFolder(Path.Combine(Repository, folder), Path.Combine(_root, folder));
        }

        CopyFolder(AppContext.BaseDirectory, Path.Combine(_root, Tests));
        foreach (
            var file in (string[])
                ["Directory.Build.props", "Directory.Packages.props", ".editorconfig", "global.json", "src/BannedSymbols.txt"]
        )
        {
            File.Copy(Path.Combine(Repository, file), Path.Combine(_root, file));
        }
    }

    /// <summary>Plants one bug, runs the simulator and removes the bug again.</summary>
    /// <param name="test">Part of the name of the test that should find the bug.</param>
    /// <param name="seeds">Maximum number of seeds to run.</param>
    /// <returns>The simulator's output.</returns>
    public string Run(Mutant mutant, string test, int seeds)
    {
        var path = Path.Combine(_root, "src", mutant.File);
        var original = File.ReadAllText(path);
        Assert.Equal(1, mutant.Pattern.Count(original));
        File.WriteAllText(path, mutant.Pattern.Replace(original, _ => mutant.Planted));

        // Only the mutated library is rebuilt. The existing simulator binary loads it.
        var (folder, project) = mutant.File.Split('/') switch
        {
            ["pryvd", var name, ..] => ($"pryvd/{name}", $"Pryvd.{name}"),
            var names => (names[0], names[0]),
        };
        var (library, backup) = (Path.Combine(_root, Tests, project + ".dll"), Path.Combine(_root, project + ".whole"));
        File.Move(library, backup);
        try
        {
            Build($"src/{folder} --no-restore --no-dependencies");
            File.Copy(Path.Combine(_root, "src", folder, "bin/Release/net10.0", project + ".dll"), library);
            return Dotnet($"test {Tests}/Simulation.dll --nologo --filter FullyQualifiedName~{test}", seeds).Output;
        }
        finally
        {
            File.WriteAllText(path, original);
            File.Move(backup, library, overwrite: true);
        }
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    private void Build(string project)
    {
        var (exitCode, output) = Dotnet($"build {project} {FastBuildOptions}", seeds: 1);
        Assert.True(exitCode == 0, output);
    }

    /// <summary>Returns the unmodified content of the file that the bug is planted in.</summary>
    public static string Source(Mutant mutant) => File.ReadAllText(Path.Combine(Repository, "src", mutant.File));

    private static string Repository => Path.GetFullPath(Path.Combine(Folder(), "..", "..", ".."));

    private static string Folder([CallerFilePath] string source = "") => Path.GetDirectoryName(source)!;

    private static void CopyFolder(string from, string to)
    {
        foreach (var file in Directory.EnumerateFiles(from, "*", SearchOption.AllDirectories))
        {
            var copy = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }

    private (int Exit, string Output) Dotnet(string arguments, int seeds)
    {
        var start = new ProcessStartInfo("dotnet", arguments) { WorkingDirectory = _root, RedirectStandardOutput = true };
        start.Environment["SIM_SEEDS"] = seeds.ToString(System.Globalization.CultureInfo.InvariantCulture);
        start.Environment["SIM_FIRST"] = "1";
        start.Environment["SIM_ONE_FAILURE"] = "1";
        start.Environment["SIM_COMPONENT_SEEDS"] = start.Environment["SIM_SEEDS"];
        start.Environment.Remove("SIM_SEED");
        start.Environment.Remove("SIM_COMPONENT_SEED");
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEndAsync();
        Assert.True(process.WaitForExit(Deadline), $"dotnet {arguments} did not end within {Deadline}");
        return (process.ExitCode, output.Result);
    }
}
