using System.Buffers.Text;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Pryvd.Agent.Images;

/// <summary>Asks a registry whether it refuses further pulls. Docker Hub does not count this request as a pull.</summary>
internal static partial class RegistryLimit
{
    private const int MaxResponseBytes = 64 << 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Returns false if the answer is unknown, as for a registry that only the engine can reach.</summary>
    /// <param name="image">A name with its registry, and with a tag or a digest.</param>
    /// <param name="login">Registry credentials in the engine's format, or empty.</param>
    public static async Task<bool> IsReachedAsync(string image, string login, CancellationToken cancel)
    {
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false })
        {
            Timeout = Timeout,
            MaxResponseContentBufferSize = MaxResponseBytes,
        };
        try
        {
            var manifest = ManifestOf(image);
            using var first = await SendAsync(http, HttpMethod.Head, manifest, authorization: null, cancel);
            if (
                first.StatusCode != HttpStatusCode.Unauthorized
                || first.Headers.WwwAuthenticate.FirstOrDefault() is not { } challenge
            )
            {
                return IsRefusal(first);
            }

            var authorization =
                challenge.Scheme == "Bearer" ? await RequestTokenAsync(http, challenge, login, cancel) : BasicOf(login);
            using var second = await SendAsync(http, HttpMethod.Head, manifest, authorization, cancel);
            return IsRefusal(second);
        }
        catch (Exception failure)
            when (failure is HttpRequestException or OperationCanceledException or JsonException or FormatException)
        {
            return false;
        }
    }

    private static bool IsRefusal(HttpResponseMessage response) => response.StatusCode == HttpStatusCode.TooManyRequests;

    private static Uri ManifestOf(string image)
    {
        var (registry, path) = (image.Split('/')[0], image.Split('/', 2)[1]);
        var reference = path.Contains('@') ? path.Split('@')[1] : path.Split(':')[1];
        var host = registry == "docker.io" ? "registry-1.docker.io" : registry;

        // As in docker, a registry on this machine needs no TLS.
        var scheme = new Uri($"https://{host}").IsLoopback ? "http" : "https";
        return new Uri($"{scheme}://{host}/v2/{path.Split(':', '@')[0]}/manifests/{reference}");
    }

    private static async Task<AuthenticationHeaderValue?> RequestTokenAsync(
        HttpClient http,
        AuthenticationHeaderValue challenge,
        string login,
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

        using var response = await SendAsync(http, HttpMethod.Get, realm, BasicOf(login), cancel);
        var answer = JsonElement.Parse(await response.Content.ReadAsStringAsync(cancel));
        return answer.ValueKind == JsonValueKind.Object && answer.TryGetProperty("token", out var token)
            ? new("Bearer", $"{token}")
            : null;
    }

    private static AuthenticationHeaderValue? BasicOf(string login)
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

    private static async Task<HttpResponseMessage> SendAsync(
        HttpClient http,
        HttpMethod method,
        Uri target,
        AuthenticationHeaderValue? authorization,
        CancellationToken cancel
    )
    {
        using var request = new HttpRequestMessage(method, target) { Headers = { Authorization = authorization } };
        request.Headers.Accept.ParseAdd("*/*");
        return await http.SendAsync(request, cancel);
    }

    [GeneratedRegex("(\\w+)=\"([^\"]*)\"", RegexOptions.CultureInvariant)]
    private static partial Regex Field();
}
