using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.House;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Operations;

/// <summary>
/// S1: the production move code copies a home while a program changes it at random and the connection occasionally breaks. After
/// the program exits, the final pass must produce an exact copy. The seed determines the changes; the timing of the copy is not
/// deterministic.
/// </summary>
public sealed class ChangingTreeTests : IAsyncLifetime
{
    private const int SeedsInCi = 6;

    /// <summary>Seeds run in parallel because each spends most of its time waiting.</summary>
    private const int AtOnce = 10;
    private const string Program = "tests/Pryvd.Tests/Operations/Move/changing_tree.py";

    /// <summary>A copy that makes no progress for this long is restarted.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(6);

    private readonly GuardLab _lab = new();

    [ProgramFact("rsync", asRoot: true)]
    [Trait("requirement", "S1")]
    public async Task S1_a_copy_equals_the_home_at_the_moment_when_its_program_ended()
    {
        var (first, count) = (Number("TREE_SEED", or: 1), Number("TREE_SEEDS", or: SeedsInCi));
        var failed = new ConcurrentQueue<string>();
        await Parallel.ForEachAsync(Enumerable.Range(first, count), new ParallelOptions { MaxDegreeOfParallelism = AtOnce }, async (seed, _) =>
        {
            if (await ProblemAsync(seed) is { Length: > 0 } problem)
            {
                failed.Enqueue($"make e2e-trees SEED={seed}\n{problem}");
            }
        });
        Assert.True(failed.IsEmpty, $"{failed.Count} of {count} copies differ from their source:\n{string.Join('\n', failed)}");
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    private static int Number(string variable, int or) => int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number) ? number : or;

    /// <returns>An empty string if the copy matches the home.</returns>
    private async Task<string> ProblemAsync(int seed)
    {
        var (home, copy) = ($"{_lab.Folder}/home-{seed}", $"{_lab.Folder}/copy-{seed}");
        try
        {
            Directory.CreateDirectory(home);
            Directory.CreateDirectory(copy);
            await File.WriteAllTextAsync($"{home}/{HomeMarker.FileName}", "{}");
            await RunAsync("make", $"{seed}", home);
            await CopyAsync(seed, home, copy);
            return await RunAsync("compare", home, copy);
        }
        catch (WorkException failure)
        {
            return failure.Message;
        }
        finally
        {
            WholeFolder.Delete(home);
            WholeFolder.Delete(copy);
        }
    }

    private async Task CopyAsync(int seed, string home, string copy)
    {
        var random = new Random(seed);
        using var progress = new CopyProgress($"{_lab.Folder}/progress-{seed}", TimeProvider.System);
        var source = new TreeSource(_lab.Driver, new OfferedHome(home, $"{_lab.Folder}/rsync-{seed}.conf"), random);
        var pass = new CopyPass(_lab.Driver, new HomeCopy(Rsync.Find("here"), copy) { Limit = 20 << 20, Patience = Silence }, progress, source);
        var rounds = new CopyRounds(pass, new CopiedFiles(_lab.Driver, copy, $"{_lab.Folder}/lists-{seed}", new SourceWords(source, progress)));
        using var changing = Start("change", $"{seed}", home);
        try
        {
            // Repeats the initial copy to simulate daemon restarts.
            for (var starts = random.Next(1, 4); starts > 0; starts--)
            {
                await rounds.FirstAsync(verify: random.Next(4) == 0, CancellationToken.None);
            }

            Assert.False(changing.HasExited, $"seed {seed}: the program that changes the home ended by itself");
        }
        finally
        {
            changing.Kill();
            await changing.WaitForExitAsync();
        }

        source.IsLive = false;
        await rounds.LastAsync(CancellationToken.None);
    }

    private static Process Start(params string[] arguments) =>
        Process.Start(new ProcessStartInfo("/usr/bin/python3", [Path.Combine(Repository.Root, Program), .. arguments]) { RedirectStandardOutput = true })!;

    private static async Task<string> RunAsync(params string[] arguments)
    {
        using var program = Start(arguments);
        var said = await program.StandardOutput.ReadToEndAsync();
        await program.WaitForExitAsync();
        Assert.True(program.ExitCode == (said.Length > 0 ? 1 : 0), $"{arguments[0]} ended with exit code {program.ExitCode}");
        return said;
    }
}
