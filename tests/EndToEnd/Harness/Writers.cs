using System.Diagnostics;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Rpc;

namespace EndToEnd.Harness;

/// <summary>
/// Clients that each increment their own counter continuously, through the sockets of the given nodes. Each write has one request
/// id and is retried with that id until it is acknowledged.
/// </summary>
public sealed class Writers : IAsyncDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    // Retries without a delay would take the CPU from a daemon that is starting.
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly List<long> _acknowledgedAt = [];
    private readonly List<string> _unexpectedErrors = [];
    private readonly long[] _acknowledged;
    private readonly List<Task> _running;
    private volatile TaskCompletionSource? _paused;
    private int _writing;

    public Writers(int count, params Node[] through)
    {
        _acknowledged = new long[count];
        _running = [.. Enumerable.Range(0, count).Select(i => Task.Run(() => WriteAsync(i, through[i % through.Length])))];
    }

    public int Acknowledged
    {
        get
        {
            lock (_gate)
            {
                return _acknowledgedAt.Count;
            }
        }
    }

    /// <summary>Errors that a client cannot handle by retrying. There should be none.</summary>
    public IReadOnlyList<string> UnexpectedErrors
    {
        get
        {
            lock (_gate)
            {
                return [.. _unexpectedErrors];
            }
        }
    }

    public static string KeyOf(int client) => $"counter{client}";

    /// <summary>The number of acknowledged writes per client.</summary>
    public IReadOnlyList<long> Counts => _acknowledged;

    /// <summary>Waits until this many more writes are acknowledged.</summary>
    public Task<TimeSpan> MoreAsync(int count)
    {
        var goal = Acknowledged + count;
        return Until.Holds($"{count} more writes are acknowledged", () => Task.FromResult(Acknowledged >= goal));
    }

    /// <summary>Returns the longest time between two acknowledgements since the given timestamp.</summary>
    public TimeSpan LongestGapSince(long timestamp)
    {
        lock (_gate)
        {
            var times = _acknowledgedAt.Where(t => t >= timestamp).Prepend(timestamp).Order().ToList();
            return times.Zip(times.Skip(1), (a, b) => Stopwatch.GetElapsedTime(a, b)).DefaultIfEmpty().Max();
        }
    }

    /// <summary>Pauses all writers while the action runs.</summary>
    public async Task WhilePausedAsync(Func<Task> action)
    {
        _paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Until.Holds("no write is under way", () => Task.FromResult(Volatile.Read(ref _writing) == 0));
        await action();
        _paused.SetResult();
        _paused = null;
    }

    /// <summary>Stops the writers after their current writes have finished.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running).WaitAsync(Until.DefaultTimeout);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _stop.Dispose();
    }

    private async Task WriteAsync(int client, Node node)
    {
        while (!_stop.IsCancellationRequested)
        {
            // Increment first, so that either the pausing thread sees this writer, or this writer sees the pause.
            Interlocked.Increment(ref _writing);
            if (_paused is { } paused)
            {
                Interlocked.Decrement(ref _writing);
                await paused.Task;
                continue;
            }

            var next = _acknowledged[client] + 1;
            var id = await RetryAsync(() => node.Cluster.NewRequestIdAsync(new NewRequestIdRequest(), deadline: Deadline()));
            var request = new SetVarsRequest
            {
                RequestId = id?.RequestId ?? "",
                Scope = "cluster",
                Vars =
                {
                    new VarAssignment { Key = KeyOf(client), Json = $"{next}" },
                },
            };
            var reply = await RetryAsync(() => node.Vars.SetVarsAsync(request, deadline: Deadline()));
            Interlocked.Decrement(ref _writing);
            if (reply is null)
            {
                return;
            }

            _acknowledged[client] = next;
            lock (_gate)
            {
                _acknowledgedAt.Add(Stopwatch.GetTimestamp());
            }
        }
    }

    /// <summary>Retries until the call succeeds. Returns null after a non-retryable error or a timeout.</summary>
    private async Task<T?> RetryAsync<T>(Func<AsyncUnaryCall<T>> call)
        where T : class
    {
        var started = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                return await call();
            }
            catch (RpcException e)
                when ((
                        ConnectionFailure.Is(e)
                        || e.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Cancelled
                    )
                    && Stopwatch.GetElapsedTime(started) < Until.DefaultTimeout
                )
            {
                await Task.Delay(RetryDelay);
            }
            catch (RpcException e)
            {
                lock (_gate)
                {
                    _unexpectedErrors.Add(e.Message);
                }

                return null;
            }
        }
    }

    private static DateTime Deadline() => DateTime.UtcNow + CallTimeout;
}
