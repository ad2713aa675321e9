using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text.Json;

namespace Pryvd.Examples.Registry;

/// <summary>The core that holds a user, and its URL.</summary>
internal sealed record UserCore(string Id, string Url);

/// <summary>
/// Looks up users in the cluster, which also assigns new users to cores. The local daemon answers lookups from its own state,
/// even without a leader. This class uses JSON over HTTP on the local socket; gRPC would work too.
/// </summary>
internal sealed class UserDirectory(string socket) : IDisposable
{
    private const string Component = "core";

    private readonly HttpClient _cluster = new(
        new SocketsHttpHandler
        {
            ConnectCallback = async (_, cancel) =>
            {
                var connection = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await connection.ConnectAsync(new UnixDomainSocketEndPoint(socket), cancel);
                return new NetworkStream(connection, ownsSocket: true);
            },
        }
    )
    {
        BaseAddress = new Uri("http://localhost/v1/Users/"),
        Timeout = TimeSpan.FromSeconds(5),
    };

    /// <summary>Returns null if the user does not exist.</summary>
    public async Task<UserCore?> FindAsync(string user, CancellationToken cancel)
    {
        using var answer = await _cluster.GetAsync(
            new Uri($"GetUser?component={Component}&name={Uri.EscapeDataString(user)}", UriKind.Relative),
            cancel
        );
        if (answer.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }

        answer.EnsureSuccessStatusCode();
        var home = (await answer.Content.ReadFromJsonAsync<JsonElement>(cancel)).GetProperty("homes")[0];
        var url = new UriBuilder(
            Uri.UriSchemeHttp,
            home.GetProperty("address").GetString(),
            home.GetProperty("ports").GetProperty("http").GetInt32()
        );
        return new UserCore(
            home.GetProperty("user").GetProperty("instance").GetString()!,
            url.Uri.GetLeftPart(UriPartial.Authority)
        );
    }

    /// <summary>Assigns a new user to a core and creates the user there. Safe to retry. Returns null if no core is available.</summary>
    public async Task<UserCore?> CreateAsync(string user, CancellationToken cancel)
    {
        var request = new
        {
            component = Component,
            skipKnown = true,
            users = new[] { new { name = user } },
        };
        using var added = await _cluster.PostAsJsonAsync(new Uri("AddUsers", UriKind.Relative), request, cancel);
        if (!added.IsSuccessStatusCode || await FindAsync(user, cancel) is not { } core)
        {
            return null;
        }

        using var http = new HttpClient { Timeout = _cluster.Timeout };
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", Password.Current);
        using var made = await http.PutAsync(new Uri($"{core.Url}/users/{Uri.EscapeDataString(user)}"), null, cancel);
        return made.IsSuccessStatusCode ? core : null;
    }

    public void Dispose() => _cluster.Dispose();
}
