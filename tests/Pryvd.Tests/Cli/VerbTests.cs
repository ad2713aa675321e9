using System.Buffers.Text;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Cli.VarFiles;
using Pryvd.Commands;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;
using SpecJson = Pryvd.Model.Components.SpecJson;

namespace Pryvd.Tests.Cli;

/// <summary>Tests the request that each verb sends to the daemon.</summary>
public sealed class VerbTests
{
    [Theory]
    [InlineData("token list", """{ "mode": { } }""")]
    [InlineData("token revoke t1", """{ "requestId": "id-1", "id": "t1" }""")]
    [InlineData("node list --stale", """{ "mode": { "stale": true } }""")]
    [InlineData(
        "node commission n4 --group eu --tag disk=ssd --var rack=2",
        """{ "requestId": "id-1", "name": "n4", "group": "eu", "tags": { "disk": "ssd" }, "vars": { "rack": "2" } }"""
    )]
    [InlineData("node decommission n3 --cause broken --yes", """{ "requestId": "id-1", "node": "n3", "cause": "broken" }""")]
    [InlineData(
        "node tag n1 a=b c= --remove d --remove e",
        """{ "requestId": "id-1", "node": "n1", "set": { "a": "b", "c": "" }, "remove": [ "d", "e" ] }"""
    )]
    [InlineData(
        "var set a=x n=25 t=true o={\"b\":1} e= s=a=b",
        """{ "requestId": "id-1", "scope": "cluster", "vars": [ { "key": "a", "json": "\"x\"" }, { "key": "n", "json": "25" }, """
            + """{ "key": "t", "json": "true" }, { "key": "o", "json": "{\"b\":1}" }, """
            + """{ "key": "e", "json": "\"\"" }, { "key": "s", "json": "\"a=b\"" } ] }"""
    )]
    [InlineData(
        "var set --string n=25 --secret --scope group/eu --if-version 0",
        """{ "requestId": "id-1", "scope": "group/eu", "vars": [ { "key": "n", "json": "\"25\"", "secret": true, "ifVersion": "0" } ] }"""
    )]
    [InlineData("var set n=-5", """{ "requestId": "id-1", "scope": "cluster", "vars": [ { "key": "n", "json": "-5" } ] }""")]
    [InlineData(
        "var list --scope node/n1 --prefix p --reveal",
        """{ "scope": "node/n1", "prefix": "p", "reveal": true, "mode": { } }"""
    )]
    [InlineData("var history a --scope component/core", """{ "scope": "component/core", "key": "a", "mode": { } }""")]
    [InlineData("var delete a --if-version 4", """{ "requestId": "id-1", "scope": "cluster", "key": "a", "ifVersion": "4" }""")]
    [InlineData(
        "var rollback a --to 2 --scope node/n1 --if-version 0",
        """{ "requestId": "id-1", "scope": "node/n1", "key": "a", "version": "2", "ifVersion": "0" }"""
    )]
    [InlineData("var resolve --node n1 --component core", """{ "node": "n1", "component": "core", "mode": { } }""")]
    [InlineData("var export --scope cluster", """{ "scope": "cluster", "mode": { }, "pageSize": 10000 }""")]
    [InlineData(
        "event list --since 1:2:0 --subject node/n1 --limit 5",
        """{ "since": "1:2:0", "subject": "node/n1", "limit": 5, "mode": { }, "describe": true }"""
    )]
    [InlineData("job list", """{ "mode": { } }""")]
    [InlineData("job cancel 12 --now", """{ "requestId": "id-1", "id": "12", "now": true }""")]
    [InlineData("job approve 12", """{ "requestId": "id-1", "id": "12" }""")]
    [InlineData("alert acknowledge db/0", """{ "names": [ "db/0" ] }""")]
    [InlineData("alert acknowledge --all", "{ }")]
    [InlineData("notify silence", """{ "forMs": "3600000" }""")]
    [InlineData("notify silence web n1 --for 30m", """{ "names": [ "web", "n1" ], "forMs": "1800000" }""")]
    [InlineData("notify silence --end", "{ }")]
    [InlineData("raft peers", "{ }")]
    [InlineData("raft transfer", "{ }")]
    [InlineData("raft transfer n2", """{ "node": "n2" }""")]
    [InlineData("raft remove n3 --yes", """{ "member": "n3" }""")]
    [InlineData("raft recover --yes", """{ "confirm": true }""")]
    public async Task A_verb_sends_the_request_that_its_arguments_describe(string line, string request)
    {
        await using var daemon = await FakeDaemon.Started();
        var run = await CliRun.RunAsync(daemon, line.Split(' '));
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Equal(request, JsonFormatter.Default.Format(daemon.Requests.Last()));
    }

