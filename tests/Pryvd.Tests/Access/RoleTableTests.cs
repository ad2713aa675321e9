using Grpc.Core;
using Pryvd.Api;

namespace Pryvd.Tests.Access;

/// <summary>Calls every method with each role, for its own namespace and two others, on the leader and through another node.</summary>
[Trait("Length", "Slow")]
public sealed class RoleTableTests(TenantCluster cluster) : IClassFixture<TenantCluster>
{
    /// <summary>
    /// Each line has a method, the role that it needs, a request, and for a stream the text at which to stop reading. A request
    /// with a $ is made for each namespace. Requests that would disturb the cluster fail after they have been authorized. The word
    /// before a role says that it is needed for the cluster, or for a whole namespace.
    /// </summary>
    private const string Table = """
        Artifacts/FindArtifact         | deploy        |
        Artifacts/FindImage            | deploy        |
        Artifacts/PutArtifact          | deploy        |
        Artifacts/PutImage             | deploy        |
        Artifacts/TakeImage            | deploy        |
        Audit/SearchAudit              | cluster admin |
        Backups/CreateBackup           | deploy        | 'subjects':['$C']
        Backups/CreateBackup           | deploy        | 'users':['x'],'component':'$C'
        Backups/CreateBackup           | cluster admin | 'subjects':['cluster']
        Backups/CreateBackup           | cluster admin |
        Backups/DeleteBackups          | admin         |
        Backups/FindPlace              | cluster admin | 'folder':'/nonexistent'
        Backups/ListBackups            | view          |
        Backups/RestoreBackup          | deploy        | 'instance':'$C/7','copy':'kept'
        Backups/TakeBackup             | cluster admin |
        Cluster/GetStatus              | view          | 'allAlerts':true
        Cluster/Init                   | root          |
        Cluster/Join                   | root          |
        Cluster/Leave                  | root          |
        Cluster/NewRequestId           | view          |
        ClusterRestores/FinishRestore  | cluster admin |
        ClusterRestores/GetRestore     | cluster view  |
        ClusterRestores/RestoreCluster | root          |
        Components/ApplyComponents     | deploy        | 'namespace':'$NS',$FILES
        Components/ApplyComponents     | deploy        | 'namespace':'$NS','former':{'component':'$C','version':9}
        Components/ChangeComponent     | deploy        | 'target':'$C','change':'start'
        Components/CompareSecrets      | deploy        | 'component':'$C'
        Components/DecideData          | admin         | 'instance':'$C/0','forget':true
        Components/DecideData          | cluster admin | 'instance':'$C/0','adopt':'/nonexistent'
        Components/DeleteComponent     | deploy        | 'name':'$C','ifVersion':99
        Components/ExplainInstance     | view          | 'instance':'$C/0'
        Components/GetComponent        | view          | 'name':'$C','withFile':true
        Components/GetComponentHistory | view          | 'name':'$C'
        Components/GetReplicas         | view          | 'name':'$C'
        Components/GetRestarts         | view          |
        Components/ListComponents      | view          | 'pageSize':1
        Components/PlanComponents      | deploy        | 'namespace':'$NS',$FILES
        Components/PlanInstanceMoves   | cluster view  |
        Components/ReadParts           | view          | 'component':'$C'
        Components/RenderInstance      | deploy        | 'instance':'$C/0/web','reveal':true
        Components/ResolveTarget       | view          | 'name':'$C'
        Components/RestartPart         | deploy        | 'part':'$C/web'
        Components/ScaleComponent      | deploy        | 'name':'$C','count':1
        Components/WatchComponents     | view          | | synced
        Components/WatchComponents     | view          | 'names':['$C']
        Components/WatchInstances      | view          | | synced
        Components/WatchInstances      | view          | 'component':'$C'
        DataCopies/CompareFiles        | deploy        | 'component':'$C'
        DataCopies/CreateClone         | deploy        | 'component':'$C','name':'_staging_copy','requestId':'!'
        DataCopies/CreateClone         | deploy        | 'component':'_staging_shop','name':'$C-copy','requestId':'!'
        DataCopies/CreateNamespaceCopy | cluster admin | 'component':'$C','namespace':'staging','requestId':'!'
        DataCopies/DeleteCopy          | admin         | 'id':'$COPY'
        DataCopies/FindLostFiles       | deploy        | 'instance':'$C/0'
        DataCopies/ListCopies          | view          |
        DataCopies/ListCopies          | view          | 'component':'$C'
        DataCopies/PlanClone           | deploy        | 'component':'_staging_shop','sources':[{'id':'$COPY','nodeId':'x'}]
        DataCopies/PlanNamespaceCopy   | cluster admin | 'component':'$C','namespace':'staging'
        DataCopies/PlanRestore         | deploy        | 'target':'$C'
        DataCopies/PlanRestore         | cluster admin | 'lost':true
        DataCopies/Restore             | deploy        | 'target':'$C'
        DataCopies/Restore             | deploy        | 'sources':[{'instance':'_staging_shop/0','id':'$COPY','nodeId':'x'}]
        DataCopies/RestoreCopy         | deploy        | 'id':'$COPY'
        DataCopies/TakeFiles           | deploy        | 'instance':'$C/web','copy':'none','path':'/'
        Events/ListEvents              | view          | 'limit':1000
        Events/ListEvents              | view          | 'since':'1:1:0'
        Events/WatchEvents             | view          | 'since':'1:1:0' | user/_staging_shop
        Figures/GetFigures             | view          |
        Grants/CreateGrant             | space admin   | 'name':'for-$NS','role':'admin','namespace':'$NS'
        Grants/CreateGrant             | cluster admin | 'name':'for-all','role':'view'
        Grants/CreateGrant             | cluster admin | 'name':'for-more','role':'view','namespace':'staging*'
        Grants/ListGrants              | admin         |
        Grants/RevokeGrant             | admin         | 'name':'for-staging'
        Jobs/ApproveJob                | admin         | 'id':$JOB
        Jobs/CancelJob                 | deploy        | 'id':$JOB
        Jobs/GetJob                    | view          | 'id':$JOB
        Jobs/ListJobs                  | view          |
        Jobs/MoveInstance              | admin         | 'instance':'$C/0','to':'n9'
        Jobs/PlanKeyRotation           | cluster admin |
        Jobs/PlanRebalance             | cluster view  |
        Jobs/RollNodes                 | cluster admin | 'requestId':'!'
        Jobs/RotateKeys                | cluster admin | 'requestId':'!'
        Jobs/StartDrill                | admin         | 'name':'$C','requestId':'!'
        Jobs/StartRebalance            | cluster admin | 'requestId':'!'
        Jobs/SwitchOver                | admin         | 'instance':'$C/0'
        Jobs/WatchJob                  | view          | 'id':$JOB
        Logs/FindLogs                  | deploy        | 'subject':'$C'
        Logs/FindLogs                  | cluster admin | 'subject':'$C','category':'audit'
        Logs/FindLogs                  | cluster admin |
        Logs/ReadLogs                  | deploy        | 'instance':'$C/0/web'
        Namespaces/DeleteNamespace     | cluster admin | 'name':'$NS','requestId':'!'
        Namespaces/ListNamespaces      | view          |
        Namespaces/PutNamespace        | cluster admin | 'name':'$NS'
        Networks/GetNetwork            | cluster view  |
        Networks/SetNetwork            | cluster admin | 'requestId':'!'
        Networks/TestNetwork           | cluster admin |
        Nodes/CommissionNode           | cluster admin |
        Nodes/DecommissionNode         | cluster admin |
        Nodes/GetNode                  | view          | 'node':'n1'
        Nodes/ListNodes                | view          |
        Nodes/OperateNode              | cluster admin |
        Nodes/TagNode                  | cluster admin |
        Nodes/TestPrograms             | cluster admin |
        Nodes/WatchNodes               | cluster view  |
        Ports/ForwardPort              | deploy        | 'target':{'instance':'$C/none'}
        Programs/RunProgram            | deploy        | 'order':{'instance':'$C/web'}
        Programs/RunProgram            | space deploy  | 'order':{'instance':'_staging_web'}
        Raft/GetDigest                 | cluster view  |
        Raft/ListPeers                 | cluster view  |
        Raft/Recover                   | root          |
        Raft/RemoveMember              | cluster admin |
        Raft/Transfer                  | cluster admin |
        Receivers/AcknowledgeAlerts    | cluster admin |
        Receivers/ListReceivers        | cluster view  |
        Receivers/SetSilence           | cluster admin |
        Receivers/TestReceiver         | cluster admin |
        Routes/GetHttpsStatus          | view          |
        Routes/GetPublicAddresses      | cluster view  |
        Routes/GetTraffic              | view          |
        Routes/ListRoutes              | view          |
        Routes/WatchRoutes             | view          |
        Snapshots/SaveSnapshot         | cluster admin | | never
        Tokens/CreateToken             | cluster admin |
        Tokens/ListTokens              | cluster admin |
        Tokens/RevokeToken             | cluster admin |
        Users/AddUsers                 | deploy        | 'component':'$C','users':[{'name':'bo','instance':'$C/0'}]
        Users/EraseUser                | admin         | 'component':'$C','name':'nobody'
        Users/GetUser                  | view          | 'component':'$C','name':'shop'
        Users/GetUser                  | cluster view  | 'name':'shop'
        Users/ListUsers                | view          | 'pageSize':1
        Users/ListUsers                | view          | 'component':'_staging_shop','instance':'$C/0'
        Users/ListUsers                | cluster view  | 'prefix':'f'
        Users/MoveUser                 | deploy        | 'component':'$C','name':'nobody'
        Users/MoveUser                 | admin         | 'component':'$C','name':'nobody','mayLeave':true
        Users/PlanUserMoves            | cluster view  |
        Users/RemoveUsers              | deploy        | 'component':'$C','names':['bo']
        Users/ReplicateUser            | deploy        | 'to':'$C/0','name':'nobody'
        Users/WatchUsers               | view          | 'component':'$C'
        Users/WatchUsers               | cluster view  |
        Vars/DeleteVar                 | deploy        | 'scope':'component/$C','key':'x'
        Vars/GetVar                    | space view    | 'scope':'component/$C-none','key':'password'
        Vars/GetVar                    | deploy        | 'scope':'component/$C','key':'password','reveal':true
        Vars/GetVar                    | cluster view  | 'key':'x'
        Vars/GetVar                    | cluster admin | 'key':'x','reveal':true
        Vars/GetVarHistory             | view          | 'scope':'component/$C','key':'password'
        Vars/ListVars                  | view          | 'pageSize':1
        Vars/ListVars                  | deploy        | 'scope':'component/$C','reveal':true
        Vars/ListVars                  | cluster admin | 'reveal':true
        Vars/ResolveVars               | view          | 'node':'n1','component':'$C'
        Vars/ResolveVars               | cluster admin | 'node':'n1','component':'$C','reveal':true
        Vars/RollbackVar               | deploy        | 'scope':'component/$C','key':'x'
        Vars/SetVars                   | space deploy  | 'scope':'namespace/staging','vars':[{'key':'x','json':'1'}]
        Vars/SetVars                   | deploy        | 'scope':'namespace/staging','vars':[{'scope':'component/$C','key':'x','json':'1'}]
        Vars/SetVars                   | cluster admin | 'vars':[{'key':'x','json':'1'}]
        Vars/SetVars                   | cluster admin | 'scope':'node/n1','vars':[{'key':'x','json':'1'}]
        Vars/WatchVars                 | view          | | _staging_shop
        Vars/WatchVars                 | view          | 'scope':'component/$C'
        """;

