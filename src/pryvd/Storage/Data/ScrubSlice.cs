using System.Globalization;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Data;

/// <param name="Next">The position at which the scrub continues.</param>
/// <param name="Damaged">The number of blocks that differ from their hashes or cannot be read.</param>
internal readonly record struct ScrubResult(long Next, int Damaged)
{
    public string Format() => string.Create(CultureInfo.InvariantCulture, $"{Next} {Damaged}");

    public static ScrubResult? Parse(string text) =>
        text.Split(' ') is [.., var next, var damaged]
        && long.TryParse(next, CultureInfo.InvariantCulture, out var position)
        && int.TryParse(damaged, CultureInfo.InvariantCulture, out var count)
            ? new ScrubResult(position, count)
            : null;
}

/// <summary>
/// Scrubs a standby or a home for a few seconds, between two syncs. It changes no data: it corrects the manifest, and the next
/// sync then sends the blocks in which the two differ.
/// </summary>
internal sealed class ScrubSlice(long from, long bytesPerSecond, string bootId)
{
    public static readonly TimeSpan DefaultDuration = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Unlimited = TimeSpan.FromDays(1);

    public TimeSpan Duration { get; init; } = DefaultDuration;

    public ScrubResult ScrubStandby(string path)
    {
        var standby = new StandbyFolder(path);
        using var standbyLock = standby.AcquireLock();
        var complete = standby.Complete ?? throw new SnapshotException("the standby is incomplete");
        var result = ScrubTree(standby, complete.Tree, TreeScrub.End, Duration) ?? new ScrubResult(from, 0);

        // The next sync builds on the other tree, except on Btrfs, where it starts from a new snapshot.
        var hasSpare = FileSystem.KindOf(standby.Path) != FileSystemKind.Btrfs && Directory.Exists(standby.TreeOf(standby.Next));
        var spare = hasSpare ? ScrubTree(standby, standby.Next, result.Next, Unlimited) : null;
        return result with { Damaged = result.Damaged + (spare?.Damaged ?? 0) };
    }

    public ScrubResult ScrubHome(string home, SourceState state)
    {
        using var stateLock = state.TryLock() ?? throw new SnapshotException("a snapshot is being sent");
        if (ManifestFile.Load(state.ManifestFile, bootId) is not { } stored)
        {
            // Without a manifest, the next sync reads everything anyway.
            return new ScrubResult(TreeScrub.End, 0);
        }

        var hasReferences = state.HasReferencesOf(stored.Id);
        var scrub = new TreeScrub(home, stored.Root, bytesPerSecond)
        {
            OpenReference = hasReferences ? state.OpenReference : _ => null,
        };
        var next = scrub.Run(from, TreeScrub.End, Duration);

        // An unreadable block keeps its hash, so that syncs continue and the standby keeps the good content.
        var altered = scrub.Damage.Where(block => block.Hash != FileDiff.Unreadable).ToList();
        if (altered.Count > 0)
        {
            state.OpenReferences(stored.Id);
            state.Save(TreeScrub.Amend(stored.Root, altered), bootId, stored);
        }

        return new ScrubResult(next, scrub.Damage.Count);
    }

    /// <returns>Null if the tree has no manifest. The next sync creates one.</returns>
    private ScrubResult? ScrubTree(StandbyFolder standby, string tree, long until, TimeSpan limit)
    {
        if (ManifestFile.Load(standby.ManifestOf(tree), bootId) is not { } stored)
        {
            return null;
        }

        var scrub = new TreeScrub(standby.TreeOf(tree), stored.Root, bytesPerSecond);
        var next = scrub.Run(from, until, limit);
        if (scrub.Damage.Count > 0)
        {
            MarkSharingCopies(standby, standby.TreeOf(tree), scrub.Damage.ToLookup(block => block.Path, block => block.Block));
            if (ManifestFile.TrySave(standby.ManifestOf(tree), bootId, TreeScrub.Amend(stored.Root, scrub.Damage)) is null)
            {
                File.Delete(standby.ManifestOf(tree));
            }
        }

        return new ScrubResult(next, scrub.Damage.Count);
    }

    /// <summary>Marks the history and the other copies that store one of the damaged blocks in the same place on the disk.</summary>
    private static void MarkSharingCopies(StandbyFolder standby, string tree, ILookup<string, long> damage)
    {
        if (FileSystem.KindOf(tree) is not (FileSystemKind.Btrfs or FileSystemKind.Xfs))
        {
            return;
        }

        var copies = Directory.GetDirectories(Path.GetDirectoryName(standby.Path)!).ToDictionary(path => path, CopyChecksum.Read);
        if (standby.Kept is { } preUpdate)
        {
            copies[standby.TreeOf(preUpdate.Tree)] = standby.ChecksumOf(preUpdate.Tree, preUpdate.Content);
        }

        foreach (var (copy, checksum) in copies)
        {
            if (checksum is { IsDamaged: false } && damage.Any(file => SharesAny(tree, copy, file.Key.Split('/'), [.. file])))
            {
                (checksum with { IsDamaged = true }).Write(copy);
            }
        }
    }

    private static bool SharesAny(string tree, string copy, string[] names, List<long> blocks)
    {
        using var treeRoot = DiskFolder.Open(tree);
        using var copyRoot = DiskFolder.Open(copy);
        using var damaged = treeRoot.OpenBelow(names);
        using var other = copyRoot.OpenBelow(names);
        return damaged is not null && other is not null && Reflinks.FindShared(damaged, other, blocks).Count > 0;
    }
}
