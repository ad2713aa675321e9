using System.Collections.Concurrent;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Sessions;

namespace Pryvd.Agent.Mirroring;

/// <summary>
/// Has other nodes remember how far this node's mirrored standbys and synchronous followers have flushed their streams. If this
/// machine returns with an older disk while the senders are gone, only those nodes can tell.
/// </summary>
internal sealed class PositionWitnesses(ClusterSession session)
{
    private const int MaxWitnesses = 4;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>A witness may have been away.</summary>
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<InstanceId, (long Stream, long Position)> _unsent = new();
    private readonly ConcurrentDictionary<InstanceId, (long Stream, long Position, Deadline Repeat)> _noted = new();

    public PeriodicTask Periodic => new("publishing the positions of standbys", Interval, PublishAsync);

    public void Note(InstanceId instance, long stream, long position)
    {
        var isKnown = _noted.TryGetValue(instance, out var last) && (last.Stream, last.Position) == (stream, position);
        if (!isKnown || last.Repeat.IsExpired)
        {
            _noted[instance] = (stream, position, Deadline.In(RepeatInterval));
            _unsent[instance] = (stream, position);
        }
    }

    public void Forget(InstanceId instance) => _noted.TryRemove(instance, out _);

    /// <summary>Returns the highest position that a witness remembers, or null if none knows the stream.</summary>
    /// <param name="own">The position on this disk. A witness that has restarted can disprove it, but not confirm it.</param>
    public async Task<long?> AskAsync(InstanceId instance, long stream, long own, CancellationToken cancel) =>
        (await CallAllAsync(new StandbyPositions(), cancel))
            .SelectMany(reply => reply.Positions)
            .Where(known => known.Instance == $"{instance}" && known.Stream == stream)
            .Where(known => !known.IsFromDisk || known.Position > own)
            .Max(known => (long?)known.Position);

    private async Task PublishAsync(CancellationToken cancel)
    {
        var request = new StandbyPositions();
        foreach (var instance in _unsent.Keys)
        {
            _unsent.TryRemove(instance, out var noted);
            request.Positions.Add(
                new StandbyPosition
                {
                    Instance = $"{instance}",
                    Stream = noted.Stream,
                    Position = noted.Position,
                }
            );
        }

        if (request.Positions.Count > 0)
        {
            await CallAllAsync(request, cancel);
        }
    }

    private Task<StandbyPositions[]> CallAllAsync(StandbyPositions request, CancellationToken cancel) =>
        Task.WhenAll(
            session
                .Store.Read()
                .State.Nodes.Active.Where(node => node.Id.Value != session.NodeId)
                .OrderBy(node => node.Id.Value, StringComparer.Ordinal)
                .Take(MaxWitnesses)
                .Where(node => !node.IsUnresponsive)
                .Select(node => CallAsync(node, request, cancel))
        );

    private async Task<StandbyPositions> CallAsync(Node witness, StandbyPositions request, CancellationToken cancel)
    {
        try
        {
            return await session
                .Channels.Client(witness.Id.Value, witness.Address)
                .RememberPositionsAsync(request, deadline: DateTime.UtcNow + Timeout, cancellationToken: cancel);
        }
        catch (RpcException)
        {
            // A witness that does not answer proves nothing.
            return new StandbyPositions();
        }
    }
}