    private static readonly List<string> Roles = ["view", "deploy", "admin", "root"];

    internal static IEnumerable<string[]> Rows =>
        Table.Split('\n').Select(line => line.Split('|', StringSplitOptions.TrimEntries));

    [Fact]
    public void Every_method_has_a_rule_and_a_line_in_the_table()
    {
        var methods = RightsTable.Methods.Select(RightsTable.PathOf).Order().ToList();

        Assert.Equal(methods, AccessRules.All.Keys.Order());
        Assert.Equal(methods, Rows.Select(row => row[0]).Distinct().Order());
    }

    [Theory]
    [InlineData("view", "staging")]
    [InlineData("deploy", "staging")]
    [InlineData("admin", "staging")]
    [InlineData("view", "")]
    [InlineData("deploy", "")]
    [InlineData("admin", "")]
    public async Task A_role_may_call_what_the_table_says_and_learns_nothing_of_other_namespaces(string role, string space)
    {
        var credential = await cluster.GrantAsync("ana", role, space);
        await CallAllAsync(cluster, credential, role, Rows, seesOthers: space == "", (tenant, scope) =>
            space == "" || (tenant.Namespace == space && scope != "cluster")
        );
    }

    /// <param name="isInScope">Gets the target of a request, and the first word of the role that the request needs.</param>
    internal static async Task CallAllAsync(
        TenantCluster cluster,
        string credential,
        string role,
        IEnumerable<string[]> rows,
        bool seesOthers,
        Func<TenantCluster.Tenant, string, bool> isInScope
    )
    {
        var wrong = new List<string>();
        foreach (var node in new[] { cluster.Leader, cluster.Other })
        {
            using var client = new CredentialClient(node.Host.Address, credential);
            foreach (var row in rows)
            {
                foreach (var tenant in row[2].Contains('$') ? cluster.Tenants : cluster.Tenants[..1])
                {
                    var needs = row[1].Split(' ');
                    var isAllowed = isInScope(tenant, needs[0]) && Roles.IndexOf(role) >= Roles.IndexOf(needs[^1]);
                    var request = tenant.Fill(row[2]);

                    var (code, text) = await client.CallAsync(row[0], request, row.ElementAtOrDefault(3) ?? "");

                    var isLeak = !seesOthers && text.Contains(TenantCluster.Foreign) && !request.Contains(TenantCluster.Foreign);
                    var isFault =
                        code
                        is StatusCode.Unknown
                            or StatusCode.Internal
                            or StatusCode.Unauthenticated
                            or StatusCode.DeadlineExceeded;
                    if (isLeak || isFault || isAllowed == (code == StatusCode.PermissionDenied))
                    {
                        wrong.Add($"{node.Session.NodeName} {row[0]} {row[2]} for {tenant.Component}: {code} {text}");
                    }
                }
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Theory]
    [InlineData("Components/ListComponents")]
    [InlineData("DataCopies/ListCopies")]
    [InlineData("Events/ListEvents")]
    [InlineData("Jobs/ListJobs")]
    [InlineData("Routes/ListRoutes")]
    [InlineData("Users/ListUsers")]
    [InlineData("Vars/ListVars")]
    public async Task A_list_has_the_items_of_the_credentials_namespace_or_of_the_selected_one(string method)
    {
        using var client = await cluster.LogInAsync("view", "staging");
        var request = method == "Events/ListEvents" ? "'limit':1000" : "";

        var (_, own) = await client.CallAsync(method, request);
        var (_, selected) = await CredentialClient.CallAsync(cluster.Leader.Channel, method, request, headers: Select("staging"));
        var (_, outside) = await CredentialClient.CallAsync(client.Channel, method, request, headers: Select("default"));

        const string foreign = @"_foreign|foreign\.foreign";
        Assert.Matches(foreign, await cluster.AsRootAsync(method, request));
        Assert.All([own, selected], text => Assert.Contains("shop", text));
        Assert.DoesNotMatch(foreign, selected);
        Assert.DoesNotContain(TenantCluster.Foreign, own + outside);

        static Metadata Select(string space) => new() { { "pryvd-namespace", space } };
    }
}
