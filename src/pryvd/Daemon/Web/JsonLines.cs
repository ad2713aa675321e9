using System.Globalization;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Pryvd.Web;

/// <summary>Writes each message of a stream as one line of JSON.</summary>
internal sealed class JsonLines<T> : IServerStreamWriter<T>, IAsyncDisposable
    where T : class
{
    /// <summary>
    /// Request header that asks for an empty keep-alive line every N seconds, so that firewalls do not silently drop the idle
    /// connection.
    /// </summary>
    private const string KeepAliveHeader = "Pryvd-Pulse";

    private readonly HttpContext _http;
    private readonly Lock _gate = new();
    private readonly PeriodicTimer _timer;
    private readonly Task _keepAlive;
    private Task _lastWrite = Task.CompletedTask;

    public JsonLines(HttpContext http)
    {
        _http = http;
        var isRequested =
            ushort.TryParse(
                http.Request.Headers[KeepAliveHeader],
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out var seconds
            )
            && seconds > 0;
        _timer = new PeriodicTimer(isRequested ? TimeSpan.FromSeconds(seconds) : Timeout.InfiniteTimeSpan);
        _keepAlive = KeepAliveAsync();
    }

    public WriteOptions? WriteOptions { get; set; }

    public Task WriteAsync(T message) => WriteAsync(message, _http.RequestAborted);

    public Task WriteAsync(T message, CancellationToken cancellationToken) =>
        SendAsync(Encoding.UTF8.GetBytes(JsonApi.Format((IMessage)message) + "\n"), cancellationToken);

    /// <summary>
    /// Writes the reason why the stream ended as the last line. If the client has not read the previous write, the connection is
    /// aborted instead.
    /// </summary>
    public async Task EndAsync(Status reason)
    {
        _timer.Dispose();
        if (_lastWrite.IsCompletedSuccessfully)
        {
            await _http.Response.Body.WriteAsync(JsonErrors.Text(reason), _http.RequestAborted);
        }
        else
        {
            _http.Abort();
        }
    }

    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _keepAlive;
    }

    /// <summary>
    /// Sends empty keep-alive lines periodically. No line is sent while another write is pending. No line is sent before the
    /// response has started either, so that an error can still set the HTTP status.
    /// </summary>
    private async Task KeepAliveAsync()
    {
        try
        {
            while (await _timer.WaitForNextTickAsync())
            {
                if (_http.Response.HasStarted && _lastWrite.IsCompletedSuccessfully)
                {
                    await SendAsync("\n"u8.ToArray(), _http.RequestAborted);
                }
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            // The client has disconnected, which also ends the stream.
        }
    }

    private Task SendAsync(byte[] line, CancellationToken cancel)
    {
        lock (_gate)
        {
            return _lastWrite = WriteAfterAsync(_lastWrite, line, cancel);
        }
    }

    private async Task WriteAfterAsync(Task previous, byte[] line, CancellationToken cancel)
    {
        await previous;
        await _http.Response.Body.WriteAsync(line, cancel);
    }
}
