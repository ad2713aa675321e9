using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Rows;
using Pryvd.Rpc;
using Pryvd.Tests.Access;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Api;

/// <summary>A purge leaves no row that names its project or namespace.</summary>
public sealed class PurgeTests : IAsyncLifetime
{
    /// <summary>The first two keep deleted data from returning. The others expire.</summary>
    private static readonly Table[] MayRemain = [Tables.DeletedComponents, Tables.UserTombstones, Tables.Events, Tables.Audit];

    private TestNode _node = null!;

    private ClusterState State => _node.Session.Store.Read().State;

    public async Task InitializeAsync()
    {
        _node = await TestNode.InitAsync();
        await FirstReport.WaitAsync(_node.Session);
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Theory]
    [InlineData("_alpha_shop", "Namespaces/DeleteNamespace", "'name':'alpha','purge':true")]
    [InlineData("alpha", "Components/DeleteComponent", "'name':'alpha','data':'purged'")]
    public async Task No_table_names_what_was_purged(string project, string method, string request)
    {
        await CallAsync("Networks/SetNetwork", "'enabled':true,'settings':{'range':'10.74.0.0/16','port':7411,'mtu':1420}");
        if (project.StartsWith('_'))
        {
            await CallAsync("Namespaces/PutNamespace", "'name':'alpha','create':true,'unconfined':true");
            await CallAsync("Grants/CreateGrant", "'name':'ci','role':'view','namespace':'alpha'");
            await CallAsync("Vars/SetVars", "'scope':'namespace/alpha','vars':[{'key':'size','json':'1'}]");
        }

        var job = await FillAsync(project);
        Assert.Superset(
            new HashSet<string>
            {
                "users",
                "user_counts",
                "user_replicas",
                "jobs",
                "backups",
                "incidents",
                "vars",
                "var_history",
                "addresses",
            },
            TablesWith("alpha")
        );

        await CallAsync(method, request);
        await RemoveInstancesAsync(project);

        Assert.DoesNotContain("user7", await CallAsync("Users/ListUsers"), StringComparison.Ordinal);
        await Within.UntilAsync(() => State.UserCounts.IsEmpty && State.Vars.DeletedCount == 0 && State.Jobs.IsEmpty);
        Assert.Empty(TablesWith("alpha").Except(MayRemain.Select(table => table.Name)));
        Assert.True(await EndJobAsync("other") > job);
    }

    [Fact]
    public async Task The_next_team_can_reuse_a_name_at_once_and_never_sees_the_previous_users()
    {
        const string project = "_team_core";
        await CallAsync("Namespaces/PutNamespace", "'name':'team','create':true,'unconfined':true");
        await ApplyAsync(project);
        await AddAsync(project, "carl", "dora");

        await CallAsync("Namespaces/DeleteNamespace", "'name':'team','purge':true");
        await CallAsync("Namespaces/PutNamespace", "'name':'team','create':true,'unconfined':true");
        await ApplyAsync(project);
        await AddAsync(project, "carl", "erin");

        await Within.UntilAsync(() => State.UserCounts.Values.Sum() == 2);
        var credential = CreateGrantReply
            .Parser.ParseJson(await CallAsync("Grants/CreateGrant", "'name':'next','role':'admin','namespace':'team'"))
            .Credential;
        using var next = new CredentialClient(_node.Host.Address, credential);
        var users = (await next.CallAsync("Users/ListUsers", $"'component':'{project}'")).Text;
        Assert.Matches("carl.*erin", users);
        Assert.DoesNotContain(
            "dora",
            users + (await next.CallAsync("Events/ListEvents", "'limit':1000")).Text,
            StringComparison.Ordinal
        );
        Assert.Matches("user.purged.*dora", await CallAsync("Events/ListEvents", "'limit':1000"));
    }

    private Task<string> ApplyAsync(string project) =>
        CallAsync(
            "Components/ApplyComponents",
            $@"'namespace':'{NamespaceName.OfComponent(project)}','files':[{{'name':'a.yaml','yaml':'component: {project}\ncommand: [x]'}}]"
        );

    private Task<string> AddAsync(string project, params string[] names) =>
        CallAsync(
            "Users/AddUsers",
            $"'users':[{string.Join(',', names.Select(name => $"{{'name':'{name}','instance':'{project}/0'}}"))}]"
        );

    /// <summary>Gives the project rows in as many tables as possible, and returns the id of its job.</summary>
    private async Task<long> FillAsync(string project)
    {
        await HealthyInstance.PutAsync(
            _node,
            project,
            "home: move\nhooks: { freeze: [x], thaw: [x], export: [x], import: [x], delete: [x] }",
            21_000,
            count: 2
        );
        foreach (var batch in Enumerable.Range(0, 1_500).Chunk(500))
        {
            await AddAsync(project, [.. batch.Select(number => $"user{number}")]);
        }

        await CallAsync("Users/ReplicateUser", $"'name':'user1','to':'{project}/1'");
        await CallAsync("Users/RemoveUsers", $"'component':'{project}','names':['user2']");
        await CallAsync(
            "Vars/SetVars",
            $"'scope':'component/{project}','vars':[{{'key':'a','json':'1'}},{{'key':'b','json':'2','secret':true}}]"
        );
        var nowMs = _node.Session.Time.NowMs;
        var incident = new Incident($"instance instance/{project}/0", "instance_failed", "It failed.", true, nowMs - 1)
        {
            EndedMs = nowMs,
        };
        await CommitAsync(envelope =>
            envelope.RecordIncidents = new RecordIncidents { Put = { IncidentCommand.ToRecord(incident) } }
        );
        return await EndJobAsync(project);
    }

    private async Task<long> EndJobAsync(string project)
    {
        var command = new PutJob
        {
            Job = new JobRecord
            {
                Kind = "restore",
                State = "done",
                Step = "fetch",
                Subjects = { $"instance/{project}/0" },
            },
            Saved = { $"{project}/0", $"tested/{project}/0" },
            SavedDataMs = 1,
        };

        return (await CommitAsync(envelope => envelope.PutJob = command)).Versions[0];
    }

    /// <summary>The node has no agent that would report the instances as stopped.</summary>
    private Task RemoveInstancesAsync(string project) =>
        Within.UntilAsync(async () =>
        {
            foreach (var assignment in State.Running.Assignments.ForComponent(project))
            {
                var decision = ComponentCommandBuilder.Decision(
                    State,
                    assignment.Wanted ? "stop" : "remove",
                    project,
                    assignment.Instance.Ordinal
                );
                await CommitAsync(envelope => envelope.Decide = new Decide { Decisions = { decision } });
            }

            return !State.Running.Components.ContainsKey(project);
        });

    private HashSet<string> TablesWith(string name)
    {
        _node.Session.Store.Flush();
        return _node.Session.Store.ReadRows(database =>
            Tables
                .All.Where(table =>
                {
                    using var rows = database.PrepareOnce($"SELECT 1 FROM {table.Name} WHERE instr(key || value, '{name}') > 0");
                    return rows.Step();
                })
                .Select(table => table.Name)
                .ToHashSet()
        );
    }

    private Task<CommandReply> CommitAsync(Action<CommandEnvelope> fill)
    {
        var envelope = RequestIds.Envelope("", new Pryvd.Model.Actor("n1", 0, 1), "test");
        fill(envelope);
        return LeaderCalls.ProposeAsync(_node.Session, envelope);
    }

    private async Task<string> CallAsync(string method, string request = "")
    {
        var (code, text) = await CredentialClient.CallAsync(_node.Channel, method, request);
        Assert.True(code == StatusCode.OK, $"{method}: {code} {text}");
        return text;
    }
}
