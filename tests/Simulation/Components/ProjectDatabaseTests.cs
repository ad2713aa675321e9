using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Networking;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Specs;
using Xunit.Abstractions;

namespace Simulation.Components;

/// <summary>H3: a project with replicated PostgreSQL, applied from its file, loses no acknowledged commit.</summary>
public sealed class ProjectDatabaseTests(ITestOutputHelper output)
{
    private const string File = """
        component: shop
        home: move
        parts:
          db: { image: "postgres:17", data: { pgdata: /var/lib/postgresql/data }, replicas: 3 }
          web: { image: web, cache: true, after: { db: healthy } }
        """;

    [Fact]
    [Trait("Length", "Slow")]
    public void A_project_keeps_every_acknowledged_commit_through_failovers()
    {
        var only = Number("SIM_COMPONENT_SEED");
        var (first, seeds) = only is { } seed ? (seed, 1) : (1, (int)ComponentSeeds.Count(12));
        var promotions = Enumerable.Range(first, seeds).Sum(number => Run(number, positionStep: 1));

        output.WriteLine($"{seeds} seeds, {promotions} promotions");
        Assert.True(only is not null || promotions >= seeds, $"only {promotions} promotions");
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void The_promotion_of_a_follower_that_is_behind_is_found_as_a_lost_commit()
    {
        var failure = Assert.Throws<SimulationException>(() => Enumerable.Range(1, 30).Sum(seed => Run(seed, positionStep: 16)));

        Assert.Contains("lacks some of the", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    public void A_roll_switches_the_database_then_moves_the_project_and_reboots_once_both_serve(ulong seed)
    {
        var run = new ComponentRun(seed, 3, drift: 0.02, isCalm: true) { StepMs = 10 };
        run.Database = new SimDatabase(run, "shop.db");
        Deploy(run, File.Replace("home: move", "home: anywhere", StringComparison.Ordinal));
        run.Advance(20_000);
        var roll = RollJob.Create(["n1", "n2", "n3"], "", reboot: true, needsApproval: false, []);
        run.Commit(
            new CommandEnvelope { PutJob = JobRecords.ToProto(JobRules.Start(roll, new StepInput { State = run.State.Newest })) }
        );

        for (var waitedMs = 0; run.State.Newest.Jobs.Values.First() is { IsOpen: true } job; waitedMs += 10)
        {
            var running = run.State.Newest.Running;
            var down = running.Assignments.All.Count(item => item.Role != InstanceRole.Follower && !running.IsServing(item));
            Assert.True(down <= (job.Step == "empty" ? 1 : 0), string.Join('\n', run.LogLines.TakeLast(30)));
            Assert.True(waitedMs < 300_000, job.Message);
            run.Advance(10);
        }

        Assert.Equal((JobState.Done, 1), (run.State.Newest.Jobs.Values.First().State, run.Database.Promotions));
    }

    private static int? Number(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    /// <returns>The number of promotions.</returns>
    private static int Run(int seed, int positionStep)
    {
        var run = new ComponentRun((ulong)seed, 3 + (seed % 3), drift: 0.02, isCalm: true);
        var database = run.Database = new SimDatabase(run, "shop.db") { PositionStep = positionStep };
        try
        {
            Deploy(run, File);
            run.Advance(20_000 + run.Next(500));
            var first = run.Nodes.Single(node => node.Primaries.Any());
            first.CutPower();
            run.Advance(10_000);
            SimulationException.Require(database.Promotions == 1, "no follower took over within 10 s");
            first.Start();
            run.Advance(run.Next(15_000));
            for (var round = 0; round < 4; round++)
            {
                CutPower(run);
            }

            run.Advance(30_000);
            var acknowledged = database.Acknowledged;
            run.Advance(1_000);
            SimulationException.Require(database.Acknowledged > acknowledged, "the database acknowledges no commits");
            var running = run.State.Newest.Running;
            SimulationException.Require(running.Assignments.All.Count(running.IsServing) == 4, "not all instances are healthy");
            return database.Promotions;
        }
        catch (Exception failure)
        {
            throw new SimulationException(
                $"{failure.Message}\nAgain: SIM_COMPONENT_SEED={seed}\n{string.Join('\n', run.LogLines.TakeLast(60))}",
                failure
            );
        }
    }

    internal static void Deploy(ComponentRun run, string yaml)
    {
        run.RaiseVersion();
        var network = new SetNetwork
        {
            Enabled = true,
            Range = "10.200.0.0/16",
            Port = PrivateNetwork.DefaultPort,
            Mtu = PrivateNetwork.DefaultMtu,
        };
        run.Commit(new CommandEnvelope { SetNetwork = network });
        var file = new Pryv.V1.ComponentFile
        {
            Name = "shop.yaml",
            Yaml = yaml,
            FromCompose = true,
        };
        foreach (var image in SpecFiles.Contents(yaml).Select(content => content.Name))
        {
            var hash = ReplacedSecrets.HashOf(image);
            file.Artifacts[image] = new Pryv.V1.ArtifactContent
            {
                Sha256 = hash,
                Size = 1,
                ImageId = $"sha256:{hash}",
            };
        }

        run.Put(SpecCompiler.Compile(run.State.Newest, [file], previous: null).Single());
    }

    /// <summary>The primary's machine loses power, sometimes shortly before or after others. They return in any order.</summary>
    private static void CutPower(ComponentRun run)
    {
        var victims = run.Nodes.Where(node => node.Primaries.Any() || run.Next(5) == 0).OrderBy(_ => run.Next(100)).ToList();
        foreach (var node in victims)
        {
            run.Log($"n{node.Number} loses its power");
            node.CutPower();
            run.Advance(run.Next(2_000));
        }

        foreach (var node in victims.OrderBy(_ => run.Next(100)).ToList())
        {
            run.Advance(3_000 + run.Next(12_000));
            run.Log($"n{node.Number} is back");
            node.Start();
        }

        run.Advance(run.Next(15_000));
    }
}
