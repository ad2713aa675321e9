namespace Pryvd.Snapshots;

/// <summary>Receives a snapshot from a <see cref="SnapshotSender"/> and verifies the result.</summary>
/// <param name="present">The existing local folder that the sender's changes apply to.</param>
/// <param name="openTarget">
/// Returns the folder to modify: <paramref name="present"/> or an identical copy. Called once before the first change, and not at
/// all if nothing has changed.
/// </param>
internal sealed class SnapshotReceiver(TreeReplica present, Func<TreeReplica> openTarget)
{
    private const int BufferBytes = 256 << 10;

    private TreeReplica? _target;

    /// <summary>Receives the snapshot without flushing it to disk.</summary>
    /// <param name="input">The stream from the sending node.</param>
    /// <param name="output">Data to the sender.</param>
    /// <returns>When the snapshot was taken.</returns>
    /// <exception cref="IOException">The received snapshot is incomplete.</exception>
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
