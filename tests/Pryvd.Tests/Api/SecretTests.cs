using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Model;

namespace Pryvd.Tests.Api;

/// <summary>
/// A secret is encrypted before it is proposed, masked wherever it is shown, and decrypted only on request, with an audit entry.
/// </summary>
public sealed class SecretTests(OneNode cluster) : IClassFixture<OneNode>
{
    private const string Value = "s3cr3t-Zq81";

    private TestNode Node => cluster.Node;

    [Fact]
    public async Task A_secret_is_shown_only_on_request()
    {
        await Node.Vars.SetVarsAsync(TestCalls.Set("group/g", "masked", $"\"{Value}\"", secret: true), TestCalls.WithDeadline);
        await Node.Vars.SetVarsAsync(TestCalls.Set("group/g", "masked", $"\"{Value}2\"", secret: true), TestCalls.WithDeadline);
        using var watch = Node.Vars.WatchVars(
            new WatchVarsRequest { Scope = "group/g", Prefix = "masked" },
            TestCalls.WithDeadline
        );

        var shown = new IMessage[]
        {
            await Node.Vars.GetVarAsync(new GetVarRequest { Scope = "group/g", Key = "masked" }, TestCalls.WithDeadline),
            await Node.Vars.ListVarsAsync(new ListVarsRequest { Scope = "group/g" }, TestCalls.WithDeadline),
            await Node.Vars.GetVarHistoryAsync(
                new GetVarHistoryRequest { Scope = "group/g", Key = "masked" },
                TestCalls.WithDeadline
            ),
            await Node.Events.ListEventsAsync(new ListEventsRequest { Limit = 1_000 }, TestCalls.WithDeadline),
            (await watch.NextAsync(1))[0],
        };
        Assert.All(shown, reply => Assert.Contains("***", reply.ToString(), StringComparison.Ordinal));
        Assert.All(shown, reply => Assert.DoesNotContain(Value, reply.ToString(), StringComparison.Ordinal));
        Assert.DoesNotContain(Node.Log.Lines, line => line.Contains(Value, StringComparison.Ordinal));
        Assert.DoesNotContain(Files(), file => FileContains(file, Value));
    }