    [Fact]
    public async Task Generated_secrets_are_random_and_overwrite_nothing()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListVarsRequest>(request => new ListVarsReply
        {
            Vars = { new Var { Key = request.Prefix == "old" ? "old" : $"{request.Prefix}er" } },
        });
        Assert.Equal(ExitCode.Done, (await CliRun.RunAsync(daemon, "var", "generate", "old", "new", "second")).ExitCode);
        var vars = Assert.Single(daemon.RequestsOf<SetVarsRequest>()).Vars;
        Assert.Equal(["new", "second"], vars.Select(var => var.Key));
        Assert.All(vars, var => Assert.True(var is { Secret: true, HasIfVersion: true, IfVersion: 0 }));
        Assert.All(vars, var => Assert.Equal(32, Base64Url.DecodeFromChars(var.Json.Trim('"')).Length));
        Assert.NotEqual(vars[0].Json, vars[1].Json);
    }

    [Fact]
    public async Task Programs_that_share_a_generated_certificate_trust_only_each_other()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListVarsRequest>(_ => new ListVarsReply());
        Assert.Equal(
            ExitCode.Done,
            (await CliRun.RunAsync(daemon, "var", "generate", "platform.pem", "other.pem", "--certificate", "platform")).ExitCode
        );
        var vars = Assert.Single(daemon.RequestsOf<SetVarsRequest>()).Vars;
        Assert.All(vars, var => Assert.True(var is { Secret: true, IfVersion: 0 }));
        using var shared = ReadPem(vars[0]);
        using var other = ReadPem(vars[1]);
        Assert.True(shared.HasPrivateKey);
        Assert.True(shared.MatchesHostname("platform"));
        Assert.False(shared.MatchesHostname("other"));
        Assert.Equal([true, false], new[] { shared, other }.Select(shown => Trusts(shared, shown)));

        Assert.Equal(
            ExitCode.WrongUsage,
            (await CliRun.RunAsync(daemon, "var", "generate", "platform.pem", "--certificate", "no name")).ExitCode
        );

        static X509Certificate2 ReadPem(VarAssignment var) =>
            JsonSerializer.Deserialize<string>(var.Json) is { } pem
                ? X509Certificate2.CreateFromPem(pem, pem)
                : throw new InvalidDataException(var.Key);

        static bool Trusts(X509Certificate2 known, X509Certificate2 shown)
        {
            using var chain = new X509Chain
            {
                ChainPolicy =
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    CustomTrustStore = { known },
                    RevocationMode = X509RevocationMode.NoCheck,
                },
            };
            return chain.Build(shown);
        }
    }

    [Fact]
    public async Task Values_come_from_files_and_standard_input_without_the_last_newline()
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.In("cert.pem"), "one\ntwo\n");
        await using var daemon = await FakeDaemon.Started();
        var run = new CliRun(daemon).WithInput("{\"a\": 1}\n");
        Assert.Equal(ExitCode.Done, await run.ExecuteAsync(["var", "set", $"cert=@{folder.In("cert.pem")}", "map=-"]));
        Assert.Equal(["\"one\\ntwo\"", "{\"a\":1}"], daemon.RequestsOf<SetVarsRequest>()[0].Vars.Select(var => var.Json));
    }

    [Theory]
    [InlineData("missing", "There is no file")]
    [InlineData(".", "is a directory; name a file")]
    [InlineData("large", "is larger than the limit")]
    [InlineData("binary", "is not UTF-8 text")]
    public async Task A_file_that_cannot_be_a_value_is_refused_before_the_daemon_is_asked(string name, string expected)
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllBytesAsync(folder.In("large"), new byte[10_000_000]);
        await File.WriteAllBytesAsync(folder.In("binary"), [0xc3, 0x28]);
        await using var daemon = await FakeDaemon.Started();
        var run = await CliRun.RunAsync(daemon, "var", "set", $"a=@{folder.In(name)}");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(expected, run.Error.ToString(), StringComparison.Ordinal);
        Assert.Empty(daemon.Requests);
    }

    [Fact]
    public async Task A_value_from_a_file_that_Windows_saved_is_its_text()
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.In("motd"), "Grüße\r\n", System.Text.Encoding.Unicode);
        await using var daemon = await FakeDaemon.Started();
        var run = await CliRun.RunAsync(daemon, "var", "set", $"motd=@{folder.In("motd")}");

        Assert.True(run.ExitCode == ExitCode.Done, run.Error.ToString());
        Assert.Equal(
            "Grüße",
            System.Text.Json.JsonSerializer.Deserialize<string>(Assert.Single(daemon.RequestsOf<SetVarsRequest>()).Vars[0].Json)
        );
    }

    [Theory]
    [InlineData("file")]
    [InlineData("stdin")]
    [InlineData("variable")]
    public async Task Join_takes_the_token_from_anywhere_but_the_command_line_and_shows_the_steps(string source)
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.In("token"), " tok\n");
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStream<JoinRequest>(
            async (_, write, _) =>
            {
                await write(
                    new Progress
                    {
                        Step = "admit",
                        Message = "the cluster knows this node",
                        Percent = -1,
                    }
                );
                await write(new Progress { Step = "copy", Percent = 50 });
                await write(new Progress { Step = "copy", Percent = 90 });
                await write(
                    new Progress
                    {
                        Step = "voter",
                        Message = "done",
                        Percent = 100,
                        Done = true,
                    }
                );
            }
        );
        var run = new CliRun(daemon).WithInput("tok\n");
        run.Environment["PRYVD_TOKEN"] = source == "variable" ? "tok" : "";
        string[] from = source switch
        {
            "file" => ["--token-file", folder.In("token")],
            "stdin" => ["--token-file", "-"],
            _ => [],
        };
        Assert.Equal(
            ExitCode.Done,
            await run.ExecuteAsync(["join", "n1", "n2:7411", .. from, "--group", "eu", "--var", "rack=1"])
        );
        var request = Assert.Single(daemon.RequestsOf<JoinRequest>());
        Assert.Equal(
            ("n1,n2:7411", "tok", "eu", "1"),
            (string.Join(',', request.Peers), request.Token, request.Group, request.Vars["rack"])
        );
        Assert.Equal("admit: the cluster knows this node\ncopy\nvoter: done\n", run.Out.ToString());
    }

    [Fact]
    public async Task An_interrupted_join_is_a_failure()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStream<JoinRequest>((_, write, _) => write(new Progress { Step = "admit" }));
        var run = new CliRun(daemon) { Environment = { ["PRYVD_TOKEN"] = "tok" } };
        Assert.Equal(ExitCode.Failed, await run.ExecuteAsync(["join", "n1"]));
        Assert.Contains("run the same command again", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("y\n", 0, 1)]
    [InlineData("yes\n", 0, 1)]
    [InlineData("\n", 1, 0)]
    [InlineData("no\n", 1, 0)]
    [InlineData("", 1, 0)]
    public async Task On_a_terminal_a_removal_needs_confirmation(string typed, int exit, int removals)
    {
        await using var daemon = await FakeDaemon.Started();
        var run = new CliRun(daemon) { CanPrompt = true }.WithInput(typed);
        Assert.Equal(exit, await run.ExecuteAsync(["raft", "remove", "n3"]));
        Assert.Equal(removals, daemon.RequestsOf<RemoveMemberRequest>().Count);
        Assert.Contains("Continue? [y/N]", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Leave_sends_its_flags_and_shows_the_steps()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStream<LeaveRequest>((_, write, _) => write(new Progress { Step = "left", Done = true }));
        var run = await CliRun.RunAsync(daemon, "leave", "--force", "--purge", "--yes", "-o", "json");
        Assert.Equal((true, true), (daemon.RequestsOf<LeaveRequest>()[0].Force, daemon.RequestsOf<LeaveRequest>()[0].Purge));
        Assert.Equal("{\"step\":\"left\",\"message\":\"\",\"percent\":0,\"done\":true}\n", run.Out.ToString());
    }

    [Theory]
    [InlineData("leave")]
    [InlineData("leave --purge")]
    [InlineData("node decommission id-n1")]
    public async Task Removing_a_node_lists_the_homes_that_would_be_lost_before_the_prompt(string line)
    {
        await using var daemon = await WithHomes();
        var run = new CliRun(daemon) { CanPrompt = true }.WithInput("n\n");
        Assert.Equal(1, await run.ExecuteAsync(line.Split(' ')));
        Assert.Contains("core/0 (last saved: never) loses its data", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Contains("'pryvd backup create core/0' backs it up", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal(
            line == "leave --purge",
            run.Error.ToString().Contains("deleted; the data of instances is kept", StringComparison.Ordinal)
        );
        Assert.Empty(daemon.RequestsOf<LeaveRequest>());
        Assert.Empty(daemon.RequestsOf<DecommissionNodeRequest>());
    }

    [Fact]
    public async Task A_decommission_without_a_prompt_lists_the_homes_too()
    {
        await using var daemon = await WithHomes();
        daemon.On<DecommissionNodeRequest>(_ => new WriteReply());
        var run = await CliRun.RunAsync(daemon, "node", "decommission", "n1", "--yes");
        Assert.StartsWith(
            "n1 is decommissioned. core/0 has no data now, and there is no backup: 'pryvd explain core/0'",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
    }

    private static async Task<FakeDaemon> WithHomes()
    {
        var daemon = await FakeDaemon.Started();
        daemon.On<StatusRequest>(_ => StatusPageTests.Healthy());
        daemon.On<GetNodeRequest>(_ => new GetNodeReply { Node = new Node { Name = "n1" } });
        return daemon.On<ListComponentsRequest>(_ => new ListComponentsReply
        {
            Components =
            {
                new Component
                {
                    Name = "core",
                    Instances =
                    {
                        new Instance
                        {
                            Id = "core/0",
                            Node = "n1",
                            Home = "wait",
                        },
                        new Instance
                        {
                            Id = "core/1",
                            Node = "n2",
                            Home = "wait",
                        },
                    },
                },
                new Component
                {
                    Name = "proxy",
                    Instances =
                    {
                        new Instance
                        {
                            Id = "proxy/0",
                            Node = "n1",
                            Home = "anywhere",
                        },
                    },
                },
                new Component
                {
                    Name = "agent",
                    SpecJson = SpecJson.Write(ComponentCommandBuilder.Spec("agent") with { OnEachNode = true }),
                    Instances =
                    {
                        new Instance
                        {
                            Id = "agent/0",
                            Node = "n1",
                            Home = "wait",
                        },
                    },
                },
            },
        });
    }

    [Fact]
    public async Task A_stale_answer_says_how_old_it_is()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetVarRequest>(_ => new GetVarReply
        {
            Var = new Var { Json = "1" },
            Info = new ReadInfo
            {
                Stale = true,
                AgeMs = 3500,
                AppliedIndex = 8,
            },
        });
        var run = await CliRun.RunAsync(daemon, "var", "get", "a", "--stale");
        Assert.Equal("note: read from this node's local state, 3.5 s old (index 8).\n", run.Error.ToString());
        Assert.Equal("1\n", run.Out.ToString());
    }

    [Fact]
    public async Task Import_is_one_write_and_a_dry_run_writes_nothing()
    {
        await using var daemon = await FakeDaemon.Started();
        const string yaml = "cluster:\n  a: 1\nnode/n1:\n  b: !secret x\n";
        var dry = new CliRun(daemon).WithInput(yaml);
        Assert.Equal(ExitCode.Done, await dry.ExecuteAsync(["var", "import", "-", "--dry-run"]));
        Assert.Empty(daemon.Requests);
        Assert.DoesNotContain("x", dry.Out.ToString().Split('\n')[2], StringComparison.Ordinal);
        Assert.Equal(ExitCode.Done, await new CliRun(daemon).WithInput(yaml).ExecuteAsync(["var", "import", "-"]));
        var request = Assert.Single(daemon.RequestsOf<SetVarsRequest>());
        Assert.Equal(["cluster", "node/n1"], request.Vars.Select(var => var.Scope));
        Assert.True(request.Vars[1].Secret);
    }

    [Theory]
    [Trait("Length", "Slow")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Import_takes_whatever_export_wrote_in_as_many_steps_as_it_needs(bool stops)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<SetVarsRequest>(_ =>
            stops && daemon.RequestsOf<SetVarsRequest>().Count == 2
                ? throw FakeDaemon.Rejection(StatusCode.FailedPrecondition, "enough")
                : new WriteReply()
        );
        var vars = Enumerable
            .Range(0, 12_000)
            .Select(i => new Var
            {
                Scope = "cluster",
                Key = $"k{i:D5}",
                Json = i < 7 ? $"\"{new string('x', 1_000_000)}\"" : "1",
            })
            .ToList();
        var run = new CliRun(daemon).WithInput(VarFile.Write(vars));
        await run.ExecuteAsync(["var", "import", "-"]);

        var requests = daemon.RequestsOf<SetVarsRequest>();
        Assert.All(requests, request => Assert.InRange(request.CalculateSize(), 1, Limits.CommandBytes));
        Assert.Equal(
            vars.Take(requests.Sum(request => request.Vars.Count)).Select(item => item.Key),
            requests.SelectMany(request => request.Vars).Select(item => item.Key)
        );
        Assert.Equal(stops ? ExitCode.Conflict : ExitCode.Done, run.ExitCode);
        Assert.Contains(
            stops ? "only the first 3 of 12000 variables are known to be set" : "12000 variables are set, in 14 steps.",
            run.Error.ToString() + run.Out,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Run_hands_its_flags_and_variables_to_the_daemon()
    {
        using var folder = new TemporaryFolder();
        var run = new CliRun(null) { Environment = { ["PRYVD_DATACENTER"] = "eu1", ["PRYVD_CONFIG"] = folder.In("none.yaml") } };
        await File.WriteAllTextAsync(folder.In("none.yaml"), "group: web\n");
        var exit = await run.ExecuteAsync([
            "run",
            "--data-dir",
            folder.Path,
            "--socket",
            folder.In("s"),
            "--name",
            "n7",
            "--listen",
            "127.0.0.1:7411",
            "--tag",
            "a=b",
            "--tag",
            "c=d",
        ]);
        Assert.Equal((ExitCode.Done, ""), (exit, run.Error.ToString()));
        var options = run.Probe.Options!;
        Assert.Equal(
            ("n7", "eu1", "web", folder.In("s"), 2),
            (options.Name, options.Datacenter, options.Group, options.Socket, options.Tags.Count)
        );
    }

    [Fact]
    public async Task Check_config_lists_every_problem()
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.In("c.yaml"), "lissten: 1\nlog_level: loud\n");
        var run = await CliRun.RunAsync(null, "check-config", folder.In("c.yaml"));
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Equal(2, run.Error.ToString().TrimEnd().Split('\n').Length);
        await File.WriteAllTextAsync(folder.In("c.yaml"), "name: n1\n");
        Assert.Equal(ExitCode.Done, (await CliRun.RunAsync(null, "check-config", folder.In("c.yaml"))).ExitCode);
    }
}
