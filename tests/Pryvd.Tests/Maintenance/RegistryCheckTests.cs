using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Pryvd.Agent.Images;
using Pryvd.Operations;

namespace Pryvd.Tests.Maintenance;

/// <summary>The registry wants a token, and redirects downloads to a storage on another port.</summary>
public sealed class RegistryCheckTests : IDisposable
{
    private readonly HttpListener _listener = new();
    private readonly (string Registry, string Storage) _hosts = (FreeAddress(), FreeAddress());
    private readonly ConcurrentDictionary<string, string> _contents = [];
    private readonly ConcurrentBag<string?> _storageLogins = [];
    private string _tokenName = "token";
    private bool _refusesHead;

    public RegistryCheckTests()
    {
        _listener.Prefixes.Add($"http://{_hosts.Registry}/");
        _listener.Prefixes.Add($"http://{_hosts.Storage}/");
        _listener.Start();
        _ = ServeAsync();
    }

    public void Dispose() => _listener.Close();

    [Theory]
    [InlineData("token", false)]
    [InlineData("access_token", false)]
    [InlineData("token", true)]
    public async Task A_moved_tag_is_found_and_the_token_stays_with_the_registry(string tokenName, bool refusesHead)
    {
        (_tokenName, _refusesHead) = (tokenName, refusesHead);
        var deployed = Publish(2020).Config;
        Assert.Empty((await CheckAsync(deployed)).Outdated);

        Publish(2021);

        Assert.Equal([deployed], (await CheckAsync(deployed)).Outdated);
        Assert.Equal([null], _storageLogins.Distinct());
    }

    [Fact]
    public async Task Neither_an_older_image_nor_a_rebuild_of_another_platform_is_newer()
    {
        var deployed = Publish(2021);
        Publish(2021, otherPlatform: "rebuilt");
        Assert.Empty((await CheckAsync(deployed.Index)).Outdated);

        Publish(2020);
        Assert.Empty((await CheckAsync(deployed.Index, deployed.Config)).Outdated);

        Publish(2022);
        Assert.Equal([deployed.Index], (await CheckAsync(deployed.Index)).Outdated);
    }

    [Fact]
    public async Task A_failed_check_is_stored_with_its_reason()
    {
        Assert.Equal(RegistryFailure.Missing, (await CheckAsync()).Failure);
        _tokenName = "other";
        Assert.Equal(RegistryFailure.Denied, (await CheckAsync()).Failure);
        _listener.Stop();
        Assert.Equal(RegistryFailure.Unreachable, (await CheckAsync()).Failure);
    }

    [Fact]
    public async Task An_image_that_was_never_pushed_is_told_from_the_registrys_own()
    {
        using var client = new RegistryClient($"{_hosts.Registry}/web:1", "");

        Assert.False(await client.LacksAllAsync([Publish(2020).Config], CancellationToken.None));
        Assert.True(await client.LacksAllAsync([DigestOf("a build")], CancellationToken.None));
    }

    private static string FreeAddress()
    {
        using var probe = new TcpListener(IPAddress.Loopback, 0);
        probe.Start();
        return $"{probe.LocalEndpoint}";
    }

    private static string DigestOf(string text) =>
        $"sha256:{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))}";

    private async Task<TagState> CheckAsync(params string[] ids)
    {
        using var client = new RegistryClient($"{_hosts.Registry}/web:1", "");
        return await client.CheckAsync(ids, ["amd64"], new TagState([], []), CancellationToken.None);
    }

    private (string Index, string Config) Publish(int year, string otherPlatform = "")
    {
        var config = Add("blobs", $$"""{"rootfs":{},"created":"{{year}}-01-01T00:00:00Z"}""");
        var manifest = Add("manifests", $$"""{"config":{"digest":"{{config}}"} }""");
        var index = $$"""{"manifests":[{{Entry(DigestOf(otherPlatform), "arm64")}},{{Entry(manifest, "amd64")}}]}""";
        _contents["/v2/web/manifests/1"] = index;
        return (Add("manifests", index), config);

        static string Entry(string digest, string architecture) =>
            $$"""{"digest":"{{digest}}","platform":{"os":"linux","architecture":"{{architecture}}"} }""";
    }

    private string Add(string kind, string content)
    {
        _contents[$"/v2/web/{kind}/{DigestOf(content)}"] = content;
        return DigestOf(content);
    }

    private async Task ServeAsync()
    {
        while (_listener.IsListening)
        {
            var call = await _listener.GetContextAsync();
            (call.Response.StatusCode, var body) = Answer(call.Request, call.Response);
            call.Response.Close(Encoding.UTF8.GetBytes(call.Request.HttpMethod == "HEAD" ? "" : body), willBlock: true);
        }
    }

    private (int Status, string Body) Answer(HttpListenerRequest request, HttpListenerResponse response)
    {
        var (path, login) = (request.Url!.AbsolutePath, request.Headers["Authorization"]);
        if (request.Url.Authority == _hosts.Storage)
        {
            _storageLogins.Add(login);
            return _contents.TryGetValue(path, out var content) ? (200, content) : (404, "");
        }

        if (path == "/token")
        {
            return (200, $$"""{"{{_tokenName}}":"abc"}""");
        }

        if (login != "Bearer abc")
        {
            response.AddHeader("WWW-Authenticate", $"Bearer realm=\"http://{_hosts.Registry}/token\"");
            return (401, "");
        }

        response.RedirectLocation = $"http://{_hosts.Storage}{path}";
        return (_refusesHead && request.HttpMethod == "HEAD" ? 405 : 307, "");
    }
}