    [Fact]
    public async Task Previous_values_are_masked_once_a_variable_becomes_a_secret()
    {
        const string previous = "f0rm3r-Zq82";
        foreach (var key in new[] { "turned", "gone" })
        {
            await Node.Vars.SetVarsAsync(TestCalls.Set("group/t", key, $"\"{previous}\""), TestCalls.WithDeadline);
            await Node.Vars.SetVarsAsync(TestCalls.Set("group/t", key, $"\"{previous}2\"", secret: true), TestCalls.WithDeadline);
        }

        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "group/t", Key = "gone" }, TestCalls.WithDeadline);
        var shown = new List<IMessage>
        {
            await Node.Vars.GetVarHistoryAsync(
                new GetVarHistoryRequest { Scope = "group/t", Key = "turned" },
                TestCalls.WithDeadline
            ),
            await Node.Vars.GetVarHistoryAsync(
                new GetVarHistoryRequest { Scope = "group/t", Key = "gone" },
                TestCalls.WithDeadline
            ),
            await Node.Events.ListEventsAsync(
                new ListEventsRequest { Subject = "var/group/t/turned", Limit = 10 },
                TestCalls.WithDeadline
            ),
            await Node.Events.ListEventsAsync(
                new ListEventsRequest { Subject = "var/group/t/gone", Limit = 10 },
                TestCalls.WithDeadline
            ),
        };
        using var watch = Node.Events.WatchEvents(
            new WatchEventsRequest { Subject = "var/group/t/", Since = "1:0:0" },
            TestCalls.WithDeadline
        );
        shown.AddRange(await watch.NextAsync(5));

        Assert.All(shown, reply => Assert.Contains("***", reply.ToString(), StringComparison.Ordinal));
        Assert.All(shown, reply => Assert.DoesNotContain(previous, reply.ToString(), StringComparison.Ordinal));
    }

    /// <summary>
    /// This holds for every writer: a client that does not know about secrets, an import, or commissioning a node with variables.
    /// </summary>
    [Fact]
    public async Task A_secret_stays_secret_until_it_is_explicitly_made_plain()
    {
        async Task<Var> Read(string scope, string key) =>
            (await Node.Vars.GetVarAsync(new GetVarRequest { Scope = scope, Key = key }, TestCalls.WithDeadline)).Var;

        await Node.Vars.SetVarsAsync(TestCalls.Set("node/n8", "kept", $"\"{Value}\"", secret: true), TestCalls.WithDeadline);
        var again = await Node.Vars.SetVarsAsync(TestCalls.Set("node/n8", "kept", $"\"{Value}2\""), TestCalls.WithDeadline);
        Assert.Equal(
            "kept stays a secret; 'pryvd var set --plain' makes a value readable without --reveal.",
            Assert.Single(again.Notes)
        );
        Assert.True((await Read("node/n8", "kept")).Secret);

        await new Nodes.NodesClient(Node.Channel).CommissionNodeAsync(
            new CommissionNodeRequest { Name = "n8", Vars = { ["kept"] = $"\"{Value}3\"" } },
            TestCalls.WithDeadline
        );
        Assert.Equal((true, 3), ((await Read("node/n8", "kept")).Secret, (await Read("node/n8", "kept")).Version));

        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "node/n8", Key = "kept" }, TestCalls.WithDeadline);
        await Node.Vars.SetVarsAsync(TestCalls.Set("node/n8", "kept", $"\"{Value}4\""), TestCalls.WithDeadline);
        Assert.True((await Read("node/n8", "kept")).Secret);

        var plain = TestCalls.Set("node/n8", "kept", "\"open\"");
        plain.Vars[0].Plain = true;
        Assert.Empty((await Node.Vars.SetVarsAsync(plain, TestCalls.WithDeadline)).Notes);
        Assert.Equal("\"open\"", (await Read("node/n8", "kept")).Json);
    }

    [Fact]
    public async Task A_rollback_restores_a_secret_as_a_secret()
    {
        async Task<string> Reveal() =>
            (await Node.Vars.GetVarAsync(new GetVarRequest { Key = "back", Reveal = true }, TestCalls.WithDeadline)).Var.Json;

        await Node.Vars.SetVarsAsync(TestCalls.Set("", "back", "\"readable\""), TestCalls.WithDeadline);
        await Node.Vars.SetVarsAsync(TestCalls.Set("", "back", $"\"{Value}\"", secret: true), TestCalls.WithDeadline);
        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Key = "back" }, TestCalls.WithDeadline);
        Assert.Equal(
            2,
            (await Node.Vars.RollbackVarAsync(new RollbackVarRequest { Key = "back" }, TestCalls.WithDeadline)).Former
        );
        Assert.Equal($"\"{Value}\"", await Reveal());

        // The value from before the variable became a secret is now a secret too.
        await Node.Vars.RollbackVarAsync(new RollbackVarRequest { Key = "back", Version = 1 }, TestCalls.WithDeadline);
        Assert.Equal("\"readable\"", await Reveal());
        Assert.True((await Node.Vars.GetVarAsync(new GetVarRequest { Key = "back" }, TestCalls.WithDeadline)).Var.Secret);
    }

    [Fact]
    public async Task Revealing_a_secret_is_audited()
    {
        await Node.Vars.SetVarsAsync(
            TestCalls.Set("node/n1", "revealed", $" \"{Value}\" ", secret: true),
            TestCalls.WithDeadline
        );
        var got = await Node.Vars.GetVarAsync(
            new GetVarRequest
            {
                Scope = "node/n1",
                Key = "revealed",
                Reveal = true,
            },
            TestCalls.WithDeadline
        );
        Assert.Equal($"\"{Value}\"", got.Var.Json);
        Assert.True(got.Var.Secret);

        var entry = Assert.Single(Node.Log.InCategory(LogCategory.Security), line =>
            line.Contains("revealed to", StringComparison.Ordinal) && line.Contains("\"revealed\"", StringComparison.Ordinal)
        );
        Assert.Contains($"uid {Libc.EffectiveUser()}, pid {Environment.ProcessId}", entry, StringComparison.Ordinal);
        Assert.DoesNotContain(Value, entry, StringComparison.Ordinal);

        var listed = await Node.Vars.ListVarsAsync(
            new ListVarsRequest
            {
                Scope = "node/n1",
                Prefix = "revealed",
                Reveal = true,
            },
            TestCalls.WithDeadline
        );
        Assert.Equal($"\"{Value}\"", Assert.Single(listed.Vars).Json);
        var resolved = await Node.Vars.ResolveVarsAsync(
            new ResolveVarsRequest { Node = "n1", Reveal = true },
            TestCalls.WithDeadline
        );
        Assert.Equal($"\"{Value}\"", resolved.Vars.Single(item => item.Var.Key == "revealed").Var.Json);
    }

    [Fact]
    public async Task A_setting_cannot_be_a_secret() =>
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Vars.SetVarsAsync(TestCalls.Set("", "pryvd.voters", "3", secret: true), TestCalls.WithDeadline)
        );

    [Fact]
    public async Task An_encrypted_value_cannot_be_decrypted_as_another_variable()
    {
        await Node.Vars.SetVarsAsync(TestCalls.Set("", "place", $"\"{Value}\"", secret: true), TestCalls.WithDeadline);
        var item = Node.Session.Store.Read().State.Vars.Find(new VarName(VarScope.Cluster, "place"))!;
        var request = new OpenSecretsRequest
        {
            Vars =
            {
                new SealedVar
                {
                    Scope = "cluster",
                    Key = "elsewhere",
                    Sealed = item.Sealed,
                },
            },
        };
        await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, () =>
            Node.Leader.AnswerAsync(
                "/pryv.internal.v1.Secrets/Open",
                request.ToByteString(),
                new Pryvd.Model.Actor("n1", 0, 1),
                CancellationToken.None
            )
        );
    }

    [Fact]
    public async Task A_node_without_the_cluster_keys_gets_a_secret_from_the_leader_encrypted_for_that_node()
    {
        await using var observer = await JoinAsync("n2");
        Assert.False(observer.Host.IdentityFolder.KeyStore.Exists);
        await observer.Vars.SetVarsAsync(TestCalls.Set("", "far", $"\"{Value}\"", secret: true), TestCalls.WithDeadline);
        var got = await observer.Vars.GetVarAsync(new GetVarRequest { Key = "far", Reveal = true }, TestCalls.WithDeadline);
        Assert.Equal($"\"{Value}\"", got.Var.Json);
        Assert.Equal($"{Libc.EffectiveUser()}@n2", got.Var.Actor);

        foreach (var node in new[] { Node, observer })
        {
            var entry = Assert.Single(node.Log.InCategory(LogCategory.Security), line =>
                line.Contains("\"far\"", StringComparison.Ordinal)
            );
            Assert.Contains("on n2", entry, StringComparison.Ordinal);
            Assert.DoesNotContain(node.Log.Lines, line => line.Contains(Value, StringComparison.Ordinal));
        }

        var item = Node.Session.Store.Read().State.Vars.Find(new VarName(VarScope.Cluster, "far"))!;
        var request = new OpenSecretsRequest
        {
            Vars =
            {
                new SealedVar
                {
                    Scope = "cluster",
                    Key = "far",
                    Sealed = item.Sealed,
                },
            },
        };
        var bytes = await Node.Leader.AnswerAsync(
            "/pryv.internal.v1.Secrets/Open",
            request.ToByteString(),
            new Pryvd.Model.Actor("n2", 0, 1),
            CancellationToken.None
        );
        var crossing = OpenSecretsReply.Parser.ParseFrom(bytes).Sealed[0];
        using var other = Node.Host.IdentityFolder.SealingKey();
        Assert.Throws<SealException>(() =>
            PublicKeySealer.Open(
                other,
                crossing.Span,
                SealContext.ForNode(observer.Session.Identity.Name, "variable cluster:far")
            )
        );
        await Node.Nodes.DecommissionNodeAsync(new DecommissionNodeRequest { Node = "n2" }, TestCalls.WithDeadline);
    }

    private async Task<TestNode> JoinAsync(string name)
    {
        var token = await Node.Tokens.CreateTokenAsync(new CreateTokenRequest { Role = "observer" }, TestCalls.WithDeadline);
        var node = await TestNode.StartAsync(name);
        var peer = HostAndPort.Parse(Node.Host.Address, 0)!;
        await node.Host.ChangeAsync(async () =>
        {
            await JoinFlow.RunAsync(node.Host, [peer], token.Token, "", [], null, CancellationToken.None);
            return true;
        });
        await Within.UntilAsync(() =>
            node.Session.Store.Read().State.Nodes.FindActive(name) is not null && node.Session.LeaderSilence is not null
        );
        return node;
    }

    private IEnumerable<string> Files() => Directory.GetFiles(Node.Host.Folder.Path, "*", SearchOption.AllDirectories);

    private static bool FileContains(string file, string text)
    {
        using var copy = new MemoryStream();
        try
        {
            using var stream = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            stream.CopyTo(copy);
        }
        catch (FileNotFoundException)
        {
            // The daemon has renamed a temporary file since the folder was listed.
        }

        return copy.GetBuffer().AsSpan(0, (int)copy.Length).IndexOf(System.Text.Encoding.UTF8.GetBytes(text)) >= 0;
    }
}
