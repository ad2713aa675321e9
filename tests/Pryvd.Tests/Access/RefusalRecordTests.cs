using Grpc.Core;
using Pryvd.Api;
using Pryvd.Model.Auditing;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Access;

[Trait("Length", "Slow")]
public sealed class RefusalRecordTests(TenantCluster cluster) : IClassFixture<TenantCluster>
{
    [Theory]
    [InlineData("deploy", "Programs/RunProgram", "'order':{'instance':'bank/0'}", "bank/0")]
    [InlineData("view", "Programs/RunProgram", "'order':{'instance':'bank/1'}", "bank/1")]
    [InlineData("deploy", "Ports/ForwardPort", "'target':{'instance':'bank/2'}", "bank/2")]
    [InlineData("deploy", "Backups/CreateBackup", "'subjects':['bank/3']", "bank/3")]
    [InlineData("deploy", "Logs/FindLogs", "'subject':'bank/4'", "bank/4")]
    [InlineData("deploy", "Components/ApplyComponents", "'namespace':'vault'", "vault")]
    public async Task A_refused_call_is_recorded_with_its_subject(string role, string path, string request, string subject)
    {
        using var client = await cluster.LogInAsync(role, "staging");

        Assert.Equal(StatusCode.PermissionDenied, (await client.CallAsync(path, request)).Code);

        await Within.UntilAsync(async () =>
            (await cluster.AsRootAsync("Audit/SearchAudit")).Contains($"\"subject\": \"{subject}\"", StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("TakeImage", StatusCode.ResourceExhausted, AuditKinds.Failed)]
    [InlineData("PutImage", StatusCode.OK, null)]
    [InlineData("ApplyComponents", StatusCode.Aborted, AuditKinds.Changed)]
    public void The_uploads_of_a_plan_are_not_changes(string action, StatusCode outcome, string? kind) =>
        Assert.Equal(kind, AuditedCalls.KindOf(action, outcome));
}
