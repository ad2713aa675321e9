using System.Collections.Concurrent;
using System.Formats.Tar;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;

namespace Pryvd.Tests.Agent.Drivers.Containers;

/// <summary>A local registry that serves one image under any name, except for published tags. It requires a login.</summary>
public sealed class TinyRegistry : IDisposable
{
    private const string ManifestType = "application/vnd.oci.image.manifest.v1+json";

    private readonly HttpListener _listener = new();
    private readonly ConcurrentDictionary<string, byte[]> _blobs = [];
    private readonly ConcurrentDictionary<string, byte[]> _tags = [];
    private readonly byte[] _manifest;
    private readonly string _login;
    private readonly string? _endlessLayer;
    private readonly long _layerBytes;

    /// <param name="archive">The image, from <see cref="TinyImage"/>.</param>
    /// <param name="login">USER:PASSWORD.</param>
    /// <param name="layerBytes">If set, the layer has this size, and would take minutes to download.</param>
    public TinyRegistry(string archive, string login, long? layerBytes = null)
    {
        _login = $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(login))}";
        _manifest = Add(archive, layerBytes);
        (_endlessLayer, _layerBytes) = (layerBytes is null ? null : _blobs.MaxBy(blob => blob.Value.Length).Key, layerBytes ?? 0);
        Address = $"127.0.0.1:{FreePort()}";
        _listener.Prefixes.Add($"http://{Address}/");
        _listener.Start();
        _ = ServeAsync();
    }

    /// <summary>Host and port of the registry, used as the prefix of image names.</summary>
    public string Address { get; }

    /// <summary>Whether the registry refuses manifests, as one does whose rate limit is reached.</summary>
    public bool IsLimited { get; set; }

    /// <summary>The number of requests for layers.</summary>
    public int Downloads { get; private set; }

    /// <summary>Moves a tag to another image, and returns its manifest.</summary>
    public byte[] Publish(string tag, string archive) => _tags[tag] = Add(archive, layerBytes: null);

    public void Dispose() => _listener.Close();

    private byte[] Add(string archive, long? layerBytes)
    {
        var files = Files(archive);
        var config = Blob(files.Single(file => file.Name is not ("manifest.json" or "layer.tar")).Content, "config.v1+json");
        var layer = Blob(files.Single(file => file.Name == "layer.tar").Content, "layer.v1.tar", layerBytes);
        return Encoding.UTF8.GetBytes(
            $$"""{"schemaVersion":2,"mediaType":"{{ManifestType}}","config":{{config}},"layers":[{{layer}}]}"""
        );
    }

    private async Task ServeAsync()
    {
        while (_listener.IsListening)
        {
            try
            {
                Answer(await _listener.GetContextAsync());
            }
            catch (Exception closed) when (closed is HttpListenerException or ObjectDisposedException)
            {
                // The caller hung up, or the test has ended.
            }
        }
    }

    private void Answer(HttpListenerContext call)
    {
        var path = call.Request.Url!.AbsolutePath;
        var isAuthorized = call.Request.Headers["Authorization"] == _login;
        var manifest = _tags.GetValueOrDefault(path.Split('/')[^1], _manifest);
        Downloads += _blobs.GetValueOrDefault(path.Split('/')[^1]) is [not (byte)'{', ..] ? 1 : 0;
        byte[]? body;
        if (!isAuthorized)
        {
            body = [];
            call.Response.StatusCode = 401;
        }
        else if (IsLimited && path.Contains("/manifests/", StringComparison.Ordinal))
        {
            body = """{"errors":[{"code":"TOOMANYREQUESTS","message":"You have reached your pull rate limit."}]}"""u8.ToArray();
            call.Response.StatusCode = 429;
        }
        else if (_endlessLayer is not null && path.EndsWith(_endlessLayer, StringComparison.Ordinal))
        {
            call.Response.ContentLength64 = _layerBytes;
            _ = SendSlowlyAsync(call.Response);
            return;
        }
        else
        {
            body = path switch
            {
                "/v2/" => "{}"u8.ToArray(),
                _ when path.Contains("/manifests/", StringComparison.Ordinal) => manifest,
                _ => _blobs.GetValueOrDefault(path.Split('/')[^1]),
            };
            call.Response.StatusCode = body is null ? 404 : 200;
        }

        call.Response.ContentType = body == manifest ? ManifestType : "application/octet-stream";
        call.Response.ContentLength64 = body?.Length ?? 0;
        if (!isAuthorized)
        {
            call.Response.AddHeader("WWW-Authenticate", "Basic realm=\"tiny\"");
        }

        call.Response.Close(call.Request.HttpMethod == "HEAD" ? [] : body ?? [], willBlock: true);
    }

    private async Task SendSlowlyAsync(HttpListenerResponse response)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (_listener.IsListening && await timer.WaitForNextTickAsync())
        {
            await response.OutputStream.WriteAsync(new byte[1 << 20]);
        }
    }

    private string Blob(byte[] content, string type, long? size = null)
    {
        var digest = $"sha256:{Convert.ToHexStringLower(SHA256.HashData(content))}";
        _blobs[digest] = content;
        return $$"""{"mediaType":"application/vnd.oci.image.{{type}}","digest":"{{digest}}","size":{{size ?? content.Length}}}""";
    }

    private static List<(string Name, byte[] Content)> Files(string archive)
    {
        using var file = File.OpenRead(archive);
        using var tar = new TarReader(file);
        var files = new List<(string, byte[])>();
        while (tar.GetNextEntry() is { } entry)
        {
            using var content = new MemoryStream();
            entry.DataStream?.CopyTo(content);
            files.Add((entry.Name, content.ToArray()));
        }

        return files;
    }

    private static int FreePort()
    {
        using var probe = new TcpListener(IPAddress.Loopback, 0);
        probe.Start();
        return ((IPEndPoint)probe.LocalEndpoint).Port;
    }
}
