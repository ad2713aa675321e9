using System.Diagnostics;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Rpc;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd.Faults.Recording;

/// <summary>
/// Clients that continuously read and write on every node and record the results. A write keeps its request id across all
/// retries, also on other nodes. Each variable is used only for a while, so that its history stays short.
/// </summary>
public sealed class Recorder : IAsyncDisposable
{
    private const int ConcurrentKeys = 3;
    private const int OperationsPerKey = 40;
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(5);

    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly List<ObservedOperation> _history = [];
    private readonly List<string> _unexpectedErrors = [];
    private readonly IReadOnlyList<Node> _nodes;
    private readonly List<Task> _running;
    private int _startedOperations;
    private long _value;

    public Recorder(IReadOnlyList<Node> nodes, int clients = 9, int seed = 1)
    {
        _nodes = nodes;
        _running =
        [
            .. Enumerable.Range(0, clients).Select(i => Task.Run(() => RunAsync(i, new Random(HashCode.Combine(seed, i))))),
        ];
    }

    /// <summary>The operations recorded so far.</summary>
    public IReadOnlyList<ObservedOperation> History
    {
        get
        {
            lock (_gate)
            {
                return [.. _history];
            }
        }
    }

    public int Acknowledged => History.Count(s => s is { IsWrite: true, Version: not null });

    public Task<TimeSpan> MoreWritesAsync(int count)
    {
        var goal = Acknowledged + count;
        return Until.Holds($"{count} more recorded writes are acknowledged", () => Task.FromResult(Acknowledged >= goal));
    }

    public static string KeyOf(int key) => $"reg{key:D6}";

    /// <summary>Stops the clients, reads every variable on every node once more, and checks the history.</summary>
    public async Task VerifyAsync()
    {
        await StopAsync();
        foreach (var node in _nodes.Where(n => n.IsRunning))
        {
            await ReadAllAsync(node);
        }

        Assert.Empty(_unexpectedErrors);
        Assert.True(Acknowledged > 0 && History.Any(s => !s.IsWrite), "nothing was recorded");
        RequireEachOnce();
        Verdict.RequireLinearizable(History);
    }

