using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Operations.Work;
using Pryvd.Hosting;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.House;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Operations;

/// <summary>
/// S8: rounds copy a home while a program changes it at random and the connection occasionally breaks. The complete copy must
/// always be a consistent snapshot of the home. The seed determines the changes; the timing of the rounds is not deterministic.
/// </summary>
public sealed class StandbyRoundTests : IAsyncLifetime
{
    private const int SeedsInCi = 4;
    private const int AtOnce = 6;
    private const int Rounds = 5;
    private const string Program = "tests/Pryvd.Tests/Operations/Move/changing_tree.py";

    private readonly GuardLab _lab = new();

    [ProgramFact("rsync", asRoot: true)]
    [Trait("requirement", "S8")]
    public async Task S8_the_whole_copy_is_the_home_as_it_was_at_one_moment_also_when_rounds_break()
    {
        var (first, count) = (Number("TREE_SEED", or: 1), Number("TREE_SEEDS", or: SeedsInCi));
        var (failed, whole) = (new ConcurrentQueue<string>(), 0);
        await Parallel.ForEachAsync(Enumerable.Range(first, count), new ParallelOptions { MaxDegreeOfParallelism = AtOnce }, async (seed, _) =>
        {
            var (problem, rounds) = await ProblemAsync(seed);
            Interlocked.Add(ref whole, rounds);
            if (problem.Length > 0)
            {
                failed.Enqueue($"make e2e-trees SEED={seed}\n{problem}");
            }
        });
        Assert.True(failed.IsEmpty, $"{failed.Count} of {count} standbys differ from their home:\n{string.Join('\n', failed)}");
        Assert.True(whole >= count, $"only {whole} rounds of {count * Rounds} were whole");
    }

    /// <summary>Scanning so many files would take longer than the instance may be paused.</summary>
    [ProgramFact("rsync", asRoot: true)]
    [Trait("requirement", "S8")]
    public async Task S8_a_home_with_many_files_that_rests_is_copied_without_a_hold()
    {
        var home = Directory.CreateDirectory($"{_lab.Folder}/resting").FullName;
        await File.WriteAllTextAsync($"{home}/{HomeMarker.FileName}", "{}");
        await RunAsync("make", "1", home);
        using var progress = new CopyProgress($"{_lab.Folder}/progress", TimeProvider.System);
        using var resting = Process.Start("sleep", "60");
        var (folder, source) = (new StandbyFolder($"{_lab.Folder}/homes/db/0.standby"), new HeldTree(_lab.Driver, new OfferedHome(home, $"{_lab.Folder}/rsync.conf"), resting.Id, $"{_lab.Folder}/moment", null));

        var copy = await new StandbyRound(_lab.Driver, folder, source, progress, () => 1, TimeSpan.FromSeconds(1)) { Many = 0 }.RunAsync(CancellationToken.None);

        resting.Kill();
        var problem = await CompareAsync(home, folder.TreeOf(copy.Tree));
        WholeFolder.Delete(home);
        WholeFolder.Delete(folder.Path);
        Assert.Equal("", problem);
        Assert.False(source.WasHeld);
    }

    /// <summary>After a mistaken restore or 'component forget-data', the standby has the last good copy.</summary>
    [ProgramFact("rsync", asRoot: true)]
    [Trait("requirement", "S8")]
    public async Task S8_what_a_standby_had_is_put_aside_when_the_instance_got_other_data()
    {
        var (home, now) = (Directory.CreateDirectory($"{_lab.Folder}/replaced").FullName, 0L);
        using var progress = new CopyProgress($"{_lab.Folder}/progress", TimeProvider.System);
        using var resting = Process.Start("sleep", "60");
        var (folder, source) = (new StandbyFolder($"{_lab.Folder}/homes/db/0.standby"), new HeldTree(_lab.Driver, new OfferedHome(home, $"{_lab.Folder}/rsync.conf"), resting.Id, $"{_lab.Folder}/moment", null));
        var good = new HomeMarker("c1", "db/0", 1, DateTimeOffset.UnixEpoch);
        var other = good with { ReplacedAt = DateTimeOffset.UnixEpoch.AddDays(1) };
        foreach (var (marker, data) in new[] { (good, "good 1"), (good, "good 2"), (good, "good 3"), (other, "other 1"), (other, "other 2"), (other, "other 3") })
        {
            marker.Write(home);
            await File.WriteAllTextAsync($"{home}/data", data);
            await new StandbyRound(_lab.Driver, folder, source, progress, () => ++now, TimeSpan.FromSeconds(20)).RunAsync(CancellationToken.None);
        }

        resting.Kill();
        var (whole, former) = (await File.ReadAllTextAsync($"{folder.TreeOf(folder.Whole!.Tree)}/data"), Directory.GetDirectories($"{_lab.Folder}/homes/db", "0.former-*").Select(aside => (File.ReadAllText($"{aside}/data"), HomeMarker.Read(aside)!.KeptUntil > DateTimeOffset.UnixEpoch)).ToList());
        WholeFolder.Delete(home);
        WholeFolder.Delete($"{_lab.Folder}/homes");
        Assert.Equal("other 3", whole);
        Assert.Equal([("good 3", true)], former);
    }

