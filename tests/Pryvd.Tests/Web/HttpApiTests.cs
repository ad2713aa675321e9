using System.Net;
using System.Text;
using System.Text.Json;
using Pryvd.Api;
using Pryvd.Hosting;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Web;

/// <summary>The JSON API. The local socket identifies the caller and allows everything; the port allows only reads.</summary>
public sealed class HttpApiTests(WebNode web) : IClassFixture<WebNode>
{
    [Fact]
    public async Task The_local_socket_takes_gRPC_and_HTTP_side_by_side()
    {
        var written = await PostAsync("Vars/SetVars", """{"vars":[{"key":"side","json":"1"}]}""");
        Assert.Equal(HttpStatusCode.OK, written.StatusCode);

        Assert.Equal(
            "1",
            (await web.Node.Vars.GetVarAsync(new Pryv.V1.GetVarRequest { Key = "side" }, TestCalls.WithDeadline)).Var.Json
        );
        Assert.Equal(
            "1",
            (await GetAsync(web.Socket, "Vars/GetVar?key=side")).GetProperty("var").GetProperty("json").GetString()
        );
        Assert.Contains(web.Node.Log.InCategory(LogCategory.Audit), line =>
            line.Contains("var/cluster/side by uid " + Libc.EffectiveUser(), StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task The_port_changes_nothing_and_shows_no_secret()
    {
        await PostAsync("Vars/SetVars", """{"vars":[{"key":"password","json":"\"open sesame\"","secret":true}]}""");

        Assert.Contains("open sesame", await web.Socket.GetStringAsync("v1/Vars/ListVars?reveal=true"), StringComparison.Ordinal);
        Assert.DoesNotContain("open sesame", await web.Port.GetStringAsync("v1/Vars/ListVars"), StringComparison.Ordinal);
        await RefusedAsync(HttpStatusCode.Forbidden, "local socket", web.Port.GetAsync("v1/Vars/ListVars?reveal=true"));
        await RefusedAsync(
            HttpStatusCode.Forbidden,
            "local socket",
            web.Port.PostAsync("v1/Vars/SetVars", new StringContent("{}"))
        );
        await RefusedAsync(HttpStatusCode.MethodNotAllowed, "called with POST", web.Port.GetAsync("v1/Snapshots/SaveSnapshot"));
    }

    [Theory]
    [InlineData("v1/Nodes/ListNode", HttpStatusCode.NotFound, "Did you mean 'Nodes/ListNodes'?")]
    [InlineData("v1/Artifacts/PutArtifact", HttpStatusCode.NotFound, "There is no method")]
    [InlineData("v1/%2e%2e/Nodes", HttpStatusCode.NotFound, "was not found")]
    [InlineData("pryv.v1.Nodes/ListNodes", HttpStatusCode.NotFound, "the API at /v1")]
    [InlineData("v1/Cluster/Leave", HttpStatusCode.MethodNotAllowed, "called with POST")]
    [InlineData("v1/Nodes/ListNodes?stale=true", HttpStatusCode.BadRequest, "Valid parameters: mode.stale")]
    [InlineData("v1/Nodes/ListNodes?mode.stale=perhaps", HttpStatusCode.BadRequest, "not a valid ListNodesRequest")]
    [InlineData("v1/Events/ListEvents?limit=many", HttpStatusCode.BadRequest, "not a valid ListEventsRequest")]
    [InlineData("v1/Components/GetComponent?name=nothing", HttpStatusCode.NotFound, "There is no project 'nothing'")]
    [InlineData("v1/Events/WatchEvents?since=x", HttpStatusCode.BadRequest, "not a valid position")]
    public async Task An_invalid_request_gets_the_reason(string path, HttpStatusCode status, string reason)
    {
        await RefusedAsync(status, reason, web.Socket.GetAsync(path));
        await RefusedAsync(status, reason, web.Port.GetAsync(path));
    }

    [Theory]
    [InlineData("{")]
    [InlineData("[1]")]
    [InlineData("""{"vars":7}""")]
    [InlineData("""{"nothing":"known"}""")]
    public async Task An_invalid_body_gets_the_reason(string body) =>
        await RefusedAsync(HttpStatusCode.BadRequest, "not a valid SetVarsRequest", PostAsync("Vars/SetVars", body));

    [Fact]
    public async Task An_oversized_body_is_refused_and_not_logged_as_an_internal_error()
    {
        // Uses Expect: 100-continue, because otherwise the server may close the connection while the client is still sending.
        using var request = new HttpRequestMessage(HttpMethod.Post, "v1/Vars/SetVars")
        {
            Content = new StringContent(new string(' ', (8 << 20) + 1)),
            Headers = { ExpectContinue = true },
        };
        await RefusedAsync(HttpStatusCode.BadRequest, "The request cannot be read", web.Socket.SendAsync(request));
        Assert.DoesNotContain(web.Node.Log.Lines, line => line.Contains("BadHttpRequestException", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("Host", "evil.example")]
    [InlineData("Host", "10.0.0.1:7412")]
    [InlineData("Origin", "http://evil.example")]
    [InlineData("Origin", "null")]
    [InlineData("Origin", "http://localhost:3000")]
    [InlineData("Sec-Fetch-Site", "cross-site")]
    [InlineData("Sec-Fetch-Site", "same-site")]
    public async Task Cross_site_requests_and_foreign_host_names_are_refused(string header, string value)
    {
        foreach (var client in new[] { web.Socket, web.Port })
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, "v1/Cluster/GetStatus")
            {
                Headers = { { header, value } },
            };
            await RefusedAsync(HttpStatusCode.Forbidden, "PERMISSION_DENIED", client.SendAsync(request));
        }
    }

    [Fact]
    public async Task Same_origin_requests_are_accepted_through_a_forwarded_port()
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "v1/Cluster/GetStatus")
        {
            Headers =
            {
                { "Host", "localhost:8080" },
                { "Origin", "http://localhost:8080" },
                { "Sec-Fetch-Site", "same-origin" },
            },
        };

        Assert.Equal(HttpStatusCode.OK, (await web.Port.SendAsync(request)).StatusCode);
    }

    [Fact]
    public async Task A_stream_is_lines_of_JSON_and_ends_with_the_reason()
    {
        var own = new WebNode();
        await own.InitializeAsync();
        using var lines = new StreamReader(await own.Port.GetStreamAsync("v1/Events/WatchEvents?subject=var/"));
        await own.Node.Vars.SetVarsAsync(TestCalls.Set("", "seen", "1"), TestCalls.WithDeadline);
        Assert.Equal("var/cluster/seen", Parse(await lines.ReadLineAsync()).GetProperty("subject").GetString());

        var last = lines.ReadLineAsync();
        await own.DisposeAsync();

        Assert.Equal(
            "UNAVAILABLE",
            Parse(await last.WaitAsync(Within.DefaultTimeout)).GetProperty("error").GetProperty("code").GetString()
        );
    }

    [Fact]
    public async Task An_idle_stream_sends_keep_alive_lines_on_request()
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "v1/Events/WatchEvents?subject=var/")
        {
            Headers = { { "Pryvd-Pulse", "1" } },
        };
        using var reply = await web.Port.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await reply.Content.ReadAsStreamAsync());

        Assert.Equal("", await lines.ReadLineAsync().WaitAsync(Within.DefaultTimeout));
        await web.Node.Vars.SetVarsAsync(TestCalls.Set("", "pulse", "1"), TestCalls.WithDeadline);

        string? line;
        while ((line = await lines.ReadLineAsync().WaitAsync(Within.DefaultTimeout)) == "") { }

        Assert.Equal("var/cluster/pulse", Parse(line).GetProperty("subject").GetString());
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_client_that_stops_reading_is_disconnected()
    {
        var own = new WebNode { Limits = new WatchLimits(1, TimeSpan.FromSeconds(3)) };
        await own.InitializeAsync();
        var value = $"\"{new string('x', 200_000)}\"";
        foreach (var key in Enumerable.Range(0, 10))
        {
            await own.Node.Vars.SetVarsAsync(TestCalls.Set("", $"k{key}", value), TestCalls.WithDeadline);
        }

        await using var slow = await own.ConnectAsync();
        await slow.WriteAsync(Encoding.ASCII.GetBytes("GET /v1/Vars/WatchVars HTTP/1.1\r\nHost: localhost\r\n\r\n"));
        await slow.ReadExactlyAsync(new byte[1]);
        await RefusedAsync(
            HttpStatusCode.TooManyRequests,
            "already serves 1 watches",
            own.Socket.GetAsync("v1/Events/WatchEvents")
        );

        await Within.UntilAsync(async () =>
        {
            using var next = await own.Socket.GetAsync("v1/Events/WatchEvents", HttpCompletionOption.ResponseHeadersRead);
            return next.StatusCode == HttpStatusCode.OK;
        });
        await own.DisposeAsync();
    }

    [Fact]
    public async Task The_description_is_valid_OpenAPI_and_names_every_method()
    {
        var text = await web.Port.GetStringAsync("openapi.json");
        var read = Microsoft.OpenApi.OpenApiDocument.Parse(text, "json");

        Assert.Empty(read.Diagnostic!.Errors);
        Assert.Empty(read.Diagnostic.Warnings);
        Assert.Equal(
            (await GetAsync(web.Socket, ""))
                .GetProperty("methods")
                .EnumerateArray()
                .Select(method => method.GetProperty("path").GetString()!),
            read.Document!.Paths.Keys
        );
        Assert.Equal(text, await web.Socket.GetStringAsync("openapi.json"));
        var nodes = read.Document.Components!.Schemas!["ListNodesReply"].Properties!["nodes"];
        Assert.Contains("address", nodes.Items!.Properties!.Keys);
    }

    private static async Task RefusedAsync(HttpStatusCode status, string reason, Task<HttpResponseMessage> call)
    {
        using var reply = await call;
        var text = await reply.Content.ReadAsStringAsync();
        Assert.True(reply.StatusCode == status, $"{reply.StatusCode}: {text}");
        Assert.Contains(reason, text, StringComparison.Ordinal);
        Assert.NotEmpty(Parse(text).GetProperty("error").GetProperty("message").GetString()!);
    }

    private static async Task<JsonElement> GetAsync(HttpClient client, string call) =>
        Parse(await client.GetStringAsync("v1/" + call));

    private static JsonElement Parse(string? json) => JsonDocument.Parse(json!).RootElement;

    private Task<HttpResponseMessage> PostAsync(string method, string body) =>
        web.Socket.PostAsync("v1/" + method, new StringContent(body));
}
