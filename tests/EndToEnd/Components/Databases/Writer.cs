using System.Collections.Concurrent;
using System.Diagnostics;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd.Components.Databases;

/// <summary>
/// A client that writes consecutive numbers to the route target that a running node reports, and records which writes were
/// acknowledged, and when.
/// </summary>
internal sealed class Writer : IAsyncDisposable
{
    /// <summary>Delay between attempts while no copy accepts writes.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    private static long _last;

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<long, (long Begun, long Done)> _acknowledged = new();
    private readonly IDatabase _database;
    private readonly TestCluster _nodes;
    private readonly Task _writing;

    public Writer(IDatabase database, TestCluster nodes)
    {
        (_database, _nodes) = (database, nodes);
        _writing = Task.Run(WriteAsync);
    }

    public IReadOnlyCollection<long> Acknowledged => [.. _acknowledged.Keys];

    /// <summary>
    /// Waits until a write that started after the given timestamp is acknowledged, and returns the time of the first such
    /// acknowledgement.
    /// </summary>
    public async Task<long> AcknowledgedAfterAsync(long since, TimeSpan timeout)
    {
        await Until.Holds(
            $"{_database.Component} takes writes",
            () => Task.FromResult(_acknowledged.Values.Any(write => write.Begun > since)),
            timeout
        );
        return _acknowledged.Values.Where(write => write.Begun > since).Min(write => write.Done);
    }

    /// <summary>Returns the longest time between two acknowledgements since the given timestamp.</summary>
    public TimeSpan LongestGap(long since)
    {
        var done = _acknowledged.Values.Select(write => write.Done).Order().ToList();
        return done.Zip(done.Skip(1))
            .Where(pair => pair.Second > since)
            .Select(pair => Stopwatch.GetElapsedTime(pair.First, pair.Second))
            .Max();
    }

    public static async Task<(string Address, int Port)?> TargetAsync(Node apiNode, string host)
    {
        try
        {
            var reply = await apiNode.Routes.ListRoutesAsync(
                new ListRoutesRequest(),
                deadline: DateTime.UtcNow + TimeSpan.FromSeconds(2)
            );
            return
                reply.Routes.Where(route => route.Host == host).SelectMany(route => route.Targets).FirstOrDefault() is { } target
                ? (target.Address, target.Port)
                : null;
        }
        catch (RpcException)
        {
            return null;
        }
    }

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _writing;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    private async Task WriteAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            var number = Interlocked.Increment(ref _last);
            var started = Stopwatch.GetTimestamp();
            if (
                _nodes.Running.LastOrDefault() is { } node
                && await TargetAsync(node, $"{_database.Component}.example") is { } target
                && await _database.WriteAsync(target.Address, target.Port, number)
            )
            {
                _acknowledged[number] = (started, Stopwatch.GetTimestamp());
            }
            else
            {
                await Task.Delay(RetryDelay);
            }
        }
    }
}