    /// <summary>The damage stands for a copy that rsync got wrong: size and modification time are those of the original.</summary>
    [ProgramFact("rsync", asRoot: true)]
    public async Task A_tree_that_differs_from_the_home_never_becomes_the_standby_and_is_repaired()
    {
        var (home, folder, round) = await RestingHomeAsync($"{_lab.Folder}/damaged");
        await File.WriteAllTextAsync($"{home}/data", "right");
        var first = await round();
        await File.WriteAllTextAsync($"{home}/other", "1");
        var second = await round();
        var damaged = $"{folder.TreeOf(first.Tree)}/data";
        await File.WriteAllTextAsync(damaged, "wrong");
        await Process.Start("touch", ["-r", $"{home}/data", damaged]).WaitForExitAsync();
        File.Delete(StandbyFiles.CheckedList(folder, first.Tree));
        await File.WriteAllTextAsync($"{home}/other", "2");

        await Assert.ThrowsAsync<WorkException>(round);
        Assert.Equal(second, folder.Whole);

        Assert.Equal("right", await File.ReadAllTextAsync($"{folder.TreeOf((await round()).Tree)}/data"));
    }

    [ProgramFact("rsync", asRoot: true)]
    public async Task A_tree_that_does_not_fit_frees_its_space_and_is_not_begun_again()
    {
        var disk = Directory.CreateDirectory($"{_lab.Folder}/small").FullName;
        await Process.Start("mount", ["-t", "tmpfs", "-o", "size=100m", "tmpfs", disk]).WaitForExitAsync();
        try
        {
            Assert.Equal(100 << 20, new DriveInfo(disk).TotalSize);
            var (home, folder, round) = await RestingHomeAsync(disk);
            var complete = await round();
            var unfinished = folder.TreeOf(folder.Next);
            await File.WriteAllBytesAsync($"{home}/large", Enumerable.Repeat((byte)1, 110 << 20).ToArray());

            await Assert.ThrowsAsync<WorkException>(round);
            Assert.False(Directory.Exists(unfinished));
            var begun = Directory.GetLastWriteTimeUtc(folder.Path);
            await Assert.ThrowsAsync<WorkException>(round);

            Assert.Equal(begun, Directory.GetLastWriteTimeUtc(folder.Path));
            Assert.Equal(complete, folder.Whole);
        }
        finally
        {
            await Process.Start("umount", [disk]).WaitForExitAsync();
        }
    }

    /// <summary>A home that nothing writes to, its standby below <paramref name="disk"/>, and a function that runs a round.</summary>
    private async Task<(string Home, StandbyFolder Folder, Func<Task<WholeTree>> Round)> RestingHomeAsync(string disk)
    {
        var home = Directory.CreateDirectory($"{_lab.Folder}/home").FullName;
        await File.WriteAllTextAsync($"{home}/{HomeMarker.FileName}", "{}");
        var folder = new StandbyFolder($"{Directory.CreateDirectory(disk).FullName}/homes/db/0.standby");
        var source = new HeldTree(_lab.Driver, new OfferedHome(home, $"{_lab.Folder}/rsync.conf"), 0, $"{_lab.Folder}/moment", null);
        return (home, folder, RoundAsync);

        async Task<WholeTree> RoundAsync()
        {
            // With Many = 0 a resting home is copied without a hold.
            using var progress = new CopyProgress($"{_lab.Folder}/progress", TimeProvider.System);
            return await new StandbyRound(_lab.Driver, folder, source, progress, () => 1, TimeSpan.FromSeconds(20)) { Many = 0 }.RunAsync(default);
        }
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    private static int Number(string variable, int or) => int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number) ? number : or;

