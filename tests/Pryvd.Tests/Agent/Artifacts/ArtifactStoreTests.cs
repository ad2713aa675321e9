using System.Security.Cryptography;
using Pryvd.Agent.Artifacts;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Artifacts;

/// <summary>
/// R2, invariant 10: the store keeps only complete artifacts, evicts to stay within its limit, and reports errors.
/// </summary>
public sealed class ArtifactStoreTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly HashSet<string> _needed = [];

    [Fact]
    public async Task Only_a_complete_artifact_is_found_and_an_interrupted_upload_resumes()
    {
        var store = Store(1_000);
        var content = RandomNumberGenerator.GetBytes(100);
        using (var intake = store.OpenWriter(Hash(content), 100))
        {
            intake.Write(content.AsSpan(0, 40));
        }

        Assert.Null(store.Find(Hash(content)));
        using (var intake = store.OpenWriter(Hash(content), 100))
        {
            Assert.Equal(40, intake.Offset);
            intake.Write(content.AsSpan(40));
            await intake.FinishAsync(CancellationToken.None);
        }

        Assert.Equal(content, await File.ReadAllBytesAsync(store.Find(Hash(content))!));
        Assert.True(await store.VerifyAsync(Hash(content), CancellationToken.None));
    }

    [Fact]
    public async Task Uploads_of_the_same_content_do_not_disturb_each_other_and_leave_one_file()
    {
        var store = Store(1_000);
        byte[] content = [1, 2, 3];
        using (var first = store.OpenUpload(Hash(content), 3))
        using (var second = store.OpenUpload(Hash(content), 3))
        using (var interrupted = store.OpenUpload(Hash(content), 3))
        {
            interrupted.Write([1]);
            first.Write(content);
            second.Write(content);
            await first.FinishAsync(CancellationToken.None);
            await second.FinishAsync(CancellationToken.None);
        }

        var path = store.Find(Hash(content))!;
        Assert.Equal(content, await File.ReadAllBytesAsync(path));
        Assert.Equal([path], Directory.GetFiles(Path.GetDirectoryName(path)!));
    }

    [Fact]
    public async Task An_artifact_with_a_wrong_checksum_size_or_name_is_rejected_and_not_kept()
    {
        var store = Store(1_000);
        var hash = Hash([1, 2, 3]);
        using var intake = store.OpenWriter(hash, 3);
        intake.Write([1, 2, 4]);

        var wrong = await Assert.ThrowsAsync<ArtifactException>(() => intake.FinishAsync(CancellationToken.None));
        Assert.Contains("checksum", wrong.Message, StringComparison.Ordinal);
        Assert.Equal(0, intake.Offset);
        Assert.Throws<ArtifactException>(() => intake.Write([1, 2, 3, 4]));
        Assert.Throws<ArtifactException>(() => store.OpenWriter(hash, 3));
        Assert.Throws<ArtifactException>(() => store.OpenWriter("../../etc/passwd", 3));
        Assert.Throws<ArtifactException>(() => store.OpenWriter(hash.ToUpperInvariant(), 3));
        Assert.Null(store.Find(hash));
    }

    [Fact]
    public async Task An_artifact_that_nothing_names_is_deleted_after_a_week()
    {
        var store = Store(1_000);
        var (needed, unused, young) = (await Put(store, 10), await Put(store, 10), await Put(store, 10));
        _needed.Add(needed);
        Age(needed, 8 * 24);
        Age(unused, 8 * 24);

        store.DeleteUnused();

        Assert.Equal([needed, young], new[] { needed, unused, young }.Where(hash => store.Find(hash) is not null));
    }

    [Outside.ProgramFact("mount", asRoot: true)]
    public async Task Old_artifacts_make_room_on_a_disk_that_is_smaller_than_their_limit()
    {
        var disk = Directory.CreateDirectory(_folder.In("disk")).FullName;
        await System.Diagnostics.Process.Start("mount", ["-t", "tmpfs", "-o", "size=80m", "tmpfs", disk]).WaitForExitAsync();
        try
        {
            Assert.Equal(80 << 20, new DriveInfo(disk).TotalSize);
            var (current, forRollback) = ("", "");
            var store = new ArtifactStore(disk, 1L << 30, hash => hash == current, hash => hash == forRollback);
            for (var deployment = 0; deployment < 8; deployment++)
            {
                var next = await Put(store, 4 << 20);
                Assert.True(forRollback.Length == 0 || store.Find(forRollback) is not null);
                File.SetLastWriteTimeUtc(store.Find(next)!, DateTime.UtcNow.AddDays(-1));
                File.SetLastAccessTimeUtc(store.Find(next)!, DateTime.UtcNow.AddDays(-1));
                (forRollback, current) = (current, next);
            }
        }
        finally
        {
            await System.Diagnostics.Process.Start("umount", ["--lazy", disk]).WaitForExitAsync();
        }
    }

    [Fact]
    public async Task Only_unneeded_artifacts_are_evicted_least_recently_used_first()
    {
        var store = Store(300);
        var (needed, old, older, young) = (
            await Put(store, 100),
            await Put(store, 90),
            await Put(store, 60),
            await Put(store, 40)
        );
        _needed.Add(needed);
        Age(needed, 10);
        Age(old, 5);
        Age(older, 7);

        var more = await Put(store, 60);
        Assert.Equal(
            [true, true, false, true, true],
            new[] { needed, old, older, young, more }.Select(h => store.Find(h) is not null)
        );

        var full = Assert.Throws<ArtifactException>(() => store.OpenWriter(Hash([9]), 200));
        Assert.Contains("artifact_space_mb", full.Message, StringComparison.Ordinal);
        Assert.NotNull(store.Find(needed));
        Assert.NotNull(store.Find(young));
    }

    [Fact]
    public async Task Artifacts_that_a_rollback_would_need_are_evicted_last()
    {
        var forRollback = new HashSet<string>();
        var store = new ArtifactStore(_folder.In("artifacts"), 300, _needed.Contains, forRollback.Contains);
        var (retained, unneeded) = (await Put(store, 100), await Put(store, 100));
        forRollback.Add(retained);
        Age(retained, 9);
        Age(unneeded, 5);

        await Put(store, 150);
        Assert.Equal([true, false], new[] { retained, unneeded }.Select(hash => store.Find(hash) is not null));
        await Put(store, 100);
        Assert.Null(store.Find(retained));
    }

    public void Dispose() => _folder.Dispose();

    private static string Hash(byte[] content) => Convert.ToHexStringLower(SHA256.HashData(content));

    private ArtifactStore Store(long limit) => new(_folder.In("artifacts"), limit, _needed.Contains);

    private void Age(string hash, int hours)
    {
        var path = Path.Combine(_folder.In("artifacts"), hash);
        File.SetLastWriteTimeUtc(path, DateTime.UtcNow.AddHours(-hours));
        File.SetLastAccessTimeUtc(path, DateTime.UtcNow.AddHours(-hours));
    }

    private static async Task<string> Put(ArtifactStore store, int size)
    {
        var content = RandomNumberGenerator.GetBytes(size);
        using var intake = store.OpenWriter(Hash(content), size);
        intake.Write(content);
        await intake.FinishAsync(CancellationToken.None);
        return Hash(content);
    }
}
