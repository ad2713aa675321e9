using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Api;

/// <summary>O1: tests discovery on a real node, from a file that lists machines to what an operator sees.</summary>
public sealed class DiscoveryTests(OneNode cluster) : IClassFixture<OneNode>, IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private TestNode Node => cluster.Node;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Machines_are_listed_commissioned_by_a_rule_and_kept_when_their_source_is_gone()
    {
        var path = _folder.In("machines");
        await File.WriteAllTextAsync(path, "n1 10.0.0.1\nweb-1 10.0.0.7 disk=ssd\ndb-1\n");
        await SetAsync(
            "hosts",
            $$"""{"file": "{{path}}", "every": "1s", "commission": [{"name": "web-*", "group": "web", "tags": {"role": "web"} }]}"""
        );

        await Within.UntilAsync(async () => (await MachinesAsync("hosts")).Any(machine => machine.Commissioned));
        var found = await MachinesAsync("hosts");
        Assert.Equal(
            [("db-1", "", false), ("web-1", "web", true)],
            found.Select(machine => (machine.Name, machine.Group, machine.Commissioned))
        );
        Assert.Equal(new Dictionary<string, string> { ["disk"] = "ssd", ["role"] = "web" }, found[1].Tags.ToDictionary());
        Assert.Contains(
            "is listed by the discovery source hosts",
            (
                await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
                    await Node.Nodes.GetNodeAsync(new GetNodeRequest { Node = "db-1" }, TestCalls.WithDeadline)
                )
            )
                .Status
                .Detail,
            StringComparison.Ordinal
        );

        File.Delete(path);
        await Within.UntilAsync(() => Node.Session.Store.Read().State.Sources["hosts"].Error.Length > 0);
        Assert.Equal(found, await MachinesAsync("hosts"));
        Assert.Contains(Node.Log.Lines, line => line.Contains("Discovery source \\\"hosts\\\"", StringComparison.Ordinal));

        await File.WriteAllTextAsync(path, "web-1\n");
        await Within.UntilAsync(async () =>
            (await MachinesAsync("hosts")).Any(machine => machine is { Name: "n1", Joined: true, MissingSinceMs: > 0 })
        );
        Assert.Equal(
            "ready",
            (await Node.Nodes.ListNodesAsync(new ListNodesRequest(), TestCalls.WithDeadline)).Nodes.Single().State
        );

        await Node.Vars.DeleteVarAsync(
            new DeleteVarRequest { Scope = "cluster", Key = "pryvd.discovery.hosts" },
            TestCalls.WithDeadline
        );
        await Within.UntilAsync(async () => (await MachinesAsync("hosts")).Count == 0);
    }

    [Fact]
    public async Task A_source_that_stays_broken_is_retried_and_reported_once()
    {
        using var broken = new TcpListener(IPAddress.Loopback, 0);
        broken.Start();
        await SetAsync("broken", $$"""{"http": "http://{{broken.LocalEndpoint}}/", "every": "1s"}""");

        // The client may retry a lost connection immediately, so four connections do not always mean four polls.
        for (var connections = 0; connections < 4 || (await EventsAsync()).Count == 0; connections++)
        {
            (await broken.AcceptTcpClientAsync().WaitAsync(Within.DefaultTimeout)).Dispose();
        }

        Assert.Equal("source.problem", Assert.Single(await EventsAsync()).Kind);
        Assert.Single(Node.Log.Lines, line => line.Contains("Discovery source \\\"broken\\\"", StringComparison.Ordinal));

        async Task<IReadOnlyList<Event>> EventsAsync() =>
            (
                await Node.Events.ListEventsAsync(new ListEventsRequest { Subject = "source/broken" }, TestCalls.WithDeadline)
            ).Events;
    }

    private async Task SetAsync(string name, string json) =>
        await Node.Vars.SetVarsAsync(TestCalls.Set("cluster", "pryvd.discovery." + name, json), TestCalls.WithDeadline);

    private async Task<List<Machine>> MachinesAsync(string source) =>
        [
            .. (await Node.Nodes.ListNodesAsync(new ListNodesRequest(), TestCalls.WithDeadline)).Machines.Where(machine =>
                machine.Source == source
            ),
        ];
}
