using System.Buffers.Text;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Pryvd.Operations;

namespace Pryvd.Agent.Images;

/// <summary>Asks a registry about one image, without downloading it. Docker Hub does not count a HEAD request as a pull.</summary>
/// <param name="image">A name with its registry, and with a tag or a digest.</param>
/// <param name="login">Registry credentials in the engine's format, or empty.</param>
internal sealed partial class RegistryClient(string image, string login) : IDisposable
{
    private const int MaxResponseBytes = 1 << 20;
    private const int MaxRedirects = 5;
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

    private string Repository => Path.Split(':', '@')[0];

    private string Reference => Path.Contains('@') ? Path.Split('@')[1] : Path.Split(':')[1];

    public void Dispose() => _http.Dispose();

    /// <summary>Whether the registry refuses further pulls. False if the answer is unknown, as for a registry that only the engine can reach.</summary>
    public async Task<bool> IsLimitReachedAsync(CancellationToken cancel)
    {
        try
        {
            using var response = await RequestAsync(HttpMethod.Head, $"manifests/{Reference}", cancel);
            return response.StatusCode == HttpStatusCode.TooManyRequests;
        }
        catch (Exception failure) when (IsUnanswered(failure))
        {
            return false;
        }
    }

    /// <summary>Whether the repository is known to have none of these configurations, and so has never served their image.</summary>
    public async Task<bool> LacksAllAsync(IEnumerable<string> digests, CancellationToken cancel)
    {
        try
        {
            foreach (var digest in digests)
            {
                using var response = await RequestAsync(HttpMethod.Get, $"blobs/{digest}", cancel);
                if (response.StatusCode != HttpStatusCode.NotFound)
                {
                    return false;
                }
            }

            return true;
        }
        catch (Exception failure) when (IsUnanswered(failure))
        {
            return false;
        }
    }

    /// <summary>Finds out which of the deployed images the tag has left for a newer one.</summary>
    /// <param name="ids">The ids of the deployed images.</param>
    /// <param name="earlier">The last result, which spares all further requests if the tag has not moved.</param>
    public async Task<TagState> CheckAsync(
        IReadOnlyList<string> ids,
        IReadOnlyCollection<string> architectures,
        TagState earlier,
        CancellationToken cancel
    )
    {
        try
        {
            var hasMoved = await HasMovedAsync(earlier.Digests, cancel);
            var digests = hasMoved ? await ReadDigestsAsync(Reference, architectures, cancel) : earlier.Digests;
            List<string> outdated = [];
            foreach (var id in ids.Except(digests))
            {
                if ((!hasMoved && earlier.Outdated.Contains(id)) || await IsOutdatedAsync(id, digests, architectures, cancel))
                {
                    outdated.Add(id);
                }
            }

            return new TagState(digests, outdated);
        }
        catch (Exception failure) when (IsUnanswered(failure))
        {
            return earlier with { Failure = Classify(failure) };
        }
    }

    private static bool IsUnanswered(Exception failure) =>
        failure
            is HttpRequestException
                or OperationCanceledException
                or JsonException
                or FormatException
                or KeyNotFoundException
                or InvalidOperationException;

    private static RegistryFailure Classify(Exception failure) =>
        failure switch
        {
            HttpRequestException { StatusCode: HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden } =>
                RegistryFailure.Denied,
            HttpRequestException { StatusCode: HttpStatusCode.NotFound } => RegistryFailure.Missing,
            HttpRequestException { StatusCode: HttpStatusCode.TooManyRequests } => RegistryFailure.Limited,
            HttpRequestException or OperationCanceledException => RegistryFailure.Unreachable,
            _ => RegistryFailure.Invalid,
        };

    /// <summary>Some registries refuse HEAD, or answer it without the digest. The manifest must then be read.</summary>
    private async Task<bool> HasMovedAsync(IReadOnlyList<string> known, CancellationToken cancel)
    {
        using var head = await RequestAsync(HttpMethod.Head, $"manifests/{Reference}", cancel);
        return !head.IsSuccessStatusCode
            || !head.Headers.TryGetValues("Docker-Content-Digest", out var current)
            || !current.SequenceEqual(known.Take(1));
    }

    /// <summary>
    /// Returns the digest of a manifest or an index, followed by those of its manifests and configurations for these processors.
    /// Each engine uses one of them as the id of the image. The last one is that of a configuration.
    /// </summary>
    private async Task<IReadOnlyList<string>> ReadDigestsAsync(
        string reference,
        IReadOnlyCollection<string> architectures,
        CancellationToken cancel
    )
    {
        var (digest, manifest) = await ReadAsync($"manifests/{reference}", cancel);
        if (!manifest.TryGetProperty("manifests", out var platforms))
        {
            return [digest, DigestOf(manifest.GetProperty("config"))];
        }

        List<string> digests = [digest];
        foreach (var platform in architectures.SelectMany(architecture => FindPlatform(platforms, architecture)))
        {
            digests.AddRange(
                platform,
                DigestOf((await ReadAsync($"manifests/{platform}", cancel)).Content.GetProperty("config"))
            );
        }

        return digests.Count > 1 ? digests : throw new HttpRequestException("No platform fits.", null, HttpStatusCode.NotFound);
    }

