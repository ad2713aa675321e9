using System.Diagnostics;
using System.Globalization;
using EndToEnd.Faults.Recording;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Xunit.Abstractions;

namespace EndToEnd.Faults;

/// <summary>Invariant 6, M7: a suspended leader resumes and still believes that it leads.</summary>
[Trait("Category", "Faults")]
public sealed class SuspendTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int Reads = 16;

    /// <summary>
    /// The leader stays suspended for SUSPEND_SECONDS (for example 60), and at least until the other nodes accept writes without
    /// it.
    /// </summary>
    private static readonly TimeSpan Sleep = TimeSpan.FromSeconds(
        int.Parse(Environment.GetEnvironmentVariable("SUSPEND_SECONDS") ?? "2", CultureInfo.InvariantCulture)
    );

    [Fact]
    public async Task M7_a_suspended_leader_that_resumes_answers_pending_reads_with_the_latest_value_or_not_at_all()
    {
        await Nodes.FormThreeAsync();
        var old = await Nodes.LeaderAsync();
        var others = Nodes.Others(old);
        (await old.Cli("var", "set", "asked=1")).Ok();
        await using var recorder = new Recorder(Nodes.Nodes);
        await recorder.MoreWritesAsync(100);

        var asleep = Stopwatch.GetTimestamp();
        old.Pause();
        await recorder.MoreWritesAsync(100);
        await Until.Holds(
            "it has slept long enough",
            () => Task.FromResult(Stopwatch.GetElapsedTime(asleep) > Sleep),
            Sleep + Until.DefaultTimeout
        );
        (await others[0].Cli("var", "set", "asked=2")).Ok();
        var answers = Enumerable.Range(0, Reads).Select(_ => ReadAsync(old)).ToList();
        old.Resume();
        var woken = Stopwatch.GetTimestamp();
        Assert.All(await Task.WhenAll(answers), answer => Assert.True(answer is null or "2", $"it answered {answer}"));

        await Until.Holds("it follows", async () =>
            await old.TryStatusAsync() is { Quorum: true } status && status.Leader != old.Name
        );
        Measured("awake to following", Stopwatch.GetElapsedTime(woken));
        await recorder.MoreWritesAsync(50);
        await recorder.VerifyAsync();
        await Nodes.SameDigestAsync();
        Output.WriteLine(recorder.Summary());
    }

    private static async Task<string?> ReadAsync(EndToEnd.Harness.Node node)
    {
        try
        {
            var request = new GetVarRequest
            {
                Scope = "cluster",
                Key = "asked",
                Mode = new ReadMode(),
            };
            return (await node.Vars.GetVarAsync(request, deadline: DateTime.UtcNow + Until.DefaultTimeout)).Var.Json;
        }
        catch (RpcException)
        {
            return null;
        }
    }
}
