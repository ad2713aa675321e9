using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Pryvd.ServiceDns;
using Pryvd.Tests.Api;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.ServiceDns;

/// <summary>T2: queries the host names of routes with dig.</summary>
public sealed partial class DigTests : IAsyncLifetime
{
    private const int Many = 60;

    private readonly IPEndPoint _address = FreePort();
    private TestNode _node = null!;
    private DnsServer _port = null!;

    public async Task InitializeAsync()
    {
        _node = await TestNode.InitAsync();
        _port = DnsServer.Open(_address, _node.Host, _node.Log.Log);
        await HealthyInstance.PutAsync(_node, "core", "routes: { core.example: http, deep.core.example: http }", 21_000);
        await HealthyInstance.PutAsync(_node, "many", "routes: { many.example: http }", 22_000, Many);
        await new Pryv.V1.Components.ComponentsClient(_node.Channel).ApplyComponentsAsync(
            new Pryv.V1.ApplyComponentsRequest
            {
                Files =
                {
                    new Pryv.V1.ComponentFile
                    {
                        Name = "x",
                        Yaml = "component: ill\ncommand: [x]\nports: { http: auto }\nroutes: { ill.example: http }",
                    },
                },
            },
            TestCalls.WithDeadline
        );

        // The name table may lag briefly behind the state.
        await Within.UntilAsync(async () => (await DigAsync("ill.example")).Contains("NOERROR", StringComparison.Ordinal));
    }

    public async Task DisposeAsync()
    {
        await _port.DisposeAsync();
        await _node.DisposeAsync();
    }

    [ProgramFact("dig")]
    public async Task A_host_name_has_addresses_and_services_and_other_names_are_denied_as_they_should_be()
    {
        Assert.Equal(["core.example. 1 IN A 127.0.0.1"], Records(await DigAsync("core.example")));
        Assert.Equal(["CORE.example. 1 IN A 127.0.0.1"], Records(await DigAsync("CORE.example")));
        Assert.Equal(
            ["core.example. 1 IN SRV 0 0 21000 n1.core.example.", "n1.core.example. 1 IN A 127.0.0.1"],
            Records(await DigAsync("core.example", "SRV"))
        );
        Assert.Equal(
            "_http._tcp.core.example. 1 IN SRV 0 0 21000 n1.core.example.",
            Records(await DigAsync("_http._tcp.core.example", "SRV"))[0]
        );
        Assert.Equal(["n1.core.example. 1 IN A 127.0.0.1"], Records(await DigAsync("n1.core.example")));

        await DeniedAsync("NOERROR", "core.example. 1 IN SOA", "core.example", "AAAA");
        await DeniedAsync("NOERROR", "core.example. 1 IN SOA", "_tcp.core.example", "SRV");
        await DeniedAsync("NOERROR", "ill.example. 1 IN SOA", "ill.example", "A");
        await DeniedAsync("NXDOMAIN", "core.example. 1 IN SOA", "nobody.core.example", "A");
        await DeniedAsync("NXDOMAIN", "deep.core.example. 1 IN SOA", "a.b.deep.core.example", "A");
        foreach (var name in new[] { "example", "other.example", "notcore.example", "." })
        {
            var refused = await DigAsync(name);
            Assert.Contains("status: REFUSED", refused, StringComparison.Ordinal);
            Assert.Empty(Records(refused));
        }
    }

