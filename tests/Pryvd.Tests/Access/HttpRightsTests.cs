using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Google.Protobuf.Reflection;
using Pryvd.Membership;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Api;
using Pryvd.Tests.Web;

namespace Pryvd.Tests.Access;

/// <summary>G6: each API method accepts the callers that the manual lists, and rejects all others.</summary>
public sealed class HttpRightsTests(WebNode web) : IClassFixture<WebNode>
{
    private const string InvalidJson = "[";

    /// <summary>A group id that has no members.</summary>
    private const string Group = "64201";

    [Fact]
    public void Each_method_has_a_verb_that_says_whether_it_changes_something() =>
        Assert.Empty(RightsTable.Methods.Where(method => !MethodAccess.IsKnown(method.Name)).Select(RightsTable.PathOf));

    [Fact]
    public Task The_local_socket_allows_its_owner_everything() => AssertRightsAsync("local socket: root", web.Socket, null);

    [Fact]
    public Task The_port_without_tokens_allows_reading_everything_but_secrets() =>
        AssertRightsAsync("HTTP on loopback: everybody on the machine", web.Port, null);

    [Fact]
    public async Task A_token_grants_the_rights_on_its_line_of_the_token_file()
    {
        using var files = new TokenFiles();
        await using var node = await TestNode.InitAsync(withPort: true, callers: files.Callers());
        using var client = TokenFiles.ClientOf(node);

        await AssertRightsAsync("HTTP with TLS: a token to `read`", client, TokenFiles.Reader);
        await AssertRightsAsync("HTTP with TLS: a token to `operate`", client, TokenFiles.Operator);
        await AssertRightsAsync("HTTP with TLS: everybody else", client, null);
    }

    [RootFact]
    public async Task Other_users_of_the_machine_need_the_group_of_the_local_socket()
    {
        Directory.GetParent(web.Node.Socket)!.UnixFileMode |= UnixFileMode.OtherExecute;
        await RunAsync("chgrp", [Group, web.Node.Socket], "");

        await AssertRightsOfLocalUserAsync("local socket: members of the group `pryvd`", "--groups", Group);
        await AssertRightsOfLocalUserAsync("local socket: other users", "--clear-groups");
    }

    /// <summary>
    /// Calls every method with an invalid request, so that nothing is executed. Authorized callers get a parse error, and all
    /// others are rejected before parsing.
    /// </summary>
    private static async Task AssertRightsAsync(string caller, HttpClient client, string? token)
    {
        var rights = RightsTable.For(caller);
        foreach (var method in RightsTable.Methods.Where(method => !method.IsClientStreaming))
        {
            var changes = MethodAccess.IsWrite(method.Name);
            Assert.True(
                await IsAuthorizedAsync(client, method, changes, token) == (changes ? rights.Change : rights.Read),
                $"{caller}, {RightsTable.PathOf(method)}"
            );
            if (RightsTable.HasReveal(method))
            {
                Assert.True(
                    await IsAuthorizedAsync(client, method, "?reveal=true", token) == rights.Secrets,
                    $"{caller}, {RightsTable.PathOf(method)} with reveal"
                );
            }
        }

        Assert.True(RightsTable.Methods.Count(RightsTable.HasReveal) >= 4);
    }

    private static Task<bool> IsAuthorizedAsync(HttpClient client, MethodDescriptor method, bool changes, string? token) =>
        changes
            ? SendAsync(
                client,
                new HttpRequestMessage(HttpMethod.Post, $"v1/{RightsTable.PathOf(method)}")
                {
                    Content = new StringContent(InvalidJson, Encoding.UTF8, "application/json"),
                },
                token
            )
            : IsAuthorizedAsync(client, method, "?no.such=field", token);

    private static Task<bool> IsAuthorizedAsync(HttpClient client, MethodDescriptor method, string query, string? token) =>
        SendAsync(client, new HttpRequestMessage(HttpMethod.Get, $"v1/{RightsTable.PathOf(method)}{query}"), token);

    private static async Task<bool> SendAsync(HttpClient client, HttpRequestMessage request, string? token)
    {
        using (request)
        {
            request.Headers.Authorization = token is null ? null : new AuthenticationHeaderValue("Bearer", token);
            using var reply = await client.SendAsync(request);
            return reply.StatusCode is not (HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized);
        }
    }

    /// <summary>Calls every method as a local user other than root.</summary>
    private async Task AssertRightsOfLocalUserAsync(string caller, params string[] groups)
    {
        var rights = RightsTable.For(caller);
        var methods = RightsTable.Methods.Where(method => !method.IsClientStreaming).ToList();
        var config = string.Join(
            "next\n",
            methods.Select(method =>
                $"""
                    url = "http://localhost/v1/{RightsTable.PathOf(method)}{QueryOf(method)}"
                    {(MethodAccess.IsWrite(method.Name) ? $"data = \"{InvalidJson}\"" : "")}
                    unix-socket = "{web.Node.Socket}"
                    output = "/dev/null"
                    write-out = "%{"{http_code}"}\n"
                    silent

                    """
            )
        );
        var output = await RunAsync(
            "setpriv",
            ["--reuid", "64202", "--regid", "64202", .. groups, "curl", "--config", "-"],
            config
        );

        var codes = output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(methods.Count, codes.Length);
        foreach (var (method, code) in methods.Zip(codes))
        {
            var isAllowed = IsAllowed(method);
            Assert.True(isAllowed == code is not ("000" or "401" or "403"), $"{caller}, {RightsTable.PathOf(method)}: {code}");
        }

        static string QueryOf(MethodDescriptor method)
        {
            if (MethodAccess.IsWrite(method.Name))
            {
                return "";
            }

            return RightsTable.HasReveal(method) ? "?reveal=true" : "?no.such=field";
        }

        bool IsAllowed(MethodDescriptor method)
        {
            if (MethodAccess.IsWrite(method.Name))
            {
                return rights.Change;
            }

            return RightsTable.HasReveal(method) ? rights.Secrets : rights.Read;
        }
    }

    private static async Task<string> RunAsync(string program, IEnumerable<string> arguments, string input)
    {
        using var process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true }
        )!;
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        var output = await process.StandardOutput.ReadToEndAsync().WaitAsync(Within.DefaultTimeout);
        await process.WaitForExitAsync().WaitAsync(Within.DefaultTimeout);
        return output;
    }
}
