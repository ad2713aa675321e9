using System.Reflection;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;

namespace Pryvd.Web;

/// <summary>A static file of the dashboard, embedded in the executable.</summary>
internal sealed class DashboardFile
{
    private const string Prefix = "page/";
    private static readonly Assembly ResourceAssembly = typeof(DashboardFile).Assembly;

    private static readonly Dictionary<string, DashboardFile> All = ResourceAssembly
        .GetManifestResourceNames()
        .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
        .ToDictionary(name => "/" + name[Prefix.Length..], name => new DashboardFile(name), StringComparer.Ordinal);

    private readonly byte[] _content;
    private readonly string _contentType;
    private readonly string _etag;

    private DashboardFile(string name)
    {
        using var stream = ResourceAssembly.GetManifestResourceStream(name)!;
        _content = new byte[stream.Length];
        stream.ReadExactly(_content);
        _etag = $"\"{Convert.ToHexStringLower(SHA256.HashData(_content).AsSpan(0, 8))}\"";
        _contentType = Path.GetExtension(name) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".svg" => "image/svg+xml",
            var other => throw new InvalidOperationException($"No content type is defined for {other}."),
        };
    }

    public static DashboardFile? Find(string path) => All.GetValueOrDefault(path == "/" ? "/index.html" : path);

    /// <summary>Sends the file. Browsers revalidate it on every request, so that an upgrade takes effect immediately.</summary>
    public async Task WriteAsync(HttpContext http)
    {
        (http.Response.Headers.CacheControl, http.Response.Headers.ETag) = ("no-cache", _etag);
        if (http.Request.Headers.IfNoneMatch == _etag)
        {
            http.Response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        (http.Response.ContentType, http.Response.ContentLength) = (_contentType, _content.Length);
        if (!HttpMethods.IsHead(http.Request.Method))
        {
            await http.Response.Body.WriteAsync(_content, http.RequestAborted);
        }
    }
}
