using System.Buffers.Text;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Pryvd.Agent.Images;

/// <summary>Asks a registry about one image, without downloading it. Docker Hub does not count a HEAD request as a pull.</summary>
/// <param name="image">A name with its registry, and with a tag or a digest.</param>
/// <param name="login">Registry credentials in the engine's format, or empty.</param>
internal sealed partial class RegistryClient(string image, string login) : IDisposable
{
    private const int MaxResponseBytes = 1 << 20;
    private const string ManifestTypes =
        "application/vnd.oci.image.index.v1+json, application/vnd.docker.distribution.manifest.list.v2+json, "
        + "application/vnd.oci.image.manifest.v1+json, application/vnd.docker.distribution.manifest.v2+json";

    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false })
    {
        Timeout = TimeSpan.FromSeconds(10),
        MaxResponseContentBufferSize = MaxResponseBytes,
    };

    private AuthenticationHeaderValue? _authorization;

    private string Path => image.Split('/', 2)[1];

    private string Reference => Path.Contains('@') ? Path.Split('@')[1] : Path.Split(':')[1];

    public void Dispose() => _http.Dispose();

    /// <summary>Whether the registry refuses further pulls. False if the answer is unknown, as for a registry that only the engine can reach.</summary>
    public async Task<bool> IsLimitReachedAsync(CancellationToken cancel)
    {
        try
        {
            using var response = await RequestManifestAsync(HttpMethod.Head, Reference, cancel);
            return response.StatusCode == HttpStatusCode.TooManyRequests;
        }
        catch (Exception failure) when (IsUnanswered(failure))
        {
            return false;
        }
    }

    /// <summary>
    /// Returns the tag's digest, followed by those of its manifests and configurations. Each engine uses one of them as the id of
    /// the image. Returns null if the registry does not answer, or lacks the tag for these processors.
    /// </summary>
    /// <param name="known">An earlier result, which spares all further requests if the tag has not moved.</param>
    public async Task<IReadOnlyList<string>?> FindDigestsAsync(
        IReadOnlyCollection<string> architectures,
        IReadOnlyList<string> known,
        CancellationToken cancel
    )
    {
        try
        {
            using var head = await RequestManifestAsync(HttpMethod.Head, Reference, cancel);
            if (
                head.EnsureSuccessStatusCode().Headers.TryGetValues("Docker-Content-Digest", out var current)
                && current.SequenceEqual(known.Take(1))
            )
            {
                return known;
            }

            var (digest, manifest) = await ReadManifestAsync(Reference, cancel);
            if (!manifest.TryGetProperty("manifests", out var platforms))
            {
                return [digest, DigestOf(manifest.GetProperty("config"))];
            }

            List<string> digests = [digest];
            foreach (var platform in architectures.SelectMany(architecture => FindPlatform(platforms, architecture)))
            {
                digests.AddRange(platform, DigestOf((await ReadManifestAsync(platform, cancel)).Manifest.GetProperty("config")));
            }

            return digests.Count > 1 ? digests : null;
        }
        catch (Exception failure) when (IsUnanswered(failure) || failure is KeyNotFoundException or InvalidOperationException)
        {
            return null;
        }
    }

    private static bool IsUnanswered(Exception failure) =>
        failure is HttpRequestException or OperationCanceledException or JsonException or FormatException;

    private static IEnumerable<string> FindPlatform(JsonElement manifests, string architecture) =>
        manifests
            .EnumerateArray()
            .Where(item =>
                item.TryGetProperty("platform", out var platform)
                && platform.GetProperty("os").ValueEquals("linux")
                && platform.GetProperty("architecture").ValueEquals(architecture)
            )
            .Select(DigestOf)
            .Take(1);

    private static string DigestOf(JsonElement descriptor) =>
        descriptor.GetProperty("digest").GetString() is { } digest && Digest().IsMatch(digest)
            ? digest
            : throw new FormatException("The manifest has an invalid digest.");

    private async Task<(string Digest, JsonElement Manifest)> ReadManifestAsync(string reference, CancellationToken cancel)
    {
        using var response = await RequestManifestAsync(HttpMethod.Get, reference, cancel);
        var content = await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(cancel);
        return ($"sha256:{Convert.ToHexStringLower(SHA256.HashData(content))}", JsonElement.Parse(content));
    }

    private async Task<HttpResponseMessage> RequestManifestAsync(HttpMethod method, string reference, CancellationToken cancel)
    {
        var registry = image.Split('/')[0];
        var host = registry == "docker.io" ? "registry-1.docker.io" : registry;

        // As in docker, a registry on this machine needs no TLS.
        var scheme = new Uri($"https://{host}").IsLoopback ? "http" : "https";
        var manifest = new Uri($"{scheme}://{host}/v2/{Path.Split(':', '@')[0]}/manifests/{reference}");
        var first = await SendAsync(method, manifest, _authorization, cancel);
        if (
            first.StatusCode != HttpStatusCode.Unauthorized
            || first.Headers.WwwAuthenticate.FirstOrDefault() is not { } challenge
        )
        {
            return first;
        }

        first.Dispose();
        _authorization = challenge.Scheme == "Bearer" ? await RequestTokenAsync(challenge, cancel) : BasicLogin();
        return await SendAsync(method, manifest, _authorization, cancel);
    }

    private async Task<AuthenticationHeaderValue?> RequestTokenAsync(
        AuthenticationHeaderValue challenge,
        CancellationToken cancel
    )
    {
        var fields = Field()
            .Matches(challenge.Parameter ?? "")
            .ToLookup(match => match.Groups[1].Value, match => match.Groups[2].Value);
        var query = ((string[])["service", "scope"]).SelectMany(name =>
            fields[name].Select(value => $"{name}={Uri.EscapeDataString(value)}")
        );
        var realm = new Uri($"{fields["realm"].FirstOrDefault()}?{string.Join('&', query)}");
        if (realm is not ({ Scheme: "https" } or { Scheme: "http", IsLoopback: true }))
        {
            return null;
        }

        using var response = await SendAsync(HttpMethod.Get, realm, BasicLogin(), cancel);
        var answer = JsonElement.Parse(await response.Content.ReadAsStringAsync(cancel));
        return answer.ValueKind == JsonValueKind.Object && answer.TryGetProperty("token", out var token)
            ? new("Bearer", $"{token}")
            : null;
    }

    private AuthenticationHeaderValue? BasicLogin()
    {
        if (login.Length == 0)
        {
            return null;
        }

        var fields = JsonElement.Parse(Base64Url.DecodeFromChars(login));
        return new(
            "Basic",
            Convert.ToBase64String(Encoding.UTF8.GetBytes($"{fields.GetProperty("username")}:{fields.GetProperty("password")}"))
        );
    }

    private async Task<HttpResponseMessage> SendAsync(
        HttpMethod method,
        Uri target,
        AuthenticationHeaderValue? authorization,
        CancellationToken cancel
    )
    {
        using var request = new HttpRequestMessage(method, target) { Headers = { Authorization = authorization } };
        request.Headers.Accept.ParseAdd($"{ManifestTypes}, */*");
        return await _http.SendAsync(request, cancel);
    }

    [GeneratedRegex("(\\w+)=\"([^\"]*)\"", RegexOptions.CultureInvariant)]
    private static partial Regex Field();

    [GeneratedRegex(@"^sha256:[0-9a-f]{64}\z", RegexOptions.CultureInvariant)]
    private static partial Regex Digest();
}
