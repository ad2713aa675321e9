using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Data;

/// <summary>Sends a copy that no longer changes. The transfer succeeds only if the result has the copy's recorded digest.</summary>
/// <param name="digest">Empty if the copy has no recorded digest.</param>
/// <param name="standbyPath">The instance's standby on this node, which need not exist.</param>
internal sealed class CopySender(string folder, string digest, string standbyPath, string bootId)
{
    private readonly StandbyFolder _standby = new(standbyPath);

    /// <exception cref="IOException">The copy was not sent. If it is damaged, it has been marked.</exception>
    public void Run(Stream input, Stream output)
    {
        using var writer = new MessageWriter(output);
        writer.Send(Signal.KeepAlive);
        writer.StartKeepAlive();
        using var root = DiskFolder.Open(folder);
        var known = DeriveManifest(root) ?? Manifests.Empty;
        var copy = writer.ReadManifest(input, known);
        var diff = new TreeDiff(writer.Write, (_, _) => long.MaxValue, writer.Disconnected)
        {
            ToleratesDamage = digest.Length > 0,
        };
        var sent = diff.Run(root, known, copy).Manifest;
        if (!Directory.Exists(folder))
        {
            throw new SnapshotException("the copy was deleted during the transfer");
        }

        var checksum = CopyChecksum.Read(folder) is { } stored && stored.Digest == digest ? stored : new CopyChecksum(digest);
        if (digest.Length > 0 && checksum.ShowsDamageIn(sent))
        {
            const string reason = "the copy is damaged";
            (checksum with { IsDamaged = true }).Write(folder);
            if (Directory.Exists(_standby.Work))
            {
                // The standby may share the damaged blocks, so its next scrub is due now.
                (ScrubRecord.Read(_standby) with { VerifiedMs = 0 }).Write(_standby);
            }

            writer.SendFailure(reason);
            throw new SnapshotException(reason);
        }

        writer.SendEnd(sent, default);
    }

    /// <summary>
    /// Takes the hashes of the blocks that the copy shares with the standby from the standby's manifest, so that only the other
    /// blocks are read. The digest proves the result.
    /// </summary>
    private TreeEntry? DeriveManifest(DiskFolder root)
    {
        if (
            digest.Length == 0
            || FileSystem.KindOf(folder) is not (FileSystemKind.Btrfs or FileSystemKind.Xfs)
            || _standby.Complete is not { } complete
            || ManifestFile.Load(_standby.ManifestOf(complete.Tree), bootId) is not { } stored
        )
        {
            return null;
        }

        using var reference = DiskFolder.Open(_standby.TreeOf(complete.Tree));
        var diff = new TreeDiff(_ => { }, (_, _) => long.MaxValue, CancellationToken.None)
        {
            Tracker = new SubvolumeTracker(reference),
            ToleratesDamage = true,
        };
        var derived = diff.Run(root, stored.Root, stored.Root).Manifest;
        return CopyContent.From(derived).Digest == digest ? derived : null;
    }
}
