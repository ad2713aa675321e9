using System.Diagnostics;
using System.Runtime.InteropServices;
using Benchmarks.Load.Polling;
using Benchmarks.Load.Wire;
using Grpc.Core;

namespace Benchmarks.Load;

/// <summary>
/// A client that sends the next request as soon as it gets a response. After a failure it reconnects with a short delay.
/// </summary>
/// <param name="from">Start of the measurement, in stopwatch ticks. Requests that complete earlier are not counted.</param>
/// <param name="to">End of the measurement. The first request that completes later is not counted and ends the loop.</param>
/// <param name="polling">The thread that reads all responses.</param>
/// <param name="cancellation">Stops the client from reconnecting.</param>
internal sealed class ClientLoop(ClientWork work, long from, long to, PollThread polling, CancellationToken cancellation)
    : IPolled
{
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromMilliseconds(5);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private UnaryConnection? _connection;
    private int _requestIndex;
    private long _sentAt;

    public Task Ended => _ended.Task;

    /// <summary>The latency of every successful operation, in stopwatch ticks.</summary>
    public List<long> Latencies { get; } = new(1 << 14);

    public int Errors { get; private set; }

    public RpcException? FirstError { get; private set; }

    public SafeHandle Socket => _connection!.Handle;

    public void Start()
    {
        try
        {
            _connection = new UnaryConnection(work.To);
            SendNext();
        }
        catch (RpcException failure)
        {
            RecordError(failure);
            End();
            return;
        }

        // From here on, only the polling thread uses this object.
        polling.Add(this);
    }

    public bool Receive()
    {
        try
        {
            return !_connection!.Receive() || HandleResponse(_connection.Answer());
        }
        catch (RpcException failure)
        {
            RecordError(failure);
            return false;
        }
    }

    public void End()
    {
        _connection?.Dispose();
        if (cancellation.IsCancellationRequested || Stopwatch.GetTimestamp() >= to)
        {
            _ended.TrySetResult();
        }
        else
        {
            _ = ReconnectAsync();
        }
    }

    private async Task ReconnectAsync()
    {
        await Task.Delay(ReconnectDelay, CancellationToken.None);
        Start();
    }

    /// <summary>Returns false if this was the last response.</summary>
    private bool HandleResponse(ReadOnlySpan<byte> answer)
    {
        var now = Stopwatch.GetTimestamp();
        work.Check(answer);
        if (now >= to)
        {
            return false;
        }

        if (now >= from)
        {
            Latencies.Add(now - _sentAt);
        }

        SendNext();
        return true;
    }

    private void SendNext()
    {
        var request = work.Requests[_requestIndex++ % work.Requests.Length];
        _sentAt = Stopwatch.GetTimestamp();
        _connection!.Send(request);
    }

    private void RecordError(RpcException failure)
    {
        FirstError ??= failure;
        Errors++;
    }
}
