using System.Diagnostics;
using System.Globalization;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Commands;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// M13, R8: three nodes of the previous release are upgraded one by one, in an order chosen by a seed, while clients write and
/// components run. Nodes are killed, and one is downgraded temporarily. PRYVD_RELEASES is the folder in which tests/releases.sh
/// built the releases, and UPGRADE_SEED and UPGRADE_SEEDS select the seeds; make e2e-upgrade sets them.
/// </summary>
public sealed class UpgradeTests(ITestOutputHelper output) : BeatingTest(output)
{
    private static readonly TimeSpan MaxWriteGap = TimeSpan.FromSeconds(5);

    private const string Release = "0.10";

    /// <summary>The oldest release that runs beside this one. A cluster of an older release is upgraded to it first.</summary>
    private const string Oldest = Release;

    private const string TooOld = "0.9";

    private readonly List<TimeSpan> _gaps = [];

    public static TheoryData<string, int> Seeds
    {
        get
        {
            var runs = new TheoryData<string, int>();
            foreach (var seed in Enumerable.Range(Setting("UPGRADE_SEED", 1), Setting("UPGRADE_SEEDS", 1)))
            {
                runs.Add(Release, seed);
            }

            return runs;
        }
    }

    [Fact]
    public void M13_every_command_of_the_release_is_tried_or_listed_as_untried() => Assert.Empty(ReleasedDay.Untried());

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("requirement", "M13")]
    [Trait("Length", "Long")]
    public async Task M13_an_upgrade_loses_no_write_and_restarts_no_instance(string release, int seed)
    {
        var old = Old(release);
        await FormAsync(old);

        // On a busy machine, a daemon can need 20 s to start. Its leases must not expire meanwhile.
        await RunAllAsync(TimeSpan.FromSeconds(60));
        await using var writers = new Writers(6, [.. Nodes.Nodes]);
        await writers.MoreAsync(50);

        var random = new Random(seed);
        var order = Nodes.Nodes.OrderBy(_ => random.Next()).ToList();
        foreach (
            var (node, program) in ((Harness.Node, string?)[])
                [(order[0], null), (order[0], old), (order[1], null), (order[0], null), (order[2], null)]
        )
        {
            await StepAsync(writers, random, node, program);
        }

        // The next change of a component raises the cluster's version, but only once the last node has reported its own.
        await Until.Holds("the cluster has recorded all upgrades", async () =>
            (await Nodes[0].CliJson("node", "list"))
                .Ok()
                .Json.GetProperty("nodes")
                .EnumerateArray()
                .All(node => !node.GetProperty("version").GetString()!.StartsWith(release, StringComparison.Ordinal))
        );
        await MoveAsync();
        Assert.Equal(CommandVersions.Known, (await Nodes[0].StatusAsync()).ClusterVersion);
        await writers.StopAsync();
        foreach (var node in Nodes.Nodes)
        {
            await writers.VerifyOnAsync(node);
        }

        RequireNoRestart();
        Output.WriteLine(
            $"UPGRADED from {release}, seed {seed}: {writers.Acknowledged} writes, longest pause {_gaps.Max().TotalMilliseconds:F0} ms"
        );
    }

    /// <summary>The CLI of one version sends the commands while the other version leads.</summary>
    [Theory]
    [InlineData("old")]
    [InlineData("new")]
    [Trait("requirement", "M13")]
    [Trait("Length", "Long")]
    public async Task M13_the_commands_of_the_previous_release_work_in_a_mixed_version_cluster(string program)
    {
        var old = Old();
        await FormAsync(old);
        await RestartAsync(Nodes[0], isKilled: false, program: null);
        var apiNode = Nodes[program == "old" ? 0 : 1];
        await LeadAsync(apiNode);
        Assert.Empty(await new ReleasedDay(Nodes, Output.WriteLine).RunAsync(apiNode, program == "old" ? old : null));
        await Nodes.SameDigestAsync();
    }

    /// <summary>The new version leaves the data unchanged, so the intermediate release can continue with it.</summary>
    [Fact]
    [Trait("requirement", "M13")]
    [Trait("Length", "Long")]
    public async Task M13_the_new_version_refuses_to_run_with_nodes_that_are_too_old_and_says_what_to_install()
    {
        await FormAsync(Old(TooOld));
        await RefusedAsync(Nodes[2]);
        await RestartAsync(Nodes[2], isKilled: false, Old(Oldest));
        await Nodes.VotersAsync(3);

        // If the operator upgrades the other nodes instead, the waiting node starts automatically.
        await RefusedAsync(Nodes[2]);
        await RestartAsync(Nodes[1], isKilled: false, Old(Oldest));
        await RestartAsync(Nodes[0], isKilled: false, Old(Oldest));
        await Until.Holds("the new version runs by itself", async () => (await Nodes[2].StatusAsync()).Problem.Length == 0);
        await Nodes.SameDigestAsync();
    }

    private static async Task RefusedAsync(Harness.Node node)
    {
        await RestartAsync(node, isKilled: false, program: null);
        await Until.Holds("the new version says why it does not run", async () =>
            (await node.StatusAsync()).Problem.Contains(
                $"runs pryvd {TooOld}, which is not compatible with",
                StringComparison.Ordinal
            )
        );
        Assert.Contains($"Install {Oldest} here", (await node.StatusAsync()).Problem, StringComparison.Ordinal);
    }

    internal static string Old(string release = Release)
    {
        var old = Path.Combine(
            Environment.GetEnvironmentVariable("PRYVD_RELEASES")
                ?? Path.Combine(Pryvd.Tests.House.Repository.Root, "out/releases"),
            release,
            "pryvd"
        );
        Assert.True(File.Exists(old), $"{old} is missing; make e2e-upgrade builds it");
        return old;
    }

    private async Task FormAsync(string program)
    {
        foreach (var node in Enumerable.Range(0, 3).Select(_ => Nodes.Add()))
        {
            node.Program = program;
        }

        await Task.WhenAll(Nodes.Nodes.Select(node => node.StartAsync()));
        (await Nodes[1].JoinAsync(Nodes[0], await Nodes.InitAsync(), TestCluster.JoinTimeout)).Ok();
        (await Nodes[2].JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]), TestCluster.JoinTimeout)).Ok();
        await Nodes.VotersAsync(3);
    }

    /// <summary>
    /// Restarts one node with another version, and sometimes kills a node. Afterwards all nodes must run and have the same state.
    /// </summary>
    private async Task StepAsync(Writers writers, Random random, Harness.Node node, string? program)
    {
        var (began, stalls) = (Stopwatch.GetTimestamp(), new Stalls());
        Output.WriteLine($"{node.Name} gets {program ?? "the new version"}");
        await RestartAsync(node, isKilled: random.Next(3) == 0, program);
        if (random.Next(4) > 0)
        {
            await LeadAsync(node);
        }

        await writers.MoreAsync(20);
        if (random.Next(2) == 0)
        {
            var victim = Nodes.Nodes[random.Next(3)];
            await RestartAsync(victim, isKilled: true, victim.Program);
        }

        await Nodes.VotersAsync(3);
        await writers.MoreAsync(20);
        _gaps.Add(writers.LongestGapSince(began));
        Stalls.RequireWithin("nothing was written", _gaps[^1], MaxWriteGap, stalls.Elapsed);
        await writers.WhilePausedAsync(async () => await Nodes.SameDigestAsync());
    }

    private static async Task RestartAsync(Harness.Node node, bool isKilled, string? program)
    {
        if (isKilled)
        {
            node.Kill();
        }
        else
        {
            Assert.Equal(0, await node.TerminateAsync());
        }

        node.Program = program;
        await node.StartAsync();
    }

    /// <summary>Transfers leadership to the node, so that both versions get to lead.</summary>
    private static Task<TimeSpan> LeadAsync(Harness.Node node) => Until.Holds($"{node.Name} leads", async () =>
        {
            try
            {
                return (
                        await node.Raft.TransferAsync(
                            new TransferRequest { Node = node.Name },
                            deadline: DateTime.UtcNow + TimeSpan.FromSeconds(5)
                        )
                    ).Leader == node.Name;
            }
            catch (RpcException)
            {
                return await node.TryStatusAsync() is { } status && status.Leader == node.Name;
            }
        });

    /// <summary>
    /// Moves an instance while the guards still run the previous release. They are not restarted, because the instances are their
    /// children.
    /// </summary>
    private async Task MoveAsync()
    {
        var file = Nodes[0].PathOf("mover.yaml");
        await File.WriteAllTextAsync(
            file,
            "component: mover\nhome: move\ncommand: [/bin/sh, -c, 'echo here >> \"$PRYVD_DATA/starts\"; exec sleep 1000000']\n"
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "40s")).Ok();
        (await Nodes[0].Cli("component", "move", "mover/0", "--timeout", "40s")).Ok();
        await Until.Holds("one node has the home, and the instance has started there", () =>
            Task.FromResult(
                Nodes.Nodes.Select(node => Path.Combine(HomeOf(node, "mover/0"), "starts")).Where(File.Exists).ToList()
                    is [var home]
                    && File.ReadLines(home).Count() == 2
            )
        );
    }

    private void RequireNoRestart() =>
        Assert.All((string[])[Leased, Loose, Waiter], component =>
            Assert.True(
                Beats.Lives(component).Count == Nodes.Nodes.Count,
                $"{component} was restarted:\n{string.Join('\n', Beats.Lives(component))}"
            )
        );

    private static int Setting(string name, int defaultValue) =>
        int.TryParse(Environment.GetEnvironmentVariable(name), NumberStyles.None, CultureInfo.InvariantCulture, out var set)
            ? set
            : defaultValue;
}
