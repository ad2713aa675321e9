using Pryvd.Tests.Fuzz;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Cli;

/// <summary>
/// Any arguments must lead to a documented exit code (255 is that of a failed plan), and never to a stack trace.
/// </summary>
[Trait("Category", "Fuzz")]
public sealed class FuzzTests
{
    private const int Runs = 1500;
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Random_arguments_never_cause_an_unhandled_exception()
    {
        using var folder = new TemporaryFolder();
        var candidates = CandidateArguments(folder).ToArray();
        await FuzzRuns.EachAsync(Runs, async random =>
        {
            var args = Enumerable.Range(0, random.Next(0, 7)).Select(_ => RandomArgument(random, candidates)).ToArray();
            var run = new CliRun(null)
            {
                Environment = { ["PRYVD_SOCKET"] = folder.In("none.sock"), ["PRYVD_CONFIG"] = folder.In("none.yaml") },
            };

            // Some commands run until they are interrupted.
            using var interrupt = new CancellationTokenSource(TimeSpan.FromSeconds(3));
            var execution = Task.Run(() => run.ExecuteAsync(args, interrupt.Token));
            await Task.WhenAny(execution, Task.Delay(ExitTimeout));
            Assert.True(execution.IsCompleted, $"'{string.Join(' ', args)}' ignores the interrupt");
            var exit = await execution;
            var report = $"{string.Join(' ', args)}\n{run.Error}";
            Assert.True(exit is (>= 0 and <= 5) or 255 || exit == Pryvd.Cli.ExitCode.Interrupted, $"exit {exit}, {report}");
            Assert.DoesNotContain("this is a bug", report, StringComparison.Ordinal);
            Assert.DoesNotContain("   at ", report, StringComparison.Ordinal);
        });
    }

    private static string RandomArgument(Random random, string[] candidates) =>
        random.Next(8) switch
        {
            0 => new string([.. Enumerable.Range(0, random.Next(0, 12)).Select(_ => (char)random.Next(1, 300))]),
            1 => candidates[random.Next(candidates.Length)] + candidates[random.Next(candidates.Length)],
            _ => candidates[random.Next(candidates.Length)],
        };

    // Leaves out 'dev', which would start real daemons.
    private static IEnumerable<string> CandidateArguments(TemporaryFolder folder) =>
        Tree.Paths()
            .SelectMany(path => path.Split(' '))
            .Where(word => word != "dev")
            .Concat(Tree.Verbs().SelectMany(verb => verb.Options.Select(option => option.Name)))
            .Concat([
                "-o",
                "json",
                "table",
                "--socket",
                folder.In("s"),
                "--timeout",
                "10ms",
                "--",
                "-",
                "=",
                "a=b",
                "a=@",
                "a=@/nope",
                "a=-",
                "@x",
                "[suggest:3]",
                "[diagram]",
                "-h",
                "--help",
                "--version",
                "cluster",
                "group/x",
                "1",
                "-1",
                "\u0000",
                "😀",
                "\ud800",
                new string('x', 3000),
            ]);
}
