using System.Net;
using System.Net.Http.Headers;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>The examples core and registry serve no request from another machine without a password.</summary>
public sealed class ExamplePasswordTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Password = "open-sesame";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Forwarded_requests_are_refused_until_a_password_is_set_and_then_every_request_needs_it()
    {
        await Nodes.FormOneAsync();

        // The registry is stopped when its lease expires, which a busy machine must not cause.
        (await Nodes[0].Cli("var", "set", "pryvd.dead_timeout_ms=20000")).Ok();
        var (coreFile, registryFile) = (ExampleTests.Example("core"), ExampleTests.Example("registry"));
        (await Nodes[0].Cli("component", "apply", coreFile, registryFile, "--yes", "--timeout", "50s")).Ok();
        var registry = await UserUrlAsync("registry");
        Uri[] urls = [await UserUrlAsync("core"), registry];
        foreach (var url in urls)
        {
            Assert.Equal(HttpStatusCode.Unauthorized, await PutAsync(url, isForwarded: true));
        }

        (await Nodes[0].Cli("var", "set", "--secret", $"example.password={Password}")).Ok();

        foreach (var url in urls)
        {
            await Until.Holds(
                "a local request needs the password",
                async () => await PutAsync(url, isForwarded: false) == HttpStatusCode.Unauthorized,
                Timeout
            );
            Assert.Equal(HttpStatusCode.Unauthorized, await PutAsync(url, isForwarded: true, "wrong"));
        }

        await Until.Holds(
            "the registry creates the user on a core",
            async () => await PutAsync(registry, isForwarded: true, Password) == HttpStatusCode.OK,
            Timeout
        );
    }

    private async Task<Uri> UserUrlAsync(string component)
    {
        var shown = (await Nodes[0].CliJson("component", "show", component)).Ok().Json;
        var port = shown.GetProperty("component").GetProperty("instances")[0].GetProperty("ports").GetProperty("http").GetInt32();
        return new Uri($"http://{Nodes[0].Listen.Address}:{port}/users/ada");
    }

    private static async Task<HttpStatusCode> PutAsync(Uri url, bool isForwarded, string? password = null)
    {
        using var http = new HttpClient { Timeout = Timeout };
        using var request = new HttpRequestMessage(HttpMethod.Put, url);
        request.Headers.Authorization = password is null ? null : new AuthenticationHeaderValue("Bearer", password);
        if (isForwarded)
        {
            request.Headers.Add("X-Forwarded-For", "203.0.113.9");
        }

        using var reply = await http.SendAsync(request);
        return reply.StatusCode;
    }
}
