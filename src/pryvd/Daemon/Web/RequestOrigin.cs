using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace Pryvd.Web;

/// <summary>
/// Protects against cross-site requests and DNS rebinding from a browser on this machine. Only requests from the dashboard and
/// from non-browser clients are accepted. With TLS, the host name needs no check here, because the client verifies it against the
/// certificate.
/// </summary>
internal static class RequestOrigin
{
    /// <summary>Whether the request came over the local socket, whose file mode controls access.</summary>
    public static bool IsLocalSocket(HttpContext http) =>
        http.Features.Get<IConnectionSocketFeature>()?.Socket.AddressFamily == AddressFamily.Unix;

    /// <summary>Returns the reason for rejecting a request, or null if it is allowed.</summary>
    public static string? FindRejection(HttpRequest request)
    {
        if (!request.IsHttps && !IsLoopback(request.Host.Host))
        {
            return $"This server accepts only localhost and loopback addresses as the host name, not '{request.Host.Host}'.";
        }

        var origin = request.Headers.Origin.ToString();
        return (origin.Length > 0 && origin != $"{request.Scheme}://{request.Host}") || IsCrossSite(request)
            ? "Requests from pages of other sites are not allowed."
            : null;
    }

    private static bool IsLoopback(string host) =>
        host == "localhost" || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    /// <summary>
    /// Whether the request comes from a page of another site. Following a link to the dashboard does not count.
    /// </summary>
    private static bool IsCrossSite(HttpRequest request) =>
        request.Headers["Sec-Fetch-Site"].ToString() is "cross-site" or "same-site"
        && !(HttpMethods.IsGet(request.Method) && request.Headers["Sec-Fetch-Dest"] == "document");
}
