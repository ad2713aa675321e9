using System.Text.Json;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;

namespace Pryvd.Tests.Api;

/// <summary>
/// Requirement V4: the audit log records the caller, the socket peer, the action and its outcome, but no values.
/// </summary>
public sealed class AuditTests(OneNode cluster) : IClassFixture<OneNode>
{
    private TestNode Node => cluster.Node;

    [Fact]
    public async Task A_write_is_on_record_with_who_what_and_how_it_ended()
    {
        await Node.Vars.SetVarsAsync(Ask.Set("group/a", "done", "\"value-of-it\""), Ask.InTime);
        var entry = Single("var/group/a/done");
        Assert.Contains("/pryv.v1.Vars/SetVars", entry, StringComparison.Ordinal);
        Assert.Contains($"uid {Libc.EffectiveUser()}, pid {Environment.ProcessId} on n1", entry, StringComparison.Ordinal);
        Assert.Contains("\"Outcome\":\"OK\"", entry, StringComparison.Ordinal);
        Assert.DoesNotContain("value-of-it", entry, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refused_write_is_on_record_as_well()
    {
        await Ask.RefusedAsync(StatusCode.FailedPrecondition, async () => await Node.Vars.SetVarsAsync(Ask.Set("", "refused", "1", ifVersion: 3), Ask.InTime));
        Assert.Contains("\"Outcome\":\"FailedPrecondition\"", Single("var/cluster/refused"), StringComparison.Ordinal);

        await Ask.RefusedAsync(StatusCode.InvalidArgument, async () => await Node.Vars.SetVarsAsync(Ask.Set("", "\"quoted\"\n{0}", "1"), Ask.InTime));
        var entry = JsonDocument.Parse(Single("quoted")).RootElement;
        var properties = entry.GetProperty("properties").EnumerateObject().ToDictionary(part => part.Name, part => part.Value);
        Assert.Equal(["Detail", "ElapsedMs", "Method", "Node", "Outcome", "Pid", "Subject", "Uid"], properties.Keys.Order(StringComparer.Ordinal));
        Assert.Contains("\"quoted\"\n{0}", properties["Detail"].GetString(), StringComparison.Ordinal);
        Assert.Equal(
            $"/pryv.v1.Vars/SetVars {properties["Subject"]} by uid {Libc.EffectiveUser()}, pid {Environment.ProcessId} on n1: InvalidArgument in {properties["ElapsedMs"]} ms {properties["Detail"]}",
            entry.GetProperty("message").GetString());

        await Ask.RefusedAsync(StatusCode.InvalidArgument, async () => await Node.Tokens.CreateTokenAsync(new CreateTokenRequest { Role = "king" }, Ask.InTime));
        Assert.Contains("\"Outcome\":\"InvalidArgument\"", Single("'king'"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Reads_are_not()
    {
        await Node.Nodes.ListNodesAsync(new ListNodesRequest(), Ask.InTime);
        await Node.Vars.ListVarsAsync(new ListVarsRequest(), Ask.InTime);
        await Node.Vars.ResolveVarsAsync(new ResolveVarsRequest { Node = "n1" }, Ask.InTime);
        Assert.DoesNotContain(Node.Log.Of(LogCategory.Audit), line => line.Contains("/List", StringComparison.Ordinal) || line.Contains("/Resolve", StringComparison.Ordinal));
    }

    /// <summary>Instance logs and backups may contain personal data.</summary>
    [Fact]
    public async Task Who_read_what_people_wrote_is_on_record()
    {
        await HealthyInstance.PutAsync(Node, "diary", "", 8_100);
        using (var lines = new Logs.LogsClient(Node.Channel).ReadLogs(new ReadLogsRequest { Instance = "diary/0" }, Ask.InTime))
        {
            while (await lines.ResponseStream.MoveNext(CancellationToken.None))
            {
            }
        }

        await Within.UntilAsync(() => Of("instance/diary/0").Count == 1);
        Assert.Contains("/pryv.v1.Logs/ReadLogs", Of("instance/diary/0")[0], StringComparison.Ordinal);

        await new Backups.BackupsClient(Node.Channel).TakeBackupAsync(new TakeBackupRequest { Subject = "diary/0", Copy = "0123456789", Folder = "/root/taken" }, Ask.InTime);
        Assert.Contains($"by uid {Libc.EffectiveUser()}", Single("backup 01234567 of diary/0 to /root/taken"), StringComparison.Ordinal);

        // This node cannot run programs, but the request is audited before it fails.
        using var visit = new Programs.ProgramsClient(Node.Channel).RunProgram(Ask.InTime);
        await visit.RequestStream.WriteAsync(new ProgramInput { Order = new ProgramOrder { Instance = "diary/0", Command = { "cat", "secrets" } } });
        await Assert.ThrowsAsync<RpcException>(() => visit.ResponseStream.MoveNext(CancellationToken.None));
        Assert.Contains($"for uid {Libc.EffectiveUser()}", Single("cat secrets begins in diary/0 on n1"), StringComparison.Ordinal);
    }

    private IReadOnlyList<string> Of(string about) => [.. Node.Log.Of(LogCategory.Audit).Where(line => line.Contains(about, StringComparison.Ordinal))];

    private string Single(string about) =>
        Assert.Single(Node.Log.Of(LogCategory.Audit), line => line.Contains(about, StringComparison.Ordinal));
}
