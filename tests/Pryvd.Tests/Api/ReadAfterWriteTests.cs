using System.Text.RegularExpressions;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Data;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.ServiceDns;
using Pryvd.Tests.Access;

namespace Pryvd.Tests.Api;

/// <summary>A node that has confirmed a write answers with it, also in reads that do not ask the leader.</summary>
public sealed class ReadAfterWriteTests : IAsyncLifetime
{
    /// <summary>
    /// Each line has a write and its request, and then a read, its request, and a pattern that the answer matches only after the
    /// write. The lines run in order. $JOB is the job that the last write has started.
    /// </summary>
    private const string Table = """
        Vars/SetVars                   | 'vars':[{'key':'color','json':'17'}] | Vars/GetVar | 'key':'color',$STALE | "17"
        Vars/SetVars                   | 'vars':[{'key':'color','json':'18'}] | Vars/GetVar | 'key':'color',$STALE | "18"
        Vars/RollbackVar               | 'key':'color','version':1 | Vars/GetVar | 'key':'color',$STALE | "17"
        Vars/DeleteVar                 | 'key':'color' | Vars/GetVar | 'key':'color',$STALE | ^NotFound
        Tokens/CreateToken             | 'role':'witness' | Tokens/ListTokens | $STALE | witness
        Tokens/RevokeToken             | 'id':'$TOKEN' | Tokens/ListTokens | $STALE | revoked
        Grants/CreateGrant             | 'name':'ana','role':'view' | Grants/ListGrants | $STALE | "ana"
        Grants/RevokeGrant             | 'name':'ana' | Grants/ListGrants | $STALE | revoked
        Namespaces/PutNamespace        | 'name':'qa','create':true | Namespaces/ListNamespaces | $STALE | "qa"
        Namespaces/DeleteNamespace     | 'name':'qa' | Namespaces/ListNamespaces | $STALE | ^(?!.*"qa")
        Nodes/CommissionNode           | 'name':'n2','group':'edge' | Nodes/GetNode | 'node':'n2',$STALE | edge
        Nodes/TagNode                  | 'node':'n2','set':{'color':'teal'} | Nodes/GetNode | 'node':'n2',$STALE | teal
        Nodes/OperateNode              | 'node':'n3','action':'cordon' | Nodes/GetNode | 'node':'n3',$STALE | "cordoned": true
        Components/ApplyComponents     | 'files':[{'name':'a.yaml','yaml':'$WEB'}] | Routes/ListRoutes | | web.example
        Components/ScaleComponent      | 'name':'web','count':3 | Components/GetComponent | 'name':'web',$STALE | web/2
        Components/ChangeComponent     | 'target':'web','change':'stop' | Components/GetComponent | 'name':'web',$STALE | "stopped": true
        Components/DeleteComponent     | 'name':'web' | Components/GetComponent | 'name':'web',$STALE | ^NotFound
        Users/AddUsers                 | 'component':'_team_core','users':[{'name':'ana'},{'name':'bob'},{'name':'eve'}] | Users/GetUser | 'name':'ana' | core/0
        Users/ReplicateUser            | 'name':'ana','to':'_team_core/1' | Users/GetUser | 'name':'ana' | core/1
        Users/RemoveUsers              | 'component':'_team_core','names':['ana'] | Users/GetUser | 'name':'ana' | ^NotFound
        Users/MoveUser                 | 'name':'bob' | Jobs/GetJob | 'id':$JOB,$STALE | user-move
        Users/EraseUser                | 'component':'_team_core','name':'eve' | Jobs/GetJob | 'id':$JOB,$STALE | user-erase
        Backups/CreateBackup           | 'subjects':['core/0'] | Jobs/GetJob | 'id':$JOB,$STALE | "backup"
        Backups/RestoreBackup          | 'instance':'core/1','copy':'0123abcd' | Jobs/GetJob | 'id':$JOB,$STALE | "restore"
        DataCopies/Restore             | 'sources':[{'instance':'core/2','id':'0123abcd'}] | Jobs/GetJob | 'id':$JOB,$STALE | "restore"
        DataCopies/RestoreCopy         | 'id':'$COPY' | Jobs/GetJob | 'id':$JOB,$STALE | "restore"
        DataCopies/CreateNamespaceCopy | 'component':'wiki','namespace':'team' | Jobs/GetJob | 'id':$JOB,$STALE | "restore"
        DataCopies/CreateClone         | 'component':'wiki','name':'copy','noIsolation':true | Jobs/GetJob | 'id':$JOB,$STALE | "clone"
        Jobs/MoveInstance              | 'instance':'core/4','to':'n2' | Jobs/GetJob | 'id':$JOB,$STALE | "move"
        Jobs/SwitchOver                | 'instance':'db/0' | Jobs/GetJob | 'id':$JOB,$STALE | "switchover"
        Jobs/StartDrill                | 'name':'wiki' | Jobs/GetJob | 'id':$JOB,$STALE | failover-drill
        Jobs/StartRebalance            | | Jobs/GetJob | 'id':$JOB,$STALE | "rebalance"
        Jobs/ApproveJob                | 'id':1 | Events/ListEvents | 'limit':1000,$STALE | job approve
        Jobs/RollNodes                 | 'run':'true','approve':true,'tags':{'color':'teal'} | Jobs/GetJob | 'id':$JOB,$STALE | "roll"
        Jobs/CancelJob                 | 'id':2 | Events/ListEvents | 'limit':1000,$STALE | job cancel
        Receivers/SetSilence           | 'names':['core'],'forMs':60000 | Vars/ListVars | $STALE | pryvd.silence
        Receivers/AcknowledgeAlerts    | 'names':['cluster/leader'] | Events/ListEvents | 'limit':1000,$STALE | alert.acknowledged
        Networks/SetNetwork            | 'enabled':true,'settings':{'range':'10.74.0.0/16','port':7411,'mtu':1420} | Events/ListEvents | 'limit':1000,$STALE | network.enabled
        Raft/RemoveMember              | 'member':'$MEMBER' | Raft/ListPeers | | ^(?!.*"n5")
        Nodes/DecommissionNode         | 'node':'n6','acceptLoss':true | Nodes/GetNode | 'node':'n6',$STALE | decommission
        Jobs/RotateKeys                | | Jobs/GetJob | 'id':$JOB,$STALE | keys
        Raft/Transfer                  | 'node':'n3' | Cluster/GetStatus | | "leader": "n3"
        """;

