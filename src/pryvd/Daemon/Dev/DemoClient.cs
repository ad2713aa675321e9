using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Pryv.V1;

namespace Pryvd.Dev;

/// <summary>A write that the service has acknowledged.</summary>
/// <param name="Node">The node that served it.</param>
internal sealed record DemoWrite(int Number, string Node, DateTimeOffset Time);

/// <summary>Stores numbered notes in the service of examples/notes, one at a time, and reads them back.</summary>
internal sealed class DemoClient(DevCluster cluster) : IDisposable
{
    private const int UploadBytes = 8 << 10;
    private static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(20);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = TimeSpan.FromSeconds(10),
        DefaultRequestHeaders = { ConnectionClose = true },
    };
    private readonly ConcurrentQueue<DemoWrite> _acknowledged = new();

    public IReadOnlyList<DemoWrite> Acknowledged => [.. _acknowledged];

    /// <summary>Writes until it is cancelled. After a failure, it asks the cluster where the service runs.</summary>
    public async Task WriteAsync(CancellationToken stop)
    {
        Instance? service = null;
        for (var number = 1; ; number++)
        {
            service ??= await FindServiceAsync();
            if (service is not null && await TryPutAsync(service, number, stop))
            {
                _acknowledged.Enqueue(new DemoWrite(number, service.Node, TimeProvider.System.GetUtcNow()));
            }
            else
            {
                service = null;
            }

            await Task.Delay(service is null ? WriteInterval * 5 : WriteInterval, TimeProvider.System, stop);
        }
    }

    /// <summary>Returns the writes whose row or file is missing or differs, or null if the service does not answer.</summary>
    public async Task<List<DemoWrite>?> FindLostAsync(IEnumerable<DemoWrite> writes, CancellationToken stop)
    {
        if (await FindServiceAsync() is not { } service)
        {
            return null;
        }

        List<DemoWrite> lost = [];
        foreach (var write in writes)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, UrlOf(service, write.Number));
            using var response = await TrySendAsync(request, stop);
            if (response is null)
            {
                return null;
            }

            var content = await response.Content.ReadAsByteArrayAsync(stop);
            if (!content.SequenceEqual(UploadOf(write.Number)))
            {
                lost.Add(write);
            }
        }

        return lost;
    }

    public void Dispose() => _http.Dispose();

    private static byte[] UploadOf(int number)
    {
        var content = new byte[UploadBytes];
        new Random(number).NextBytes(content);
        return content;
    }

    private static string UrlOf(Instance service, int number) =>
        $"http://{service.Address}:{service.Ports["http"]}/notes/{number}";

    private async Task<Instance?> FindServiceAsync() =>
        (await cluster.Nodes.First(node => !node.IsSwitchedOff).InstancesAsync()).FirstOrDefault(instance =>
            instance is { State: "healthy", Ports.Count: > 0 }
        );

    private async Task<bool> TryPutAsync(Instance service, int number, CancellationToken stop)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, UrlOf(service, number));
        request.Content = new ByteArrayContent(UploadOf(number));
        using var response = await TrySendAsync(request, stop);
        return response?.StatusCode == HttpStatusCode.Created;
    }

    private async Task<HttpResponseMessage?> TrySendAsync(HttpRequestMessage request, CancellationToken stop)
    {
        try
        {
            return await _http.SendAsync(request, stop);
        }
        catch (Exception failure)
            when (failure is HttpRequestException or IOException or SocketException or TaskCanceledException)
        {
            stop.ThrowIfCancellationRequested();
            return null;
        }
    }
}
