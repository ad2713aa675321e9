using Grpc.Core;
using Pryvd.Model;

namespace Pryvd.Tests.Access;

[Trait("Length", "Slow")]
public sealed class SharedVariableTests(TenantCluster cluster) : IClassFixture<TenantCluster>
{
    [Theory]
    [InlineData("stag*", StatusCode.OK)]
    [InlineData("staging", StatusCode.PermissionDenied)]
    [InlineData("stagi*", StatusCode.PermissionDenied)]
    public async Task Only_a_credential_for_all_matching_namespaces_changes_their_variables(string space, StatusCode expected)
    {
        using var client = await cluster.LogInAsync("deploy", space);

        var (code, _) = await client.CallAsync("Vars/SetVars", "'scope':'namespace/stag*','vars':[{'key':'a','json':'1'}]");

        Assert.Equal(expected, code);
    }

    [Fact]
    public async Task A_namespace_reads_its_own_variable_or_that_of_the_longest_pattern_and_a_purge_leaves_shared_ones()
    {
        await cluster.AsRootAsync("Namespaces/PutNamespace", "'name':'pr-17','create':true");
        foreach (var name in new[] { "*", "pr-*", "pr-17" })
        {
            await cluster.AsRootAsync("Vars/SetVars", $"'scope':'namespace/{name}','vars':[{{'key':'mail','json':'1'}}]");
        }

        Assert.Equal(
            ("pr-17", "pr-*", "*", null),
            (ScopeOf("_pr-17_shop"), ScopeOf("_pr-18_shop"), ScopeOf("_qa_shop"), ScopeOf("shop"))
        );

        await cluster.AsRootAsync("Namespaces/DeleteNamespace", "'name':'pr-17','purge':true");

        Assert.Equal("pr-*", ScopeOf("_pr-17_shop"));
    }

    private string? ScopeOf(string component) =>
        VarResolution.Find(cluster.Leader.Session.Store.Read().State, "n1", "", component, "mail")?.Name.Scope.Name;
}
