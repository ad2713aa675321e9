using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;

namespace Pryvd.Tests.Outside.Proxy;

/// <summary>What the application has got.</summary>
internal sealed record Arrival(string Method, string Target, Dictionary<string, string> Headers, string Connection)
{
    public string Content { get; set; } = "";
}

/// <summary>One run of a visit, on a connection of its own.</summary>
internal sealed class Exchange(Visit visit)
{
    public const string IdHeader = "x-exchange";

    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    public Visit Visit => visit;

    public string Id { get; } = Guid.NewGuid().ToString("N");

    public ConcurrentQueue<Arrival> Arrivals { get; } = [];

    public TaskCompletionSource HasArrived { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TaskCompletionSource HasResponded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Zero if the transfer failed.</summary>
    public int Status { get; private set; }

    public SortedDictionary<string, string> Headers { get; } = new(StringComparer.Ordinal);

    public string Content { get; private set; } = "";

    /// <param name="prelude">Sent before anything else, as a balancer does with the PROXY protocol.</param>
    public async Task RunAsync(string scheme, IPAddress from, IPEndPoint to, string prelude = "")
    {
        using var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            MaxResponseHeadersLength = 128,
            ConnectCallback = async (_, cancel) =>
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                socket.Bind(new IPEndPoint(from, 0));
                await socket.ConnectAsync(to, cancel);
                await socket.SendAsync(Encoding.ASCII.GetBytes(prelude), cancel);
                return new NetworkStream(socket, ownsSocket: true);
            },
        };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, presented, _, _) => presented?.Subject == "CN=site";
        using var client = new HttpMessageInvoker(handler);
        using var request = CreateRequest(scheme);
        using var timeout = new CancellationTokenSource(Timeout);
        try
        {
            using var response = await client.SendAsync(request, timeout.Token);
            HasResponded.TrySetResult();
            Content = Convert.ToHexString(SHA256.HashData(await response.Content.ReadAsByteArrayAsync(timeout.Token)));
            var all = response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated);
            foreach (var (name, values) in all.Concat(response.TrailingHeaders.NonValidated))
            {
                Headers[name.ToLowerInvariant()] = values.ToString();
            }

            Status = (int)response.StatusCode;
        }
        catch (Exception failure) when (failure is HttpRequestException or IOException)
        {
            Content = failure.ToString();
        }
    }

    private HttpRequestMessage CreateRequest(string scheme)
    {
        var asWritten = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        var isHttp2 = visit.Protocol == Protocol.Grpc || (visit.Protocol == Protocol.Http2 && scheme == "https");
        var request = new HttpRequestMessage(new HttpMethod(visit.Method), new Uri($"{scheme}://site{visit.Target}", asWritten))
        {
            Version = isHttp2 ? HttpVersion.Version20 : HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = visit.ContentBytes is null ? null : new Upload(this),
        };
        foreach (var (name, value) in visit.Headers.Append((IdHeader, Id)).Append(("Host", visit.Host)))
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        request.Content?.Headers.Add("Content-Type", visit.Protocol == Protocol.Grpc ? "application/grpc" : "image/png");
        return request;
    }

    private sealed class Upload(Exchange exchange) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            var content = Visit.Bytes(exchange.Visit.ContentBytes!.Value);
            await stream.WriteAsync(content.AsMemory(0, content.Length / 2));
            if (exchange.Visit.Pauses)
            {
                await stream.FlushAsync();
                if (!exchange.Visit.MayBeBuffered)
                {
                    await exchange.HasArrived.Task.WaitAsync(Timeout);
                }
            }

            await stream.WriteAsync(content.AsMemory(content.Length / 2));
        }

        protected override bool TryComputeLength(out long length)
        {
            length = exchange.Visit.ContentBytes!.Value;
            return exchange.Visit.AnnouncesLength;
        }
    }
}
