using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Google.Protobuf.Reflection;
using Pryvd.Api;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Api;
using Pryvd.Tests.Web;

namespace Pryvd.Tests.Access;

/// <summary>G6: each API method accepts the callers that the manual lists, and rejects all others.</summary>
public sealed class HttpRightsTests(WebNode web) : IClassFixture<WebNode>
{
    private const string NoRequest = "[";

    /// <summary>A group id that has no members.</summary>
    private const string Group = "64201";

    [Fact]
    public void Each_method_has_a_verb_that_says_whether_it_changes_something() =>
        Assert.Empty(RightsTable.Methods.Where(method => !Acts.IsKnown(method.Name)).Select(RightsTable.PathOf));

    [Fact]
    public Task The_local_socket_takes_everything_from_its_owner() => HoldsAsync("local socket: root", web.Socket, null);

    [Fact]
    public Task The_port_without_tokens_shows_what_is_no_secret() => HoldsAsync("HTTP on loopback: everybody on the machine", web.Port, null);

    [Fact]
    public async Task Tokens_open_what_their_line_says()
    {
        using var files = new TokenFiles();
        await using var node = await TestNode.InitAsync(withPort: true, callers: files.Callers());
        using var client = TokenFiles.ClientOf(node);

        await HoldsAsync("HTTP with TLS: a token to `read`", client, TokenFiles.Reader);
        await HoldsAsync("HTTP with TLS: a token to `operate`", client, TokenFiles.Operator);
        await HoldsAsync("HTTP with TLS: everybody else", client, null);
    }

    [RootFact]
    public async Task Other_users_of_the_machine_need_the_group_of_the_local_socket()
    {
        Directory.GetParent(web.Node.Socket)!.UnixFileMode |= UnixFileMode.OtherExecute;
        await RunAsync("chgrp", [Group, web.Node.Socket], "");

        await HoldsForAsync("local socket: members of the group `pryvd`", "--groups", Group);
        await HoldsForAsync("local socket: other users", "--clear-groups");
    }

    /// <summary>
    /// Calls every method with an invalid request, so that nothing is executed. Authorized callers get a parse error, and all
    /// others are rejected before parsing.
    /// </summary>
    private static async Task HoldsAsync(string who, HttpClient door, string? token)
    {
        var rights = RightsTable.Of(who);
        foreach (var method in RightsTable.Methods.Where(method => !method.IsClientStreaming))
        {
            var changes = Acts.Changes(method.Name);
            Assert.True(await IsLetInAsync(door, method, changes, token) == (changes ? rights.Change : rights.Look), $"{who}, {RightsTable.PathOf(method)}");
            if (RightsTable.HasReveal(method))
            {
                Assert.True(await IsLetInAsync(door, method, "?reveal=true", token) == rights.Secrets, $"{who}, {RightsTable.PathOf(method)} with reveal");
            }
        }

        Assert.True(RightsTable.Methods.Count(RightsTable.HasReveal) >= 4);
    }

    private static Task<bool> IsLetInAsync(HttpClient door, MethodDescriptor method, bool changes, string? token) => changes
        ? AskAsync(door, new HttpRequestMessage(HttpMethod.Post, $"v1/{RightsTable.PathOf(method)}") { Content = new StringContent(NoRequest, Encoding.UTF8, "application/json") }, token)
        : IsLetInAsync(door, method, "?no.such=field", token);

    private static Task<bool> IsLetInAsync(HttpClient door, MethodDescriptor method, string query, string? token) =>
        AskAsync(door, new HttpRequestMessage(HttpMethod.Get, $"v1/{RightsTable.PathOf(method)}{query}"), token);

    private static async Task<bool> AskAsync(HttpClient door, HttpRequestMessage request, string? token)
    {
        using (request)
        {
            request.Headers.Authorization = token is null ? null : new AuthenticationHeaderValue("Bearer", token);
            using var reply = await door.SendAsync(request);
            return reply.StatusCode is not (HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized);
        }
    }

    /// <summary>Calls every method as a local user other than root.</summary>
    private async Task HoldsForAsync(string who, params string[] groups)
    {
        var rights = RightsTable.Of(who);
        var methods = RightsTable.Methods.Where(method => !method.IsClientStreaming).ToList();
        var config = string.Join("next\n", methods.Select(method => $"""
            url = "http://localhost/v1/{RightsTable.PathOf(method)}{QueryOf(method)}"
            {(Acts.Changes(method.Name) ? $"data = \"{NoRequest}\"" : "")}
            unix-socket = "{web.Node.Socket}"
            output = "/dev/null"
            write-out = "%{"{http_code}"}\n"
            silent

            """));
        var said = await RunAsync("setpriv", ["--reuid", "64202", "--regid", "64202", .. groups, "curl", "--config", "-"], config);

        var codes = said.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(methods.Count, codes.Length);
        foreach (var (method, code) in methods.Zip(codes))
        {
            var isAllowed = IsAllowed(method);
            Assert.True(isAllowed == code is not ("000" or "401" or "403"), $"{who}, {RightsTable.PathOf(method)}: {code}");
        }

        static string QueryOf(MethodDescriptor method)
        {
            if (Acts.Changes(method.Name))
            {
                return "";
            }

            return RightsTable.HasReveal(method) ? "?reveal=true" : "?no.such=field";
        }

        bool IsAllowed(MethodDescriptor method)
        {
            if (Acts.Changes(method.Name))
            {
                return rights.Change;
            }

            return RightsTable.HasReveal(method) ? rights.Secrets : rights.Look;
        }
    }

    private static async Task<string> RunAsync(string program, IEnumerable<string> arguments, string input)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        var output = await process.StandardOutput.ReadToEndAsync().WaitAsync(Within.Patience);
        await process.WaitForExitAsync().WaitAsync(Within.Patience);
        return output;
    }
}
