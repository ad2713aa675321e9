namespace Pryvd.Rpc;

/// <summary>
/// Reports a connect timeout as a connection error. .NET reports it as a cancellation, which gRPC turns into a bare CANCELLED
/// status. Callers would then neither retry nor try another peer.
/// </summary>
internal sealed class ConnectTimeoutHandler(SocketsHttpHandler inner) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return await base.SendAsync(request, cancellationToken);
        }
        catch (OperationCanceledException failure)
            when (failure.InnerException is TimeoutException && !cancellationToken.IsCancellationRequested)
        {
            var timeout = new IOException($"The connection timed out after {inner.ConnectTimeout.TotalSeconds:0} s");
            throw new HttpRequestException(HttpRequestError.ConnectionError, timeout.Message, timeout);
        }
    }
}