    /// <summary>These need the right to write, but work on files, processes or the repository, and change no replicated row.</summary>
    private const string WithoutRows = """
        Artifacts/PutArtifact Artifacts/PutImage Artifacts/TakeImage Audit/SearchAudit Backups/DeleteBackups Backups/FindPlace
        Backups/TakeBackup Components/CompareSecrets Components/DecideData Components/RestartPart DataCopies/DeleteCopy
        DataCopies/TakeFiles Networks/TestNetwork Nodes/TestPrograms Ports/ForwardPort Programs/RunProgram Receivers/TestReceiver
        DataCopies/CompareFiles Snapshots/SaveSnapshot
        """;

    /// <summary>These create, rebuild or end the node's own membership. The tests with real daemons read their results.</summary>
    private const string OfMembership = """
        Cluster/Init Cluster/Join Cluster/Leave ClusterRestores/FinishRestore ClusterRestores/RestoreCluster Raft/Recover
        """;

    private const string Hooks = "hooks: { freeze: [x], thaw: [x], export: [x], import: [x], delete: [x] }";

    private readonly List<TestNode> _nodes = [];
    private readonly Dictionary<string, string> _values = new()
    {
        ["$STALE"] = "'mode':{'stale':true}",
        ["$WEB"] = @"component: web\ncommand: [x]\nports: { http: auto }\nroutes: { web.example: http }",
    };

    private static IEnumerable<string[]> Rows =>
        Table.Split('\n').Select(line => line.Split('|', StringSplitOptions.TrimEntries));

