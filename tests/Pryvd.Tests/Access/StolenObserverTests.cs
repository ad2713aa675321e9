using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Tests.Api;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Tests.Access;

/// <summary>
/// G6: an observer with the tag operate=no can run its instances, and an attacker with its disk can do no more than that.
/// </summary>
public sealed class StolenObserverTests(OneNode cluster) : IClassFixture<OneNode>
{
    private const string Template = """
        files:
          - path: app.conf
            template: |
              {% assign key = "db." | append: "main" %}{{ var[key] }}
        """;

    private TestNode Node => cluster.Node;

    [Fact]
    public async Task A_read_only_observer_decrypts_only_the_secrets_of_its_instances_and_changes_nothing()
    {
        await using var observer = await TestNode.StartAsync("far");
        await JoinAsync(observer, "observer");
        foreach (var key in new[] { "db.main", "token", "other" })
        {
            await Node.Vars.SetVarsAsync(TestCalls.Set("", key, $"\"of {key}\"", secret: true), TestCalls.WithDeadline);
        }

        await HealthyInstance.PutAsync(
            Node,
            "web",
            $"environment: {{ TOKEN: \"${{var.token}}\" }}\n{Template}",
            21_000,
            on: "far"
        );
        Assert.Equal("\"of other\"", await RevealAsync(observer, "other"));

        await Node.Nodes.TagNodeAsync(new TagNodeRequest { Node = "far", Set = { ["operate"] = "no" } }, TestCalls.WithDeadline);
        await Within.UntilAsync(() => !observer.Session.Store.Read().State.Nodes.FindActive("far")!.MayOperate());
        Assert.Equal("\"of token\"", await OpenAsync(observer, "token"));
        Assert.Equal("\"of db.main\"", await OpenAsync(observer, "db.main"));
        Assert.Contains(
            "Node far may not read cluster:other",
            (await TestCalls.AssertRejectedAsync(StatusCode.PermissionDenied, () => OpenAsync(observer, "other"))).Status.Detail,
            StringComparison.Ordinal
        );
        await ClientsSeeNoSecretsAsync(observer);
        await ClientsCannotChangeLocalInstancesAsync(observer);
        Assert.Contains(
            "Use another node",
            (
                await TestCalls.AssertRejectedAsync(StatusCode.PermissionDenied, async () =>
                    await observer.Vars.SetVarsAsync(TestCalls.Set("", "x", "1"), TestCalls.WithDeadline)
                )
            )
                .Status
                .Detail,
            StringComparison.Ordinal
        );
        await TestCalls.AssertRejectedAsync(StatusCode.PermissionDenied, async () =>
            await observer.Tokens.CreateTokenAsync(new CreateTokenRequest(), TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.PermissionDenied, async () =>
            await observer.Nodes.TagNodeAsync(new TagNodeRequest { Node = "far", Remove = { "operate" } }, TestCalls.WithDeadline)
        );
        var candidate = new RejoinRequest
        {
            NodeId = observer.Session.NodeId,
            NewMember = "abc",
            Address = observer.Host.Address,
            Candidate = true,
        };
        await TestCalls.AssertRejectedAsync(StatusCode.PermissionDenied, () =>
            Node.Leader.AnswerAsync(
                "/pryv.internal.v1.Peer/Rejoin",
                candidate.ToByteString(),
                new Actor("far", -1, 0),
                CancellationToken.None
            )
        );

        Assert.Equal(
            "\"of token\"",
            (await Node.Vars.GetVarAsync(new GetVarRequest { Key = "token", Reveal = true }, TestCalls.WithDeadline)).Var.Json
        );
        await Node.Nodes.TagNodeAsync(new TagNodeRequest { Node = "far", Set = { ["operate"] = "yes" } }, TestCalls.WithDeadline);
        await Within.UntilAsync(() => observer.Session.Store.Read().State.Nodes.FindActive("far")!.MayOperate());
        await observer.Vars.SetVarsAsync(TestCalls.Set("", "x", "1"), TestCalls.WithDeadline);
    }

    [Fact]
    public async Task A_node_that_may_become_a_voter_cannot_be_made_read_only()
    {
        var refused = await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Nodes.TagNodeAsync(
                new TagNodeRequest { Node = "n1", Set = { ["operate"] = "no" } },
                TestCalls.WithDeadline
            )
        );
        Assert.Contains("token create --role observer", refused.Status.Detail, StringComparison.Ordinal);
        refused = await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Nodes.TagNodeAsync(
                new TagNodeRequest { Node = "n1", Set = { ["operate"] = "never" } },
                TestCalls.WithDeadline
            )
        );
        Assert.Contains("operate must be yes or no", refused.Status.Detail, StringComparison.Ordinal);
    }

    /// <summary>Decrypts a secret the way the node does for its instances.</summary>
    private static async Task<string> OpenAsync(TestNode node, string key)
    {
        var item = node.Session.Store.Read().State.Vars.Find(new VarName(VarScope.Cluster, key))!;
        return (
            await new SecretDecryptor(node.Host, node.Leader).OpenAsync(
                [item],
                new Actor("far", -1, 0),
                DateTime.UtcNow + Within.DefaultTimeout,
                CancellationToken.None
            )
        )[0];
    }

    /// <summary>No API method reveals a secret, not even one that the node decrypts for its own instances.</summary>
    private static async Task ClientsSeeNoSecretsAsync(TestNode observer)
    {
        Assert.Equal(
            new Rights(true, false, false),
            RightsTable.For("local socket of an observer with the tag `operate=no`: root and the group `pryvd`")
        );
        Assert.Equal(
            "\"***\"",
            (await observer.Vars.GetVarAsync(new GetVarRequest { Key = "token" }, TestCalls.WithDeadline)).Var.Json
        );
        var bytes = Marshallers.Create<byte[]>(item => item, item => item);
        foreach (var method in RightsTable.Methods.Where(RightsTable.HasReveal))
        {
            var reveal = (byte)(method.InputType.FindFieldByName("reveal").FieldNumber << 3);
            using var call = observer
                .Channel.CreateCallInvoker()
                .AsyncServerStreamingCall(
                    new Method<byte[], byte[]>(MethodType.ServerStreaming, method.Service.FullName, method.Name, bytes, bytes),
                    null,
                    TestCalls.WithDeadline,
                    [reveal, 1]
                );
            var refused = await TestCalls.AssertRejectedAsync(StatusCode.PermissionDenied, () =>
                call.ResponseStream.MoveNext(CancellationToken.None)
            );
            Assert.Contains("read its secrets. Use another node", refused.Status.Detail, StringComparison.Ordinal);
        }
    }

    /// <summary>Requests for local instances are not forwarded, so the observer itself must reject them.</summary>
    private static async Task ClientsCannotChangeLocalInstancesAsync(TestNode observer)
    {
        var components = new Pryv.V1.Components.ComponentsClient(observer.Channel);
        await TestCalls.AssertRejectedAsync(StatusCode.PermissionDenied, async () =>
            await components.RestartPartAsync(new RestartPartRequest { Part = "web/0/web" }, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.PermissionDenied, async () =>
            await components.DecideDataAsync(new DecideDataRequest { Instance = "web/0", Forget = true }, TestCalls.WithDeadline)
        );
        using var program = new Pryv.V1.Programs.ProgramsClient(observer.Channel).RunProgram(TestCalls.WithDeadline);
        await program.RequestStream.WriteAsync(new ProgramInput { Order = new ProgramOrder { Instance = "web/0" } });
        await TestCalls.AssertRejectedAsync(StatusCode.PermissionDenied, () =>
            program.ResponseStream.MoveNext(CancellationToken.None)
        );
    }

    private static async Task<string> RevealAsync(TestNode node, string key)
    {
        await Within.UntilAsync(() => node.Session.Store.Read().State.Vars.Find(new VarName(VarScope.Cluster, key)) is not null);
        return (await node.Vars.GetVarAsync(new GetVarRequest { Key = key, Reveal = true }, TestCalls.WithDeadline)).Var.Json;
    }

    private async Task JoinAsync(TestNode node, string role)
    {
        var token = await Node.Tokens.CreateTokenAsync(new CreateTokenRequest { Role = role }, TestCalls.WithDeadline);
        await node.Host.ChangeAsync(async () =>
        {
            await JoinFlow.RunAsync(
                node.Host,
                [HostAndPort.Parse(Node.Host.Address, 0)!],
                token.Token,
                "",
                [],
                null,
                CancellationToken.None
            );
            return true;
        });
        await Within.UntilAsync(() => node.Session.Store.Read().State.Nodes.FindActive("far") is not null);

        // No agent runs in this test, so mark the node as ready directly.
        var ready = RequestIds.Envelope("", new Actor("n1", -1, 0), "test");
        ready.ChangeNodeState = new ChangeNodeState
        {
            Node = node.Session.NodeId,
            From = "commissioning",
            To = "ready",
        };
        await LeaderCalls.ProposeAsync(Node.Session, ready);
    }
}
