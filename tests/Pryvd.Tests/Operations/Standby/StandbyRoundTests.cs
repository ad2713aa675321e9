using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Operations.Work;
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
    private const int Parallelism = 6;
    private const int Rounds = 5;
    private const string Script = "tests/Pryvd.Tests/Operations/Move/changing_tree.py";

    private readonly GuardLab _lab = new();

    [ProgramFact("rsync", asRoot: true)]
    [Trait("Length", "Slow")]
    [Trait("requirement", "S8")]
    public async Task S8_the_complete_copy_is_a_consistent_snapshot_even_when_rounds_are_interrupted()
    {
        var (first, count) = (Number("TREE_SEED", fallback: 1), Number("TREE_SEEDS", fallback: SeedsInCi));
        var (failed, complete) = (new ConcurrentQueue<string>(), 0);
        await Parallel.ForEachAsync(
            Enumerable.Range(first, count),
            new ParallelOptions { MaxDegreeOfParallelism = Parallelism },
            async (seed, _) =>
            {
                var (difference, rounds) = await FindDifferenceAsync(seed);
                Interlocked.Add(ref complete, rounds);
                if (difference.Length > 0)
                {
                    failed.Enqueue($"make e2e-trees SEED={seed}\n{difference}");
                }
            }
        );
        Assert.True(failed.IsEmpty, $"{failed.Count} of {count} standbys differ from their home:\n{string.Join('\n', failed)}");
        Assert.True(complete >= count, $"only {complete} rounds of {count * Rounds} were whole");
    }

    /// <summary>Scanning so many files would take longer than the instance may be paused.</summary>
    [ProgramFact("rsync", asRoot: true)]
    [Trait("requirement", "S8")]
    public async Task S8_an_idle_home_with_many_files_is_copied_without_a_pause()
    {
        var home = Directory.CreateDirectory($"{_lab.Folder}/resting").FullName;
        await File.WriteAllTextAsync($"{home}/{HomeMarker.FileName}", "{}");
        await RunAsync("make", "1", home);
        using var progress = new CopyProgress($"{_lab.Folder}/progress", TimeProvider.System);
        using var idle = StartIdleProcess();
        var (folder, source) = (
            new StandbyFolder($"{_lab.Folder}/homes/db/0.standby"),
            new PausableSource(
                _lab.Driver,
                new HomeSourceCommands(home, $"{_lab.Folder}/rsync.conf"),
                idle.Id,
                $"{_lab.Folder}/moment",
                null
            )
        );

        var copy = await new StandbyRound(_lab.Driver, folder, source, progress, () => 1, TimeSpan.FromSeconds(1))
        {
            LargeListBytes = 0,
        }.RunAsync(CancellationToken.None);

        idle.Kill();
        var difference = await CompareAsync(home, folder.TreeOf(copy.Tree));
        DirectoryTree.Delete(home);
        DirectoryTree.Delete(folder.Path);
        Assert.Equal("", difference);
        Assert.False(source.WasPaused);
    }

    /// <summary>After a mistaken restore or 'component forget-data', the standby has the last good copy.</summary>
    [ProgramFact("rsync", asRoot: true)]
    [Trait("requirement", "S8")]
    [Trait("Length", "Slow")]
    public async Task S8_the_old_standby_copy_is_set_aside_when_the_data_of_the_instance_is_replaced()
    {
        var (home, now) = (Directory.CreateDirectory($"{_lab.Folder}/replaced").FullName, 0L);
        using var progress = new CopyProgress($"{_lab.Folder}/progress", TimeProvider.System);
        using var idle = StartIdleProcess();
        var (folder, source) = (
            new StandbyFolder($"{_lab.Folder}/homes/db/0.standby"),
            new PausableSource(
                _lab.Driver,
                new HomeSourceCommands(home, $"{_lab.Folder}/rsync.conf"),
                idle.Id,
                $"{_lab.Folder}/moment",
                null
            )
        );
        var good = new HomeMarker("c1", "db/0", 1, DateTimeOffset.UnixEpoch);
        var other = good with { ReplacedAt = DateTimeOffset.UnixEpoch.AddDays(1) };
        foreach (
            var (marker, data) in new[]
            {
                (good, "good 1"),
                (good, "good 2"),
                (good, "good 3"),
                (other, "other 1"),
                (other, "other 2"),
                (other, "other 3"),
            }
        )
        {
            marker.Write(home);
            await File.WriteAllTextAsync($"{home}/data", data);
            await new StandbyRound(_lab.Driver, folder, source, progress, () => ++now, TimeSpan.FromSeconds(20)).RunAsync(
                CancellationToken.None
            );
        }

        idle.Kill();
        var (complete, previous) = (
            await File.ReadAllTextAsync($"{folder.TreeOf(folder.Complete!.Tree)}/data"),
            Directory
                .GetDirectories($"{_lab.Folder}/homes/db", "0.former-*")
                .Select(aside =>
                    (File.ReadAllText($"{aside}/data"), HomeMarker.Read(aside)!.KeptUntil > DateTimeOffset.UnixEpoch)
                )
                .ToList()
        );
        DirectoryTree.Delete(home);
        DirectoryTree.Delete($"{_lab.Folder}/homes");
        Assert.Equal("other 3", complete);
        Assert.Equal([("good 3", true)], previous);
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
        File.Delete(StandbyChangeTracker.CheckedList(folder, first.Tree));
        await File.WriteAllTextAsync($"{home}/other", "2");

        await Assert.ThrowsAsync<WorkException>(round);
        Assert.Equal(second, folder.Complete);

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
            Assert.Equal(complete, folder.Complete);
        }
        finally
        {
            await Process.Start("umount", [disk]).WaitForExitAsync();
        }
    }

    /// <summary>A home that nothing writes to, its standby below <paramref name="disk"/>, and a function that runs a round.</summary>
    private async Task<(string Home, StandbyFolder Folder, Func<Task<CompleteCopy>> Round)> RestingHomeAsync(string disk)
    {
        var home = Directory.CreateDirectory($"{_lab.Folder}/home").FullName;
        await File.WriteAllTextAsync($"{home}/{HomeMarker.FileName}", "{}");
        var folder = new StandbyFolder($"{Directory.CreateDirectory(disk).FullName}/homes/db/0.standby");
        var source = new PausableSource(
            _lab.Driver,
            new HomeSourceCommands(home, $"{_lab.Folder}/rsync.conf"),
            0,
            $"{_lab.Folder}/moment",
            null
        );
        return (home, folder, RoundAsync);

        async Task<CompleteCopy> RoundAsync()
        {
            // With Many = 0 a resting home is copied without a hold.
            using var progress = new CopyProgress($"{_lab.Folder}/progress", TimeProvider.System);
            return await new StandbyRound(_lab.Driver, folder, source, progress, () => 1, TimeSpan.FromSeconds(20))
            {
                LargeListBytes = 0,
            }.RunAsync(default);
        }
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    private static int Number(string variable, int fallback) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number)
            ? number
            : fallback;

    /// <returns>The differences (empty if there are none), and the number of rounds that produced a new copy.</returns>
    private async Task<(string Problem, int Whole)> FindDifferenceAsync(int seed)
    {
        var (home, random, now) = ($"{_lab.Folder}/home-{seed}", new Random(seed), 0L);
        var folder = new StandbyFolder($"{_lab.Folder}/homes-{seed}/db/0.standby");
        Directory.CreateDirectory(home);
        await File.WriteAllTextAsync($"{home}/{HomeMarker.FileName}", "{}");
        await RunAsync("make", $"{seed}", home);
        using var progress = new CopyProgress($"{_lab.Folder}/progress-{seed}", TimeProvider.System);
        using var changing = Start("change", $"{seed}", home);
        var source = new PausableSource(
            _lab.Driver,
            new HomeSourceCommands(home, $"{_lab.Folder}/rsync-{seed}.conf"),
            changing.Id,
            $"{_lab.Folder}/moment-{seed}",
            random
        );
        var (rounds, snapshots) = (0, new Dictionary<long, string>());
        try
        {
            for (var number = 1; number <= Rounds; number++)
            {
                try
                {
                    // Each round is a new object, like a restarted daemon that knows only what is on disk.
                    var copy = await new StandbyRound(
                        _lab.Driver,
                        folder,
                        source,
                        progress,
                        () => ++now,
                        TimeSpan.FromSeconds(20)
                    )
                    {
                        MinHotFileBytes = seed % 2 == 0 ? 1 : HotFiles.MinFileBytes,
                    }.RunAsync(CancellationToken.None);
                    snapshots[copy.MomentMs] = source.LastSnapshot;
                    rounds++;
                }
                catch (WorkException)
                {
                    // The connection broke. The previous complete copy must still be intact.
                }

                if (
                    folder.Complete is { } complete
                    && await CompareAsync(snapshots[complete.MomentMs], folder.TreeOf(complete.Tree))
                        is { Length: > 0 } difference
                )
                {
                    return ($"after round {number}: {difference}", rounds);
                }
            }

            Assert.False(changing.HasExited, $"seed {seed}: the program that changes the home ended by itself");
            return ("", rounds);
        }
        finally
        {
            changing.Kill();
            await changing.WaitForExitAsync();
            DirectoryTree.Delete(home);
            DirectoryTree.Delete(folder.Path);
            Directory.GetDirectories(_lab.Folder, $"moment-{seed}-*").ToList().ForEach(DirectoryTree.Delete);
        }
    }

    /// <summary>Resets the marker's timestamp first, because every scan of the home touches it.</summary>
    private static async Task<string> CompareAsync(string snapshot, string tree)
    {
        foreach (var folder in new[] { snapshot, tree })
        {
            File.SetLastWriteTimeUtc($"{folder}/{HomeMarker.FileName}", DateTime.UnixEpoch);
        }

        return await RsyncDifferences.UnexpectedAsync(await RunAsync("compare", snapshot, tree));
    }

    /// <summary>Stands in for an instance. It waits for input, so it runs for as long as the test takes.</summary>
    private static Process StartIdleProcess() => Process.Start(new ProcessStartInfo("cat") { RedirectStandardInput = true })!;

    private static Process Start(params string[] arguments) =>
        Process.Start(
            new ProcessStartInfo("/usr/bin/python3", [Path.Combine(Repository.Root, Script), .. arguments])
            {
                RedirectStandardOutput = true,
            }
        )!;

    private static async Task<string> RunAsync(params string[] arguments)
    {
        using var process = Start(arguments);
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == (output.Length > 0 ? 1 : 0), $"{arguments[0]} ended with exit code {process.ExitCode}");
        return output;
    }

    /// <summary>
    /// Simulates a source node that runs 0.4, without a network. While the program is paused, it copies the home for later
    /// comparison.
    /// </summary>
    private sealed class PausableSource(IDriver driver, HomeSourceCommands home, int pid, string snapshotPrefix, Random? random)
        : IHomeSource
    {
        private const int BreakOneIn = 12;
        private const int MaxBreakDelayMs = 400;

        private int _snapshotCount;

        public string Name => "there";

        public bool WasPaused { get; private set; }

        /// <summary>Path of the copy of the home that was taken during the last pause.</summary>
        public string LastSnapshot => $"{snapshotPrefix}-{_snapshotCount}";

        public async Task<SourceResult> ConnectAsync(string what, Stream up, Stream down, CancellationToken cancel)
        {
            if (what == StandbyStream.Snapshot)
            {
                await down.DisposeAsync();
                return new SourceResult(new RpcException(new Status(StatusCode.Unimplemented, "")), null);
            }

            using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            if (random?.Next(BreakOneIn) == 0)
            {
                lifetime.CancelAfter(random.Next(MaxBreakDelayMs));
            }

            try
            {
                var end = await new PipedProcess(CommandFor(what), driver).RunAsync(
                    up.CopyToAsync,
                    (output, stop) => DrainAsync(output, down, stop),
                    lifetime.Token
                );
                return new SourceResult(null, new StreamEnd { ExitCode = end.ExitCode ?? -1, LastWords = end.StderrTail });
            }
            catch (Exception failure) when (failure is OperationCanceledException or IOException)
            {
                await down.DisposeAsync();
                return new SourceResult(
                    cancel.IsCancellationRequested
                        ? null
                        : new RpcException(new Status(StatusCode.Unavailable, "the connection was lost")),
                    null
                );
            }
        }

        private BoundedCommand CommandFor(string what)
        {
            if (what == HotFiles.Name)
            {
                return home.Blocks([GuardLab.Executable]);
            }

            if (what == ContentCheck.Stream)
            {
                return home.Digests([GuardLab.Executable]);
            }

            if (what == HomeCopy.Size)
            {
                return home.Size();
            }

            if (what != HomeSourceCommands.PausedEntries)
            {
                return what == HomeSourceCommands.Entries
                    ? home.AllEntries(isPaused: false)
                    : home.Data(Rsync.Find(Name), isLive: true);
            }

            WasPaused = true;
            Signal("STOP");

            // The process finishes its current system call before it stops.
            while (!File.ReadAllText($"/proc/{pid}/stat").Contains(") T ", StringComparison.Ordinal))
            {
                Thread.Yield();
            }

            return home.AllEntries(isPaused: true) with
            {
                Release = ReleaseAsync,
            };
        }

        private async Task<(int ExitCode, string LastWords)> ReleaseAsync()
        {
            _snapshotCount++;
            using var copy = Process.Start("cp", ["-a", home.Folder, LastSnapshot]);
            await copy.WaitForExitAsync();
            Signal("CONT");
            return (0, "1");
        }

        private void Signal(string name)
        {
            using var kill = Process.Start("kill", [$"-{name}", $"{pid}"]);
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
