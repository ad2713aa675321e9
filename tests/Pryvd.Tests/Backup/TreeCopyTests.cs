using System.Collections.Concurrent;
using System.Diagnostics;
using Pryvd.Backup.Snapshots;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Snapshots;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.House;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Backup;

/// <summary>
/// S5: a folder that a program changes at random is copied while the program runs, and again while it is frozen. The copy must
/// then equal the folder.
/// </summary>
public sealed class TreeCopyTests : IDisposable
{
    private const string Script = "tests/Pryvd.Tests/Operations/Move/changing_tree.py";
    private const int SeedsInCi = 6;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [ProgramFact("python3", asRoot: true)]
    [Trait("requirement", "S5")]
    [Trait("Length", "Slow")]
    public async Task S5_a_copy_equals_the_folder_at_the_time_its_program_was_frozen()
    {
        var (first, count) = (Number("TREE_SEED", fallback: 1), Number("TREE_SEEDS", fallback: SeedsInCi));
        var failed = new ConcurrentQueue<string>();
        await Parallel.ForEachAsync(
            Enumerable.Range(first, count),
            new ParallelOptions { MaxDegreeOfParallelism = 4 },
            async (seed, _) =>
            {
                if (await FindDifferencesAsync(seed) is { Length: > 0 } differences)
                {
                    failed.Enqueue($"make e2e-trees SEED={seed}\n{differences}");
                }
            }
        );
        Assert.True(failed.IsEmpty, $"{failed.Count} of {count} copies differ from their source:\n{string.Join('\n', failed)}");
    }

    [Fact]
    public void A_cold_file_is_linked_until_it_is_written_and_the_copy_never_writes_through_the_link()
    {
        var (source, copy) = (_folder.In("source"), _folder.In("copy"));
        Directory.CreateDirectory(source);
        Directory.CreateDirectory(copy);
        File.WriteAllText($"{source}/cold", "old");
        using (var folder = DiskFolder.Open(source))
        {
            Assert.True(folder.TryLink("cold", folder, "second"));
        }

        File.SetLastWriteTimeUtc($"{source}/cold", DateTime.UtcNow.AddDays(-30));
        var tree = new TreeCopy(source, copy, DateTimeOffset.UtcNow, readAt: null);
        tree.Update(isFrozen: false, CancellationToken.None);
        tree.Update(isFrozen: true, CancellationToken.None);
        Assert.Equal((InodeOf(source, "cold"), false), (InodeOf(copy, "second"), tree.HasModifiedLink()));

        File.WriteAllText($"{source}/cold", "new");
        Assert.True(tree.HasModifiedLink());
        tree.Update(isFrozen: true, CancellationToken.None);
        File.WriteAllText($"{source}/cold", "later");

        Assert.Equal(
            ("new", InodeOf(copy, "cold"), false),
            (File.ReadAllText($"{copy}/cold"), InodeOf(copy, "second"), tree.HasModifiedLink())
        );
    }

    [Fact]
    public void A_copied_file_never_has_its_inode_of_the_previous_backup()
    {
        var (source, copy) = (_folder.In("source"), _folder.In("copy"));
        Directory.CreateDirectory(source);
        File.WriteAllText($"{source}/warm", "data");
        IReadOnlySet<ulong> saved = new HashSet<ulong>();
        for (var backup = 0; backup < 3; backup++)
        {
            Directory.CreateDirectory(copy);
            var tree = new TreeCopy(source, copy, DateTimeOffset.UtcNow, readAt: null) { SavedIdentities = saved };
            tree.Update(isFrozen: false, CancellationToken.None);
            (saved, var hasReused) = tree.Identities();
            Assert.Equal((1, false), (saved.Count, hasReused));
            DirectoryTree.Delete(copy);
        }
    }

    private static ulong InodeOf(string path, string name)
    {
        using var folder = DiskFolder.Open(path);
        return folder.Stat(name)!.Inode;
    }

    [Theory]
    [InlineData(true, 1, true)]
    [InlineData(true, -1, false)]
    [InlineData(false, 1, false)]
    public void A_young_file_is_linked_only_if_it_is_unchanged_since_it_was_read(bool links, int readAfterMinutes, bool isLinked)
    {
        var (source, copy) = (
            Directory.CreateDirectory(_folder.In("source")).FullName,
            Directory.CreateDirectory(_folder.In("copy")).FullName
        );
        File.WriteAllText($"{source}/young", "content");
        var written = DateTimeOffset.UtcNow;
        var tree = new TreeCopy(source, copy, written.AddHours(1), written.AddMinutes(readAfterMinutes))
        {
            LinksUnchangedFiles = links,
        };

        tree.Update(isFrozen: false, CancellationToken.None);

        Assert.Equal(isLinked, InodeOf(source, "young") == InodeOf(copy, "young"));
    }

    private async Task<string> FindDifferencesAsync(int seed)
    {
        var (source, copy) = (_folder.In($"source-{seed}"), _folder.In($"copy-{seed}"));
        Directory.CreateDirectory(source);
        Directory.CreateDirectory(copy);
        await RunAsync("make", $"{seed}", source);
        using var changing = Start("change", $"{seed}", source);
        try
        {
            var random = new Random(seed);
            var tree = new TreeCopy(source, copy, DateTimeOffset.UtcNow, random.Next(2) == 0 ? null : DateTimeOffset.UtcNow);
            for (var rounds = random.Next(1, 5); rounds > 0; rounds--)
            {
                RunCancelledPass(tree, random);
                tree.Update(isFrozen: false, CancellationToken.None);
            }

            Assert.False(changing.HasExited, $"seed {seed}: the program that changes the folder ended by itself");
            DriverLab.Signal(changing.Id, PosixSignals.Stop);
            await DriverLab.Until("it stands still", () => ProcessTable.IsStopped(changing.Id));
            tree.Update(isFrozen: true, CancellationToken.None);
            return await RunAsync("compare", source, copy);
        }
        finally
        {
            changing.Kill();
            await changing.WaitForExitAsync();
            DirectoryTree.Delete(source);
            DirectoryTree.Delete(copy);
        }
    }

    /// <summary>
    /// Cancels a pass early, because a snapshot may be cancelled before its copy is complete. The next pass continues the copy.
    /// </summary>
    private static void RunCancelledPass(TreeCopy tree, Random random)
    {
        using var soon = new CancellationTokenSource(TimeSpan.FromMilliseconds(random.Next(1, 60)));
        try
        {
            tree.Update(isFrozen: false, soon.Token);
        }
        catch (OperationCanceledException)
        {
            // The cancellation is expected.
        }
    }

    private static int Number(string variable, int fallback) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), out var number) ? number : fallback;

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
        return output;
    }
}
