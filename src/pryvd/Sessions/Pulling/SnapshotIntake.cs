using Grpc.Core;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;

namespace Pryvd.Sessions.Pulling;

/// <summary>
/// Receives the chunks of a snapshot. Received data is kept for the next attempt, so an interruption loses at most one chunk.
/// </summary>
internal sealed class SnapshotIntake(ObserverSession session)
{
    /// <summary>Id of the partly received snapshot, or 0 if there is none.</summary>
    public long Id { get; private set; }

    /// <summary>Number of bytes received so far.</summary>
    public long Next { get; private set; }

    public void Take(SnapshotPiece piece)
    {
        var meta = MetaOf(piece);
        (Id, Next) = (piece.Id, session.StateMachine.StoreChunk(meta, piece.Offset, piece.Data.Memory) ?? throw new IOException("this node does not have enough free disk space for a snapshot of the state"));
        if (Next != piece.Offset + piece.Data.Length)
        {
            throw new RpcException(new Status(StatusCode.DataLoss, $"received a snapshot chunk for offset {piece.Offset}, but this node has {Next} bytes of the snapshot"));
        }

        if (Next == piece.Size)
        {
            Install(meta);
        }
    }

    private void Install(SnapshotMeta meta)
    {
        (Id, Next) = (0, 0);
        if (!session.StateMachine.Install(meta))
        {
            throw new RpcException(new Status(StatusCode.DataLoss, $"the snapshot at index {meta.Position.Index} is damaged or not newer than the local state"));
        }
    }

    private static SnapshotMeta MetaOf(SnapshotPiece piece)
    {
        try
        {
            return new SnapshotMeta(
                new LogPosition(new LogIndex(piece.Index), new Term(piece.Term)), ConfigurationCodec.Decode(piece.Configuration.Memory), piece.Size, piece.Id);
        }
        catch (WireFormatException malformed)
        {
            throw new RpcException(new Status(StatusCode.DataLoss, $"the snapshot's configuration cannot be read: {malformed.Message}"));
        }
    }
}