    private TestNode Leader => _nodes[0];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var node in Enumerable.Reverse(_nodes))
        {
            await node.DisposeAsync();
        }
    }

    [Fact]
    public void Every_writing_method_has_a_case() =>
        Assert.Equal(
            RightsTable.Methods.Where(method => MethodAccess.IsWrite(method.Name)).Select(RightsTable.PathOf).Order(),
            Rows.Select(row => row[0]).Distinct().Concat($"{WithoutRows} {OfMembership}".Split(' ', '\n')).Order()
        );

    [Theory]
    [InlineData("n2")]
    [InlineData("n4")]
    [Trait("Length", "Slow")]
    public async Task A_follower_and_an_observer_answer_with_each_write_at_once(string name)
    {
        await StartAsync("auto", "auto", "observer", "auto", "observer");
        await PrepareAsync();
        var node = _nodes.Single(item => item.Session.NodeName == name);
        await node.Session.ReadIndexAsync();
        var wrong = new List<string>();
        foreach (var row in Rows)
        {
            var written = await CallAsync(node, row[0], row[1]);
            var started = Regex.Match(written, @"""(versions|jobs)"": \[ ""(\d+)");
            _values["$JOB"] = started.Groups[2].Value;
            var read = written.StartsWith("OK", StringComparison.Ordinal) ? await CallAsync(node, row[2], row[3]) : "";
            if (read.Length == 0 || !Regex.IsMatch(read, row[4]))
            {
                wrong.Add($"{row[0]}: {written}; then {Pryvd.Model.Clip.To(read, 300)}");
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Fact]
    public async Task Dns_answers_with_a_write_that_follows_a_query_at_once()
    {
        await StartAsync("observer");
        foreach (var node in _nodes)
        {
            using var cache = new NameTableCache(node.Host);
            foreach (var value in Enumerable.Range(0, 5).Select(number => $"{node.Session.NodeName}-{number}"))
            {
                await node.Vars.SetVarsAsync(TestCalls.Set("", "dns_txt.a.example", $"\"{value}\""), TestCalls.WithDeadline);

                Assert.Equal([value], (await cache.ReadAsync())!.Value.Table.Find("a.example")!.TxtValues);
            }
        }
    }

    private async Task StartAsync(params string[] roles)
    {
        _nodes.Add(await TestNode.InitAsync());
        await FirstReport.WaitAsync(Leader.Session);
        await Leader.Vars.SetVarsAsync(TestCalls.Set("", "pryvd.raft.election_ms", "5000"), TestCalls.WithDeadline);
        foreach (var role in roles)
        {
            var node = await TestNode.StartAsync($"n{_nodes.Count + 1}");
            _nodes.Add(node);
            var token = await Leader.Tokens.CreateTokenAsync(new CreateTokenRequest { Role = role }, TestCalls.WithDeadline);
            await node.Host.ChangeAsync(async () =>
            {
                await JoinFlow.RunAsync(
                    node.Host,
                    [HostAndPort.Parse(Leader.Host.Address, 0)!],
                    token.Token,
                    "",
                    [],
                    DateTime.UtcNow + Within.DefaultTimeout,
                    default
                );
                return true;
            });
            await Within.UntilAsync(() => node.Session.Age is not null);
            if (_nodes.Count == 3)
            {
                await Within.UntilAsync(() => Leader.Session.Configuration is { IsJoint: false } now && now.Voters.Count() == 3);
            }
        }
    }

    /// <summary>Creates what the writes of the table refer to. No instance really runs.</summary>
    private async Task PrepareAsync()
    {
        var halted = new JobRecord
        {
            Kind = "restore",
            State = "halted",
            Step = "fetch",
        };
        await CommitAsync(envelope =>
            envelope.PutJob = new PutJob { Job = new JobRecord(halted) { Subjects = { "instance/gone/0" } } }
        );
        await CommitAsync(envelope =>
            envelope.PutJob = new PutJob { Job = new JobRecord(halted) { Subjects = { "instance/gone/1" } } }
        );
        var nowMs = Leader.Session.Time.NowMs;
        var outage = new Incident("cluster cluster/leader", AlertCode.NoLeader.Name, "No leader.", true, nowMs - 600_000)
        {
            EndedMs = nowMs,
        };
        await CommitAsync(envelope =>
            envelope.RecordIncidents = new RecordIncidents { Put = { IncidentCommand.ToRecord(outage) } }
        );
        await CallAsync(Leader, "Vars/SetVars", @"'vars':[{'key':'pryvd.backup.to','json':'\'/nonexistent\''}]");
        await CallAsync(Leader, "Namespaces/PutNamespace", "'name':'team','create':true,'unconfined':true");
        await HealthyInstance.PutAsync(Leader, "core", "home: move", 21_000, count: 5);
        await HealthyInstance.PutAsync(Leader, "_team_core", Hooks, 21_100, count: 3);
        await HealthyInstance.PutAsync(Leader, "wiki", "home: move", 21_200);
        await HealthyInstance.PutAsync(Leader, "_team_wiki", "home: move", 21_300);
        await HealthyInstance.PutAsync(Leader, "db", "replicas: 2\nhooks: { promote: [x], position: [x] }", 21_400);

        var home = Leader.Session.Store.Read().State.Running.Assignments.Find(new InstanceId("core", 3))!;
        var retired = Directory.CreateDirectory($"{Leader.Host.Folder.Path}/homes/core/3.former-1").FullName;
        HomeMarker.Write(retired, Leader.Session.ClusterId, home, DateTimeOffset.UtcNow);
        var copies = await new DataCopies.DataCopiesClient(Leader.Channel).ListCopiesAsync(
            new ListCopiesRequest(),
            TestCalls.WithDeadline
        );
        _values["$COPY"] = copies.Copies.Single().Id;
        _values["$TOKEN"] = (await Leader.Tokens.CreateTokenAsync(new CreateTokenRequest(), TestCalls.WithDeadline)).Id;
        _values["$MEMBER"] = $"{Leader.Session.Store.Read().State.Nodes.FindActive("n5")!.Member}";
    }

    private Task<CommandReply> CommitAsync(Action<CommandEnvelope> fill)
    {
        var envelope = RequestIds.Envelope("", new Pryvd.Model.Actor("n1", 0, 1), "test");
        fill(envelope);
        return LeaderCalls.ProposeAsync(Leader.Session, envelope);
    }

    private async Task<string> CallAsync(TestNode node, string method, string request)
    {
        var filled = _values.Aggregate(request, (text, value) => text.Replace(value.Key, value.Value, StringComparison.Ordinal));
        var (code, text) = await CredentialClient.CallAsync(node.Channel, method, filled);
        return $"{code} {text}";
    }
}