    [ProgramFact("dig")]
    public async Task Wildcards_users_and_TXT_records_are_answered_too()
    {
        await HealthyInstance.PutAsync(
            _node,
            "home",
            "routes: { '*.wild.example': http, '{user}.people.example': http }",
            23_000
        );
        await new Pryv.V1.Users.UsersClient(_node.Channel).AddUsersAsync(
            new Pryv.V1.AddUsersRequest
            {
                Component = "home",
                Users =
                {
                    new Pryv.V1.NewUser { Name = "ana", Instance = "home/0" },
                },
            },
            TestCalls.WithDeadline
        );
        await new Pryv.V1.Vars.VarsClient(_node.Channel).SetVarsAsync(
            new Pryv.V1.SetVarsRequest
            {
                Scope = "cluster",
                Vars =
                {
                    new Pryv.V1.VarAssignment { Key = "dns_txt._acme-challenge.wild.example", Json = "\"one\\ntwo\"" },
                },
            },
            TestCalls.WithDeadline
        );
        await Within.UntilAsync(async () => Records(await DigAsync("_acme-challenge.wild.example", "TXT")).Count == 2);

        Assert.Equal(
            ["_acme-challenge.wild.example. 1 IN TXT \"one\"", "_acme-challenge.wild.example. 1 IN TXT \"two\""],
            Records(await DigAsync("_acme-challenge.wild.example", "TXT")).Order()
        );
        Assert.Equal(["any.wild.example. 1 IN A 127.0.0.1"], Records(await DigAsync("any.wild.example")));
        Assert.Equal(["Ana.people.example. 1 IN A 127.0.0.1"], Records(await DigAsync("Ana.people.example")));
        await DeniedAsync("NXDOMAIN", "people.example. 1 IN SOA", "nobody.people.example", "A");
    }

    [ProgramFact("dig")]
    public async Task A_reply_too_large_for_a_datagram_is_served_over_TCP()
    {
        var cut = await DigAsync("many.example", "SRV", "+ignore");
        Assert.Matches(@"flags: [a-z ]*\btc\b", cut);
        Assert.Empty(Records(cut));

        Assert.Equal(Many + 1, Records(await DigAsync("many.example", "SRV")).Count);
        Assert.Equal(Many + 1, Records(await DigAsync("many.example", "SRV", "+tcp")).Count);
    }

    [ProgramFact("dig")]
    public async Task EDNS_and_strange_questions_are_answered_as_the_standards_say()
    {
        Assert.Contains(
            "EDNS: version: 0, flags:; udp: 1232",
            await DigAsync("core.example", "A", "+edns=0"),
            StringComparison.Ordinal
        );
        Assert.DoesNotContain("EDNS", await DigAsync("core.example", "A", "+noedns"), StringComparison.Ordinal);
        Assert.Contains(
            "status: BADVERS",
            await DigAsync("core.example", "A", "+edns=1", "+noednsnegotiation"),
            StringComparison.Ordinal
        );
        Assert.Contains("status: NOTIMP", await DigAsync("core.example", "A", "+opcode=notify"), StringComparison.Ordinal);
        Assert.Contains("status: REFUSED", await DigAsync("core.example", "CH", "A"), StringComparison.Ordinal);
        Assert.Equal(
            ["core.example. 1 IN A 127.0.0.1"],
            Records(await DigAsync("core.example", "A", "+cookie", "+dnssec", "+subnet=10.0.0.0/8"))
        );
    }

    [ProgramFact("dig")]
    public async Task Idle_connections_do_not_block_a_new_query()
    {
        var idle = new List<TcpClient>();
        for (var i = 0; i < 250; i++)
        {
            idle.Add(new TcpClient());
            await idle[^1].ConnectAsync(_address);
        }

        Assert.Equal(["core.example. 1 IN A 127.0.0.1"], Records(await DigAsync("core.example", "A", "+tcp", "+time=5")));
        idle.ForEach(connection => connection.Dispose());
    }

    private async Task DeniedAsync(string status, string authority, string name, string type)
    {
        var reply = await DigAsync(name, type);
        Assert.Contains($"status: {status}", reply, StringComparison.Ordinal);
        Assert.StartsWith(authority, Assert.Single(Records(reply)), StringComparison.Ordinal);
    }

    private Task<string> DigAsync(string name, params string[] more) =>
        OutsideProgram.RunAsync(
            "dig",
            [
                $"@{_address.Address}",
                "-p",
                $"{_address.Port}",
                "+norecurse",
                "+tries=1",
                "+time=10",
                "+nostats",
                "+noquestion",
                name,
                .. more,
            ]
        );

    /// <summary>Returns the records of all sections, with runs of whitespace collapsed.</summary>
    private static List<string> Records(string reply) =>
        [.. reply.Split('\n').Where(line => line.Length > 0 && line[0] != ';').Select(line => Blanks().Replace(line, " "))];

    private static IPEndPoint FreePort()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return (IPEndPoint)socket.LocalEndPoint!;
    }

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();
}
