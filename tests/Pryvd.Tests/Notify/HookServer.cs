using System.Net;
using System.Net.Sockets;

namespace Pryvd.Tests.Notify;

/// <summary>A web server that records webhook requests.</summary>
internal sealed class HookServer : IDisposable
{
    private readonly HttpListener _listener = new();
    private readonly List<(string Path, string? Title, string? Authorization, string Body)> _requests = [];

    public HookServer()
    {
        // The probe must not listen. A child process that starts at this moment would inherit it and block the port.
        using (var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp))
        {
            probe.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            Address = $"http://{probe.LocalEndPoint}";
        }

        _listener.Prefixes.Add(Address + "/");
        _listener.Start();
        _ = ServeAsync();
    }

    public string Address { get; }

    /// <summary>Requests received so far, oldest first.</summary>
    public IReadOnlyList<(string Path, string? Title, string? Authorization, string Body)> Requests
    {
        get
        {
            lock (_requests)
            {
                return [.. _requests];
            }
        }
    }

    public string? LastUserAgent { get; private set; }

    public (int Status, string Text) Answer { get; set; } = (200, "ok");

    /// <summary>Called with the body of each request, before the response is sent.</summary>
    public Func<string, Task> OnRequest { get; set; } = _ => Task.CompletedTask;

    public void Dispose() => _listener.Close();

    private void Respond(HttpListenerResponse response)
    {
        try
        {
            response.StatusCode = Answer.Status;
            response.Close(System.Text.Encoding.UTF8.GetBytes(Answer.Text), willBlock: false);
        }
        catch (HttpListenerException)
        {
            // The client has disconnected.
        }
    }

    private async Task ServeAsync()
    {
        while (_listener.IsListening)
        {
            var call = await _listener.GetContextAsync();
            LastUserAgent = call.Request.UserAgent;
            using var reader = new StreamReader(call.Request.InputStream);
            var body = await reader.ReadToEndAsync();
            lock (_requests)
            {
                _requests.Add(
                    (call.Request.Url!.AbsolutePath, call.Request.Headers["Title"], call.Request.Headers["Authorization"], body)
                );
            }

            await OnRequest(body);
            Respond(call.Response);
        }
    }
}
