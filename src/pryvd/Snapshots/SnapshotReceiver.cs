namespace Pryvd.Snapshots;

/// <summary>Receives a snapshot from a <see cref="SnapshotSender"/> and verifies the result.</summary>
/// <param name="present">The copy that the sender's changes are based on.</param>
/// <param name="openTarget">Returns the copy to change, which must have the content of <paramref name="present"/> and may be the
/// same. It is called before the first change, and not at all if there is none.</param>
internal sealed class SnapshotReceiver(TreeReplica present, Func<TreeReplica> openTarget)
{
    private const int BufferBytes = 256 << 10;

    private TreeReplica? _target;

    /// <param name="input">From the sender.</param>
    /// <param name="output">To the sender.</param>
    /// <returns>When the snapshot was taken. The copy is not flushed yet.</returns>
    /// <exception cref="IOException">The copy is not a complete snapshot.</exception>
    /// <exception cref="InvalidDataException">The sender's messages are malformed.</exception>
    public SnapshotTiming Run(Stream input, Stream output)
    {
        var reader = new BinaryReader(new BufferedStream(input, BufferBytes));
        using var writer = new MessageWriter(output);
        writer.Send(message => message.Write(Manifests.Digest(present.Manifest, ManifestDetail.Portable)));
        var (path, buffer) = ("", new byte[BlockSet.ChunkBytes]);
        while (true)
        {
            var kind = reader.ReadByte();
            switch ((Signal)kind)
            {
                case Signal.KeepAlive:
                    break;
                case Signal.SendManifest:
                    writer.Send(message => Manifests.Write(message, present.Manifest, ManifestDetail.Portable));
                    break;
                case Signal.Failed:
                    var reason = reader.ReadString();
                    _target?.Scan();
                    throw new SnapshotException(reason);
                case Signal.End:
                    var (digest, timing) = (reader.ReadString(), new SnapshotTiming(reader.ReadInt64(), reader.ReadInt32()));
                    Verify(digest);
                    return timing;
                default:
                    var change = TreeChange.Read(reader, (ChangeKind)kind, path, buffer);
                    path = change.Path;
                    writer.StartKeepAlive();
                    _target ??= openTarget();
                    _target.Apply(change);
                    break;
            }
        }
    }

    private void Verify(string digest)
    {
        _target?.Scan();
        if (Manifests.Digest((_target ?? present).Manifest, ManifestDetail.Content) != digest)
        {
            present.Distrust();
            _target?.Distrust();
            throw new SnapshotException(
                "the copy differs from the original, although all changes were applied. Check the disk of the receiving node"
            );
        }
    }
}
