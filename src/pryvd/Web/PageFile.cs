using System.Reflection;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;

namespace Pryvd.Web;

/// <summary>A static file of the dashboard, embedded in the executable.</summary>
internal sealed class PageFile
{
    private const string Prefix = "page/";
    private static readonly Assembly Program = typeof(PageFile).Assembly;

    private static readonly Dictionary<string, PageFile> All = Program.GetManifestResourceNames()
        .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
        .ToDictionary(name => "/" + name[Prefix.Length..], name => new PageFile(name), StringComparer.Ordinal);

    private readonly byte[] _content;
    private readonly string _type;
    private readonly string _tag;

    private PageFile(string name)
    {
        using var stream = Program.GetManifestResourceStream(name)!;
        _content = new byte[stream.Length];
        stream.ReadExactly(_content);
        _tag = $"\"{Convert.ToHexStringLower(SHA256.HashData(_content).AsSpan(0, 8))}\"";
        _type = Path.GetExtension(name) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".svg" => "image/svg+xml",
            var other => throw new InvalidOperationException($"No content type is defined for {other}."),
        };
    }

    public static PageFile? Find(string path) => All.GetValueOrDefault(path == "/" ? "/index.html" : path);

    /// <summary>Sends the file. Browsers revalidate it on every request, so that an upgrade takes effect immediately.</summary>
    public async Task WriteAsync(HttpContext http)
    {
        (http.Response.Headers.CacheControl, http.Response.Headers.ETag) = ("no-cache", _tag);
        if (http.Request.Headers.IfNoneMatch == _tag)
        {
            http.Response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        (http.Response.ContentType, http.Response.ContentLength) = (_type, _content.Length);
        if (!HttpMethods.IsHead(http.Request.Method))
        {
            await http.Response.Body.WriteAsync(_content, http.RequestAborted);
        }
    }
}
