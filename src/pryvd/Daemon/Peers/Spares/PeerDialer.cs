using System.Net.Sockets;
using Pryvd.Net;

namespace Pryvd.Peers.Spares;

/// <summary>
/// Opens the daemon's connections to other nodes, below TLS. It takes a spare connection if the node has opened one, and
/// otherwise connects to the node's address.
/// </summary>
internal sealed class PeerDialer(TimeProvider clock)
{
    /// <summary>A node keeps fewer. The rest is room for connections that have died unnoticed.</summary>
    public const int MaxSparesPerNode = 2 * SpareSupplier.Count;

    /// <summary>For so long after a spare was taken, its replacement is awaited. The node's address may lead to another machine.</summary>
    private static readonly TimeSpan ReplacementTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();

    /// <summary>Oldest first.</summary>
    private readonly List<Spare> _spares = [];
    private readonly Dictionary<string, long> _takenAt = [];
    private TaskCompletionSource _added = NewSignal();

    /// <summary>Returns a stream to the node's peer port, and the TCP socket that carries it, which the caller must not close.</summary>
    /// <param name="configure">Sets the options of a new socket.</param>
    /// <exception cref="SocketException">The node has no spare, and its address cannot be reached.</exception>
    public async Task<(Stream Stream, Socket Socket)> ConnectAsync(
        string node,
        string host,
        int port,
        Action<Socket> configure,
        CancellationToken cancel
    )
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        Task<Socket>? direct = null;
        try
        {
            while (direct is not { IsCompleted: true })
            {
                if (TryTake(node, out var added, out var expectedFor) is { } connection)
                {
                    return connection;
                }

                // A hidden node that has just started may open a spare while the direct attempt waits.
                var other =
                    expectedFor > TimeSpan.Zero
                        ? Task.Delay(expectedFor, clock, ended.Token)
                        : direct ??= TcpDialer.ConnectAsync(host, port, configure, ended.Token);
                await Task.WhenAny(added, other);
                cancel.ThrowIfCancellationRequested();
            }

            var socket = await direct;
            direct = null;
            return (new NetworkStream(socket, ownsSocket: true), socket);
        }
        finally
        {
            await ended.CancelAsync();
            await CloseAsync(direct);
        }
    }

    /// <summary>Keeps a spare. Returns false if another daemon with the node's certificate has spares here.</summary>
    public bool TryAdd(Spare spare)
    {
        lock (_gate)
        {
            if (FindOtherRun(spare.Node, spare.Run) is not null)
            {
                return false;
            }

            if (_spares.FindAll(other => other.Node == spare.Node) is { Count: >= MaxSparesPerNode } full)
            {
                Remove(full[0]);
            }

            _spares.Add(spare);
            Interlocked.Exchange(ref _added, NewSignal()).SetResult();
            return true;
        }
    }

    /// <summary>Discards a spare, unless it has been taken.</summary>
    public void Remove(Spare spare)
    {
        lock (_gate)
        {
            if (_spares.Remove(spare))
            {
                spare.Discard();
            }
        }
    }

    /// <summary>Returns the address from which another daemon process is connected as the node, or null.</summary>
    public string? FindOtherRun(string node, string run)
    {
        lock (_gate)
        {
            return _spares.Find(spare => spare.Node == node && spare.Run != run)?.Source;
        }
    }

    /// <summary>Takes the newest spare, which is the most likely to be alive.</summary>
    /// <param name="added">Completes when any node adds a spare.</param>
    /// <param name="expectedFor">How much longer a spare is expected. Not positive if none is.</param>
    private (Stream, Socket)? TryTake(string node, out Task added, out TimeSpan expectedFor)
    {
        lock (_gate)
        {
            foreach (var (old, _) in _takenAt.Where(item => clock.GetElapsedTime(item.Value) >= ReplacementTimeout).ToList())
            {
                _takenAt.Remove(old);
            }

            added = _added.Task;
            expectedFor = _takenAt.TryGetValue(node, out var at) ? ReplacementTimeout - clock.GetElapsedTime(at) : TimeSpan.Zero;
            if (_spares.FindLast(other => other.Node == node) is not { } spare)
            {
                return null;
            }

            var stream = spare.Take();
            _spares.Remove(spare);
            _takenAt[node] = clock.GetTimestamp();
            return (stream, spare.Socket);
        }
    }

    private static async Task CloseAsync(Task<Socket>? attempt)
    {
        if (attempt is null)
        {
            return;
        }

        await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (attempt.IsCompletedSuccessfully)
        {
            (await attempt).Dispose();
        }
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