    /// <returns>The differences (empty if there are none), and the number of rounds that produced a new copy.</returns>
    private async Task<(string Problem, int Whole)> ProblemAsync(int seed)
    {
        var (home, random, now) = ($"{_lab.Folder}/home-{seed}", new Random(seed), 0L);
        var folder = new StandbyFolder($"{_lab.Folder}/homes-{seed}/db/0.standby");
        Directory.CreateDirectory(home);
        await File.WriteAllTextAsync($"{home}/{HomeMarker.FileName}", "{}");
        await RunAsync("make", $"{seed}", home);
        using var progress = new CopyProgress($"{_lab.Folder}/progress-{seed}", TimeProvider.System);
        using var changing = Start("change", $"{seed}", home);
        var source = new HeldTree(_lab.Driver, new OfferedHome(home, $"{_lab.Folder}/rsync-{seed}.conf"), changing.Id, $"{_lab.Folder}/moment-{seed}", random);
        var (rounds, moments) = (0, new Dictionary<long, string>());
        try
        {
            for (var number = 1; number <= Rounds; number++)
            {
                try
                {
                    // Each round is a new object, like a restarted daemon that knows only what is on disk.
                    var copy = await new StandbyRound(_lab.Driver, folder, source, progress, () => ++now, TimeSpan.FromSeconds(20)) { Large = seed % 2 == 0 ? 1 : HotFiles.Large }.RunAsync(CancellationToken.None);
                    moments[copy.MomentMs] = source.Moment;
                    rounds++;
                }
                catch (WorkException)
                {
                    // The connection broke. The previous complete copy must still be intact.
                }

                if (folder.Whole is { } whole && await CompareAsync(moments[whole.MomentMs], folder.TreeOf(whole.Tree)) is { Length: > 0 } problem)
                {
                    return ($"after round {number}: {problem}", rounds);
                }
            }

            Assert.False(changing.HasExited, $"seed {seed}: the program that changes the home ended by itself");
            return ("", rounds);
        }
        finally
        {
            changing.Kill();
            await changing.WaitForExitAsync();
            WholeFolder.Delete(home);
            WholeFolder.Delete(folder.Path);
            Directory.GetDirectories(_lab.Folder, $"moment-{seed}-*").ToList().ForEach(WholeFolder.Delete);
        }
    }

    /// <summary>Resets the marker's timestamp first, because every scan of the home touches it.</summary>
    private static async Task<string> CompareAsync(string moment, string tree)
    {
        foreach (var folder in new[] { moment, tree })
        {
            File.SetLastWriteTimeUtc($"{folder}/{HomeMarker.FileName}", DateTime.UnixEpoch);
        }

        return await RunAsync("compare", moment, tree);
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

    /// <summary>
    /// Simulates the source node without a network. While the program is paused, it copies the home for later comparison.
    /// </summary>
    private sealed class HeldTree(IDriver driver, OfferedHome home, int program, string moments, Random? random) : IHomeSource
    {
        private const int OneBreaksOf = 12;
        private const int LongestMs = 400;

        private int _moments;

        public string Name => "there";

        public bool WasHeld { get; private set; }

        /// <summary>Path of the copy of the home that was taken during the last pause.</summary>
        public string Moment => $"{moments}-{_moments}";

        public async Task<SourceEnd> JoinAsync(string what, Stream up, Stream down, CancellationToken cancel)
        {
            using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            if (random?.Next(OneBreaksOf) == 0)
            {
                life.CancelAfter(random.Next(LongestMs));
            }

            try
            {
                var end = await new JoinedProgram(ProgramFor(what), driver).RunAsync(up.CopyToAsync, (output, stop) => DrainAsync(output, down, stop), life.Token);
                return new SourceEnd(null, new StreamEnd { ExitCode = end.ExitCode ?? -1, LastWords = end.LastWords });
            }
            catch (Exception broken) when (broken is OperationCanceledException or IOException)
            {
                await down.DisposeAsync();
                return new SourceEnd(cancel.IsCancellationRequested ? null : new RpcException(new Status(StatusCode.Unavailable, "the connection was lost")), null);
            }
        }

        private BoundedCommand ProgramFor(string what)
        {
            if (what == HotFiles.Name)
            {
                return home.Blocks([GuardLab.Program]);
            }

            if (what == ContentCheck.Stream)
            {
                return home.Digests([GuardLab.Program]);
            }

            if (what == HomeCopy.Size)
            {
                return home.Size();
            }

            if (what != OfferedHome.Held)
            {
                return what == OfferedHome.Entries ? home.AllEntries(isHeld: false) : home.Data(Rsync.Find(Name), isLive: true);
            }

            WasHeld = true;
            Signal("STOP");

            // The process finishes its current system call before it stops.
            while (!File.ReadAllText($"/proc/{program}/stat").Contains(") T ", StringComparison.Ordinal))
            {
                Thread.Yield();
            }

            return home.AllEntries(isHeld: true) with { Release = ReleaseAsync };
        }

        private async Task<(int ExitCode, string LastWords)> ReleaseAsync()
        {
            _moments++;
            using var copy = Process.Start("cp", ["-a", home.Folder, Moment]);
            await copy.WaitForExitAsync();
            Signal("CONT");
            return (0, "1");
        }

        private void Signal(string name)
        {
            using var kill = Process.Start("kill", [$"-{name}", $"{program}"]);
            kill.WaitForExit();
        }

        private static async Task DrainAsync(Stream output, Stream down, CancellationToken cancel)
        {
            await using (down)
            {
                await output.CopyToAsync(down, cancel);
            }
        }
    }
}