    /// <summary>Returns a one-line summary for the test output.</summary>
    public string Summary()
    {
        var history = History;
        return $"{Acknowledged} writes acknowledged, {history.Count(s => s is { IsWrite: true, Version: null })} open, {history.Count(s => !s.IsWrite)} reads";
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running).WaitAsync(Until.DefaultTimeout);
        _stop.Dispose();
    }

    private async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running).WaitAsync(Until.DefaultTimeout);
    }

    private async Task RunAsync(int client, Random random)
    {
        while (!_stop.IsCancellationRequested)
        {
            var key =
                (Interlocked.Increment(ref _startedOperations) / (ConcurrentKeys * OperationsPerKey) * ConcurrentKeys)
                + random.Next(ConcurrentKeys);
            await (random.Next(2) == 0 ? ReadAsync(client, key, random) : WriteAsync(client, key, random));
        }
    }

    /// <summary>A read without a response proves nothing and is not recorded.</summary>
    private async Task ReadAsync(int client, int key, Random random)
    {
        var node = _nodes[random.Next(_nodes.Count)];
        var start = Stopwatch.GetTimestamp();
        try
        {
            var request = new GetVarRequest
            {
                Scope = "cluster",
                Key = KeyOf(key),
                Mode = new ReadMode(),
            };
            var var = (await node.Vars.GetVarAsync(request, deadline: DateTime.UtcNow + AttemptTimeout)).Var;
            Record(
                new ObservedOperation(
                    key,
                    false,
                    long.Parse(var.Json, null),
                    var.Version,
                    start,
                    Stopwatch.GetTimestamp(),
                    $"c{client} at {node.Name}"
                )
            );
        }
        catch (RpcException missing) when (missing.StatusCode == StatusCode.NotFound)
        {
            Record(new ObservedOperation(key, false, 0, 0, start, Stopwatch.GetTimestamp(), $"c{client} at {node.Name}"));
        }
        catch (RpcException failure)
        {
            await OnFailureAsync(failure);
        }
    }

    private async Task WriteAsync(int client, int key, Random random)
    {
        var node = _nodes[random.Next(_nodes.Count)];
        var start = Stopwatch.GetTimestamp();
        if (await TryAsync(node, n => n.Cluster.NewRequestIdAsync(new NewRequestIdRequest(), deadline: Deadline())) is not { } id)
        {
            return;
        }

        var value = Interlocked.Increment(ref _value);
        var request = new SetVarsRequest
        {
            RequestId = id.RequestId,
            Scope = "cluster",
            Vars =
            {
                new VarAssignment { Key = KeyOf(key), Json = $"{value}" },
            },
        };
        WriteReply? reply = null;
        while (reply is null && Stopwatch.GetElapsedTime(start) < WriteTimeout)
        {
            reply = await TryAsync(node, n => n.Vars.SetVarsAsync(request, deadline: Deadline()));
            (node, var target) = (_nodes[random.Next(_nodes.Count)], node);
            if (reply is not null)
            {
                Record(
                    new ObservedOperation(
                        key,
                        true,
                        value,
                        reply.Versions[0],
                        start,
                        Stopwatch.GetTimestamp(),
                        $"c{client} at {target.Name}"
                    )
                );
            }
        }

        if (reply is null)
        {
            Record(new ObservedOperation(key, true, value, null, start, long.MaxValue, $"c{client}"));
        }
    }

    private async Task<T?> TryAsync<T>(Node node, Func<Node, AsyncUnaryCall<T>> call)
        where T : class
    {
        try
        {
            return await call(node);
        }
        catch (RpcException failure)
        {
            await OnFailureAsync(failure);
            return null;
        }
    }

    /// <summary>Records any error that a client should not get even from a cluster under faults.</summary>
    private async Task OnFailureAsync(RpcException failure)
    {
        if (
            !ConnectionFailure.Is(failure)
            && failure.StatusCode
                is not (
                    StatusCode.Unavailable
                    or StatusCode.DeadlineExceeded
                    or StatusCode.Cancelled
                    or StatusCode.Aborted
                    or StatusCode.FailedPrecondition
                )
        )
        {
            lock (_gate)
            {
                _unexpectedErrors.Add(failure.Message);
            }
        }

        await Task.Delay(RetryDelay);
    }

    private async Task ReadAllAsync(Node node)
    {
        var start = Stopwatch.GetTimestamp();
        var request = new ListVarsRequest
        {
            Scope = "cluster",
            Prefix = "reg",
            PageSize = 10_000,
            Mode = new ReadMode(),
        };
        var vars = new Dictionary<string, Var>(StringComparer.Ordinal);
        do
        {
            var page = await node.Vars.ListVarsAsync(request, deadline: DateTime.UtcNow + Until.DefaultTimeout);
            foreach (var item in page.Vars)
            {
                vars.Add(item.Key, item);
            }

            request.PageToken = page.NextPageToken;
        } while (request.PageToken.Length > 0);

        foreach (var key in History.Select(s => s.Key).Distinct())
        {
            var var = vars.GetValueOrDefault(KeyOf(key));
            Record(
                new ObservedOperation(
                    key,
                    false,
                    long.Parse(var?.Json ?? "0", null),
                    var?.Version ?? 0,
                    start,
                    Stopwatch.GetTimestamp(),
                    $"last look at {node.Name}"
                )
            );
        }
    }

    /// <summary>
    /// Checks that every acknowledged write took effect and that no write took effect twice. A variable's version counts its
    /// applied writes.
    /// </summary>
    private void RequireEachOnce()
    {
        foreach (var register in History.GroupBy(s => s.Key))
        {
            var last = register.Max(s => s.Version ?? 0);
            var (acknowledged, all) = (
                register.Count(s => s is { IsWrite: true, Version: not null }),
                register.Count(s => s.IsWrite)
            );
            Assert.True(
                last >= acknowledged && last <= all,
                $"{KeyOf(register.Key)}: {acknowledged} of {all} writes were acknowledged, the last version is {last}"
            );
        }
    }

    private void Record(ObservedOperation operation)
    {
        lock (_gate)
        {
            _history.Add(operation);
        }
    }

    private static DateTime Deadline() => DateTime.UtcNow + AttemptTimeout;
}
