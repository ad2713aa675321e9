using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pryvd.Rpc;

namespace Pryvd.Cli.Client;

/// <summary>
/// Proxies the dashboard from the daemon's socket to a local TCP port. The socket grants full control, and every local user can
/// reach the port. Each request must therefore include a secret key. The key is part of the address that the CLI prints, and the
/// browser then stores it in a cookie.
/// </summary>
internal sealed class DashboardProxy : IAsyncDisposable
{
    /// <summary>
    /// Headers that are not forwarded: hop-by-hop headers, and the cookie headers that this proxy handles itself.
    /// </summary>
    private static readonly HashSet<string> UnforwardedHeaders = new(
        ["Connection", "Keep-Alive", "Transfer-Encoding", "Upgrade", "Cookie", "Set-Cookie"],
        StringComparer.OrdinalIgnoreCase
    );

    private readonly string _key = NewKey();
    private string? _oneTimeKey = NewKey();
    private readonly HttpClient _daemon;
    private readonly WebApplication _app;

    private DashboardProxy(Func<CancellationToken, ValueTask<Stream>> open, int port)
    {
        _daemon = new HttpClient(
            new SocketsHttpHandler
            {
                UseProxy = false,
                UseCookies = false,
                AllowAutoRedirect = false,
                ConnectCallback = (_, cancel) => open(cancel),
            }
        )
        {
            Timeout = Timeout.InfiniteTimeSpan,
        };
        var builder = ServerApp.CreateBuilder(Serilog.Core.Logger.None);
        builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, port, listen => listen.Protocols = HttpProtocols.Http1)
        );
        _app = builder.Build();
        _app.Run(HandleAsync);
    }

    /// <summary>The dashboard address including the key, which must not be shared.</summary>
    public string Address => $"{BaseAddress}/{_key}";

    /// <summary>
    /// A dashboard address whose key is valid for only one request. This address is used to launch the browser, because all local
    /// users can see the browser's command line.
    /// </summary>
    public string OneTimeAddress => $"{BaseAddress}/{_oneTimeKey}";

    private string BaseAddress =>
        _app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.Single();

    private string Cookie => $"pryvd-{new Uri(BaseAddress).Port}";

    /// <param name="open">Connects to the daemon.</param>
    /// <param name="port">The local port, or 0 for any free port.</param>
    /// <exception cref="IOException">The port is in use.</exception>
    /// <exception cref="SocketException">The user may not bind the port.</exception>
    public static async Task<DashboardProxy> OpenAsync(Func<CancellationToken, ValueTask<Stream>> open, int port)
    {
        var page = new DashboardProxy(open, port);
        await page._app.StartAsync();
        return page;
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _daemon.Dispose();
    }

    private async Task HandleAsync(HttpContext http)
    {
        if (http.Request.Path == $"/{_key}" || TryUseOneTimeKey(http.Request.Path))
        {
            http.Response.Cookies.Append(Cookie, _key, new CookieOptions { HttpOnly = true, SameSite = SameSiteMode.Strict });
            http.Response.Redirect("/");
        }
        else if (
            http.Request.Cookies[Cookie] is not { } cookie
            || !CryptographicOperations.FixedTimeEquals(
                System.Text.Encoding.UTF8.GetBytes(cookie),
                System.Text.Encoding.UTF8.GetBytes(_key)
            )
        )
        {
            http.Response.StatusCode = StatusCodes.Status403Forbidden;
            await http.Response.WriteAsync(
                "Open the address that 'pryvd ui' printed: it contains the access key for this page.\n",
                http.RequestAborted
            );
        }
        else
        {
            await ForwardAsync(http);
        }
    }

    private bool TryUseOneTimeKey(PathString path) =>
        _oneTimeKey is { } key && path == $"/{key}" && Interlocked.Exchange(ref _oneTimeKey, null) is not null;

    private static string NewKey() => Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(16));

    private async Task ForwardAsync(HttpContext http)
    {
        using var request = new HttpRequestMessage(
            new HttpMethod(http.Request.Method),
            $"http://{http.Request.Host}{http.Request.Path.ToUriComponent()}{http.Request.QueryString}"
        );
        request.Content = HttpMethods.IsPost(http.Request.Method) ? new StreamContent(http.Request.Body) : null;
        foreach (var (name, value) in http.Request.Headers.Where(header => !UnforwardedHeaders.Contains(header.Key)))
        {
            if (!request.Headers.TryAddWithoutValidation(name, value.AsEnumerable()))
            {
                request.Content?.Headers.TryAddWithoutValidation(name, value.AsEnumerable());
            }
        }

        try
        {
            using var answer = await _daemon.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, http.RequestAborted);
            http.Response.StatusCode = (int)answer.StatusCode;
            foreach (
                var (name, values) in answer
                    .Headers.Concat(answer.Content.Headers)
                    .Where(header => !UnforwardedHeaders.Contains(header.Key))
            )
            {
                http.Response.Headers[name] = values.ToArray();
            }

            await CopyAsync(await answer.Content.ReadAsStreamAsync(http.RequestAborted), http);
        }
        catch (Exception failure) when (failure is (HttpRequestException or SocketException) && !http.Response.HasStarted)
        {
            http.Response.StatusCode = StatusCodes.Status502BadGateway;
            await http.Response.WriteAsync($"The daemon does not answer: {failure.Message}\n", http.RequestAborted);
        }
        catch (Exception closed) when (closed is HttpRequestException or IOException or OperationCanceledException)
        {
            // The browser or the daemon has closed the connection.
            http.Abort();
        }
    }

    /// <summary>Flushes each chunk as it arrives, because the event stream never ends.</summary>
    private static async Task CopyAsync(Stream from, HttpContext http)
    {
        var buffer = new byte[64 << 10];
        while (await from.ReadAsync(buffer, http.RequestAborted) is > 0 and var length)
        {
            await http.Response.Body.WriteAsync(buffer.AsMemory(0, length), http.RequestAborted);
            await http.Response.Body.FlushAsync(http.RequestAborted);
        }
    }
}
