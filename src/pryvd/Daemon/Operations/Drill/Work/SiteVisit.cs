using System.Net.Sockets;
using Pryvd.Agent.Runner;
using Pryvd.Model.Jobs;
using Pryvd.Model.Networking;

namespace Pryvd.Operations.Work;

/// <summary>Requests URLs from this node's proxy until each answers without a server error.</summary>
internal sealed class SiteVisit(AgentContext context)
{
    private const int FirstServerError = 500;

    /// <summary>The proxy itself holds a request for ten seconds while it has no target.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    public WorkKind Kind => new(JobWork.Visit, RunAsync);

    private static async Task<string?> FindErrorAsync(HttpClient http, string url, CancellationToken cancel)
    {
        try
        {
            using var response = await http.GetAsync(new Uri(url), HttpCompletionOption.ResponseHeadersRead, cancel);
            return (int)response.StatusCode < FirstServerError ? null : $"{url} answers with status {(int)response.StatusCode}";
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or OperationCanceledException)
        {
            cancel.ThrowIfCancellationRequested();
            return $"{url} does not answer: {failure.Message}";
        }
    }

    private async Task<string> RunAsync(WorkRequest request, CancellationToken cancel)
    {
        using var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectCallback = (_, stop) => ConnectAsync(stop),
        };

        // The request stays on this machine and carries nothing secret. The node may not trust the proxy's authority.
        handler.SslOptions.RemoteCertificateValidationCallback = (_, _, _, _) => true;
        using var http = new HttpClient(handler) { Timeout = RequestTimeout };
        var clock = context.Session.Clock;
        var started = clock.GetTimestamp();
        foreach (var url in request.Work.Arguments.Urls)
        {
            while (await FindErrorAsync(http, url, cancel) is { } error)
            {
                if (clock.GetElapsedTime(started) > RetryTimeout)
                {
                    throw new WorkException(error);
                }

                await Task.Delay(RetryInterval, clock, cancel);
            }
        }

        return "all URLs answer";
    }

    private async ValueTask<Stream> ConnectAsync(CancellationToken cancel)
    {
        var state = context.Session.Store.Read().State;
        var proxy = state
            .Running.Assignments.On(context.Self.Node)
            .FirstOrDefault(item => item.Instance.Component == ServingNodes.Proxy);
        if (proxy is null || !proxy.Ports.TryGetValue("https", out var port))
        {
            throw new IOException("this node has no proxy with a port named https");
        }

        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(state.InstanceHostOf(state.Nodes.Find(proxy.Node)!), port, cancel);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
