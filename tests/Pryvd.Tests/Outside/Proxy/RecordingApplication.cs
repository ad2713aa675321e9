using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;

namespace Pryvd.Tests.Outside.Proxy;

/// <summary>Records what arrives for each <see cref="Exchange"/>, and answers or dies as the exchange says.</summary>
internal sealed class RecordingApplication : IAsyncDisposable
{
    private static readonly byte[] EarlyHints = [.. "HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\n"u8];

    private readonly ConcurrentDictionary<string, Exchange> _exchanges = [];
    private readonly List<WebApplication> _servers = [];

    public void Expect(Exchange exchange) => _exchanges[exchange.Id] = exchange;

    public async Task ListenAsync(string address, int port, HttpProtocols protocol = HttpProtocols.Http1)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestHeadersTotalSize = 1 << 17;
            kestrel.Limits.Http2.MaxRequestHeaderFieldSize = 1 << 17;
            kestrel.Limits.MinRequestBodyDataRate = null;
            kestrel.Listen(IPAddress.Parse(address), port, endpoint => endpoint.Protocols = protocol);
        });
        var server = builder.Build();
        server.Run(AnswerAsync);
        _servers.Add(server);
        await server.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }
    }

    private async Task AnswerAsync(HttpContext context)
    {
        var exchange = _exchanges[context.Request.Headers[Exchange.IdHeader].ToString()];
        var (visit, response) = (exchange.Visit, context.Response);
        var arrival = new Arrival(
            context.Request.Method,
            context.Features.Get<IHttpRequestFeature>()!.RawTarget,
            context.Request.Headers.ToDictionary(header => header.Key.ToLowerInvariant(), header => header.Value.ToString()),
            context.Connection.Id
        );
        exchange.Arrivals.Enqueue(arrival);
        exchange.HasArrived.TrySetResult();
        if (visit.Death == Death.BeforeContent)
        {
            context.Abort();
            return;
        }

        arrival.Content = Convert.ToHexString(await SHA256.HashDataAsync(context.Request.Body));
        for (var sent = 0; sent < visit.Hints; sent++)
        {
            // Kestrel has no call for interim responses.
            await context.Features.Get<IConnectionSocketFeature>()!.Socket.SendAsync(EarlyHints);
        }

        if (visit.Death == Death.BeforeResponse)
        {
            context.Abort();
            return;
        }

        response.StatusCode = visit.Status;
        foreach (var (name, value) in visit.ResponseHeaders)
        {
            response.Headers.Append(name, value);
        }

        var content = Visit.Bytes(visit.ResponseBytes);
        await response.Body.WriteAsync(content.AsMemory(0, content.Length / 2));
        if (visit.Pauses || visit.Death == Death.DuringResponse)
        {
            await response.Body.FlushAsync();
            await exchange.HasResponded.Task.WaitAsync(Exchange.Timeout);
        }

        if (visit.Death == Death.DuringResponse)
        {
            context.Abort();
            return;
        }

        await response.Body.WriteAsync(content.AsMemory(content.Length / 2));
        if (visit.Protocol == Protocol.Grpc)
        {
            response.AppendTrailer("grpc-status", "0");
            response.AppendTrailer("grpc-message", new string('e', visit.TrailerBytes));
        }
    }
}
