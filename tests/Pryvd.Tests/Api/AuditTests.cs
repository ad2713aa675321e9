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
    public async Task A_write_is_audited_with_caller_subject_and_outcome()
    {
        await Node.Vars.SetVarsAsync(TestCalls.Set("group/a", "done", "\"value-of-it\""), TestCalls.WithDeadline);
        var entry = Single("var/group/a/done");
        Assert.Contains("/pryv.v1.Vars/SetVars", entry, StringComparison.Ordinal);
        Assert.Contains($"uid {Libc.EffectiveUser()}, pid {Environment.ProcessId} on n1", entry, StringComparison.Ordinal);
        Assert.Contains("\"Outcome\":\"OK\"", entry, StringComparison.Ordinal);
        Assert.DoesNotContain("value-of-it", entry, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rejected_write_is_audited_too()
    {
        await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () =>
            await Node.Vars.SetVarsAsync(TestCalls.Set("", "refused", "1", ifVersion: 3), TestCalls.WithDeadline)
        );
        Assert.Contains("\"Outcome\":\"FailedPrecondition\"", Single("var/cluster/refused"), StringComparison.Ordinal);

        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Vars.SetVarsAsync(TestCalls.Set("", "\"quoted\"\n{0}", "1"), TestCalls.WithDeadline)
        );
        var entry = JsonDocument.Parse(Single("quoted")).RootElement;
        var properties = entry.GetProperty("properties").EnumerateObject().ToDictionary(part => part.Name, part => part.Value);
        Assert.Equal(
            ["Detail", "ElapsedMs", "Method", "Node", "Outcome", "Pid", "Subject", "Uid"],
            properties.Keys.Order(StringComparer.Ordinal)
        );
        Assert.Contains("\"quoted\"\n{0}", properties["Detail"].GetString(), StringComparison.Ordinal);
        Assert.Equal(
            $"/pryv.v1.Vars/SetVars {properties["Subject"]} by uid {Libc.EffectiveUser()}, "
                + $"pid {Environment.ProcessId} on n1: InvalidArgument in {properties["ElapsedMs"]} ms {properties["Detail"]}",
            entry.GetProperty("message").GetString()
        );

        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Tokens.CreateTokenAsync(new CreateTokenRequest { Role = "king" }, TestCalls.WithDeadline)
        );
        Assert.Contains("\"Outcome\":\"InvalidArgument\"", Single("'king'"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Reads_are_not_audited()
    {
        await Node.Nodes.ListNodesAsync(new ListNodesRequest(), TestCalls.WithDeadline);
        await Node.Vars.ListVarsAsync(new ListVarsRequest(), TestCalls.WithDeadline);
        await Node.Vars.ResolveVarsAsync(new ResolveVarsRequest { Node = "n1" }, TestCalls.WithDeadline);
        Assert.DoesNotContain(Node.Log.InCategory(LogCategory.Audit), line =>
            line.Contains("/List", StringComparison.Ordinal) || line.Contains("/Resolve", StringComparison.Ordinal)
        );
    }

    /// <summary>Instance logs and backups may contain personal data.</summary>
    [Fact]
    public async Task Access_to_personal_data_is_audited()
    {
        await HealthyInstance.PutAsync(Node, "diary", "", 8_100);
        using (
            var lines = new Logs.LogsClient(Node.Channel).ReadLogs(
                new ReadLogsRequest { Instance = "diary/0" },
                TestCalls.WithDeadline
            )
        )
        {
            while (await lines.ResponseStream.MoveNext(CancellationToken.None)) { }
        }

        await Within.UntilAsync(() => EntriesAbout("instance/diary/0").Count == 1);
        Assert.Contains("/pryv.v1.Logs/ReadLogs", EntriesAbout("instance/diary/0")[0], StringComparison.Ordinal);

        await new Backups.BackupsClient(Node.Channel).TakeBackupAsync(
            new TakeBackupRequest
            {
                Subject = "diary/0",
                Copy = "0123456789",
                Folder = "/root/taken",
            },
            TestCalls.WithDeadline
        );
        Assert.Contains(
            $"by uid {Libc.EffectiveUser()}",
            Single("backup 01234567 of diary/0 to /root/taken"),
            StringComparison.Ordinal
        );

        // This node cannot run programs, but the request is audited before it fails.
        using var call = new Programs.ProgramsClient(Node.Channel).RunProgram(TestCalls.WithDeadline);
        await call.RequestStream.WriteAsync(
            new ProgramInput
            {
                Order = new ProgramOrder { Instance = "diary/0", Command = { "cat", "secrets" } },
            }
        );
        await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.MoveNext(CancellationToken.None));
        Assert.Contains(
            $"for uid {Libc.EffectiveUser()}",
            Single("cat secrets is started in diary/0 on n1"),
            StringComparison.Ordinal
        );
    }

    private IReadOnlyList<string> EntriesAbout(string about) =>
        [.. Node.Log.InCategory(LogCategory.Audit).Where(line => line.Contains(about, StringComparison.Ordinal))];

    private string Single(string about) =>
        Assert.Single(Node.Log.InCategory(LogCategory.Audit), line => line.Contains(about, StringComparison.Ordinal));
}
