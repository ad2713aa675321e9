using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;

namespace EndToEnd.Components;

/// <summary>
/// A client that writes events one at a time as one user of the example "core", to whichever instance is the user's current home.
/// </summary>
internal sealed class EventWriter : IAsyncDisposable
{
    private static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private readonly HttpClient _http = new() { Timeout = RequestTimeout };
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<int> _acknowledged = new();
    private readonly TestCluster _nodes;
    private readonly string _user;
    private Task _writing = Task.CompletedTask;
    private long _lastAt = Stopwatch.GetTimestamp();

    public EventWriter(TestCluster nodes, string user) => (_nodes, _user) = (nodes, user);

    /// <summary>The longest time without an acknowledged event.</summary>
    public TimeSpan LongestGap { get; private set; }

    public int Count => _acknowledged.Count;

    /// <summary>Creates the user on its core instance and starts writing.</summary>
    public async Task CreateAsync()
    {
        var events = (await FindAsync())!.Value.Events;
        using var created = await _http.PutAsync(new Uri(events, "."), null);
        created.EnsureSuccessStatusCode();
        _writing = Task.Run(WriteAsync);
    }

    public void ResetLongestGap() => LongestGap = TimeSpan.Zero;

    /// <summary>Looks up the user's home on the first node that answers.</summary>
    public async Task<(string Instance, Uri Events)?> FindAsync()
    {
        foreach (var node in _nodes.Running.ToList())
        {
            try
            {
                var home = (
                    await node.Users.GetUserAsync(new GetUserRequest { Name = _user }, deadline: DateTime.UtcNow + RequestTimeout)
                ).Homes.Single();
                return (
                    home.User.Instance,
                    new Uri($"http://{home.Address}:{home.Ports["http"]}/users/{Uri.EscapeDataString(_user)}/events")
                );
            }
            catch (RpcException)
            {
                // Try the next node.
            }
        }

        return null;
    }

    /// <summary>
    /// Stops writing, and asserts that every acknowledged event is at the user's home and that there are no duplicates.
    /// </summary>
    public async Task<string> RequireAllAsync()
    {
        await _stop.CancelAsync();
        await _writing;
        var (instance, events) = (await FindAsync())!.Value;
        var stored = (await ReadAsync(events))!;
        Assert.Empty(_acknowledged.Except(stored));
        Assert.Equal(stored.Distinct(), stored);
        return instance;
    }

    /// <summary>Returns the numbers of the events that an instance has, or null if the instance does not know the user.</summary>
    public async Task<IReadOnlyList<int>?> ReadAsync(Uri events)
    {
        using var answer = await _http.GetAsync(events);
        return answer.StatusCode == HttpStatusCode.NotFound
            ? null
            :
            [
                .. (await answer.Content.ReadFromJsonAsync<JsonElement>())
                    .EnumerateArray()
                    .Select(item => item.GetProperty("body").GetProperty("n").GetInt32()),
            ];
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
        _http.Dispose();
    }

    /// <summary>An event with an unknown outcome is not retried: it may be missing, but must not be stored twice.</summary>
    private async Task WriteAsync()
    {
        Uri? events = null;
        for (var number = 1; !_stop.IsCancellationRequested; )
        {
            events ??= (await FindAsync())?.Events;
            switch (events is null ? HttpStatusCode.ServiceUnavailable : await PostAsync(events, number))
            {
                case HttpStatusCode.Created:
                    Acknowledged(number++);
                    await Task.Delay(WriteInterval);
                    break;
                case null:
                    (events, number) = (null, number + 1);
                    break;
                default:
                    events = null;
                    await Task.Delay(WriteInterval);
                    break;
            }
        }
    }

    private void Acknowledged(int number)
    {
        _acknowledged.Enqueue(number);
        var gap = Stopwatch.GetElapsedTime(_lastAt);
        (_lastAt, LongestGap) = (Stopwatch.GetTimestamp(), gap > LongestGap ? gap : LongestGap);
    }

    /// <returns>Null if there was no response.</returns>
    public async Task<HttpStatusCode?> PostAsync(Uri events, int number)
    {
        try
        {
            using var answer = await _http.PostAsJsonAsync(events, new { n = number });
            return answer.StatusCode;
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
        {
            return null;
        }
    }
}
