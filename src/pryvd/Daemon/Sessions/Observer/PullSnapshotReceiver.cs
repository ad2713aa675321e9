using Grpc.Core;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;

namespace Pryvd.Sessions.Observer;

/// <summary>
/// Receives the chunks of a snapshot. Received data is kept for the next attempt, so an interruption loses at most one chunk.
/// </summary>
internal sealed class PullSnapshotReceiver(ObserverSession session)
{
    /// <summary>Id of the partly received snapshot, or 0 if there is none.</summary>
    public long Id { get; private set; }

    /// <summary>Number of bytes received so far.</summary>
    public long NextOffset { get; private set; }

    public void Receive(SnapshotPiece chunk)
    {
        var meta = MetaOf(chunk);
        (Id, NextOffset) = (
            chunk.Id,
            session.StateMachine.StoreChunk(meta, chunk.Offset, chunk.Data.Memory)
                ?? throw new IOException("this node does not have enough free disk space for a snapshot of the state")
        );
        if (NextOffset != chunk.Offset + chunk.Data.Length)
        {
            throw new RpcException(
                new Status(
                    StatusCode.DataLoss,
                    $"received a snapshot chunk for offset {chunk.Offset}, but this node has {NextOffset} bytes of the snapshot"
                )
            );
        }

        if (NextOffset == chunk.Size)
        {
            Install(meta);
        }
    }

    private void Install(SnapshotMeta meta)
    {
        (Id, NextOffset) = (0, 0);
        if (!session.StateMachine.Install(meta))
        {
            throw new RpcException(
                new Status(
                    StatusCode.DataLoss,
                    $"the snapshot at index {meta.Position.Index} is damaged or not newer than the local state"
                )
            );
        }
    }

    private static SnapshotMeta MetaOf(SnapshotPiece chunk)
    {
        try
        {
            return new SnapshotMeta(
                new LogPosition(new LogIndex(chunk.Index), new Term(chunk.Term)),
                ConfigurationCodec.Decode(chunk.Configuration.Memory),
                chunk.Size,
                chunk.Id
            );
        }
        catch (WireFormatException malformed)
        {
            throw new RpcException(
                new Status(StatusCode.DataLoss, $"the snapshot's configuration cannot be read: {malformed.Message}")
            );
        }
    }
}