    /// <summary>
    /// A tag may also move back. And Docker's id may be the digest of an index, which changes with the image of any platform.
    /// </summary>
    private async Task<bool> IsOutdatedAsync(
        string id,
        IReadOnlyList<string> current,
        IReadOnlyCollection<string> architectures,
        CancellationToken cancel
    )
    {
        try
        {
            using var response = await RequestAsync(HttpMethod.Get, $"blobs/{id}", cancel);
            var config = response.IsSuccessStatusCode
                ? JsonElement.Parse(await response.Content.ReadAsByteArrayAsync(cancel))
                : default;
            if (config.ValueKind != JsonValueKind.Object || !config.TryGetProperty("rootfs", out _))
            {
                var digests = await ReadDigestsAsync(id, architectures, cancel);
                if (digests[0] != id || !digests.Skip(1).Except(current).Any())
                {
                    return digests[0] != id;
                }

                config = (await ReadAsync($"blobs/{digests[^1]}", cancel)).Content;
            }

            var newest = (await ReadAsync($"blobs/{current[^1]}", cancel)).Content;
            var isOlder = DeployedImages.CreationTimeOf(newest) < DeployedImages.CreationTimeOf(config);
            return !isOlder;
        }
        catch (Exception failure) when (IsUnanswered(failure))
        {
            // The registry may have deleted the deployed image.
            return true;
        }
    }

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

    private async Task<(string Digest, JsonElement Content)> ReadAsync(string path, CancellationToken cancel)
    {
        using var response = await RequestAsync(HttpMethod.Get, path, cancel);
        var content = await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(cancel);
        return ($"sha256:{Convert.ToHexStringLower(SHA256.HashData(content))}", JsonElement.Parse(content));
    }

    /// <param name="path">Relative to the image's repository.</param>
    private async Task<HttpResponseMessage> RequestAsync(HttpMethod method, string path, CancellationToken cancel)
    {
        var registry = image.Split('/')[0];
        var host = registry == "docker.io" ? "registry-1.docker.io" : registry;

        // As in docker, a registry on this machine needs no TLS.
        var scheme = new Uri($"https://{host}").IsLoopback ? "http" : "https";
        var target = new Uri($"{scheme}://{host}/v2/{Repository}/{path}");
        var first = await SendAsync(method, target, _authorization, cancel);

        // Only the registry itself may say where its login is sent.
        if (
            first.StatusCode != HttpStatusCode.Unauthorized
            || first.Headers.WwwAuthenticate.FirstOrDefault() is not { } challenge
            || !IsSameOrigin(first.RequestMessage!.RequestUri!, target)
        )
        {
            return first;
        }

        first.Dispose();
        var needsToken = challenge.Scheme.Equals("Bearer", StringComparison.OrdinalIgnoreCase);
        _authorization = needsToken ? await RequestTokenAsync(challenge, cancel) : BasicLogin();
        return await SendAsync(method, target, _authorization, cancel);
    }

    private static bool IsSameOrigin(Uri one, Uri other) => (one.Scheme, one.Authority) == (other.Scheme, other.Authority);

    private async Task<AuthenticationHeaderValue?> RequestTokenAsync(
        AuthenticationHeaderValue challenge,
        CancellationToken cancel
    )
    {
        var fields = Field()
            .Matches(challenge.Parameter ?? "")
            .ToLookup(match => match.Groups[1].Value, match => match.Groups[2].Value);
        var query = fields["scope"]
            .DefaultIfEmpty($"repository:{Repository}:pull")
            .Select(scope => $"scope={Uri.EscapeDataString(scope)}")
            .Concat(fields["service"].Select(service => $"service={Uri.EscapeDataString(service)}"));
        var address = fields["realm"].FirstOrDefault() ?? "";
        var realm = new Uri($"{address}{(address.Contains('?') ? '&' : '?')}{string.Join('&', query)}");
        if (realm is not ({ Scheme: "https" } or { Scheme: "http", IsLoopback: true }))
        {
            return null;
        }

        using var response = await SendAsync(HttpMethod.Get, realm, BasicLogin(), cancel);
        var answer = JsonElement.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancel));
        return ((string[])["token", "access_token"])
            .Select(name => answer.TryGetProperty(name, out var token) ? $"{token}" : "")
            .Where(token => token.Length > 0)
            .Select(token => new AuthenticationHeaderValue("Bearer", token))
            .FirstOrDefault();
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

    /// <summary>Follows redirects. Credentials stay with their origin, and a remote host cannot lead to this machine or drop TLS.</summary>
    private async Task<HttpResponseMessage> SendAsync(
        HttpMethod method,
        Uri target,
        AuthenticationHeaderValue? authorization,
        CancellationToken cancel
    )
    {
        for (var redirects = 0; ; redirects++)
        {
            using var request = new HttpRequestMessage(method, target) { Headers = { Authorization = authorization } };
            request.Headers.Accept.ParseAdd($"{ManifestTypes}, */*");
            var response = await _http.SendAsync(request, cancel);
            if ((int)response.StatusCode / 100 != 3 || response.Headers.Location is not { } location || redirects == MaxRedirects)
            {
                return response;
            }

            var next = new Uri(target, location);
            var isAllowed = next.IsLoopback ? target.IsLoopback && next.Scheme is "http" or "https" : next.Scheme == "https";
            if (!isAllowed)
            {
                return response;
            }

            response.Dispose();
            (authorization, target) = (IsSameOrigin(next, target) ? authorization : null, next);
        }
    }

    [GeneratedRegex("(\\w+)=\"([^\"]*)\"", RegexOptions.CultureInvariant)]
    private static partial Regex Field();

    [GeneratedRegex(@"^sha256:[0-9a-f]{64}\z", RegexOptions.CultureInvariant)]
    private static partial Regex Digest();
}
