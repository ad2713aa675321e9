using Pryvd.Model.Schema;

namespace Simulation.Components;

/// <summary>Invariant 20: after any change of a component the cluster settles, and then appends nothing to its log.</summary>
public sealed class SettlingTests
{
    public static TheoryData<string> Files => [.. SpecEdits.Files.Keys];

    [Fact]
    public void Every_key_has_a_valid_edit()
    {
        // A new name is a new component, and only 'component clone' sets the other key.
        var keys = SpecFields.Table.Fields.Select(field => field.Key?.Name).OfType<string>().Except(["component", "clone"]);
        var files = SpecEdits.Files.Values.Select(SpecEdits.Parse).ToList();

        Assert.All(keys, key =>
            Assert.Contains(SpecEdits.Values[key], value =>
                files.Exists(file => SpecEdits.Read(SpecEdits.Edit(file, key, value)) is not null)
            )
        );
    }

    [Theory]
    [Trait("Length", "Slow")]
    [MemberData(nameof(Files))]
    public void The_cluster_settles_after_each_edit_and_after_undoing_it(string name)
    {
        var file = SpecEdits.Parse(SpecEdits.Files[name]);
        var edits = SpecEdits.All.Where(edit => edit.Value is not null || file.Find(edit.Key) is not null);
        Assert.All(edits.Where(edit => SpecEdits.Read(SpecEdits.Edit(file, edit.Key, edit.Value)) is not null), edit =>
        {
            var cluster = new SettlingCluster(1, hasStandbys: true);
            Assert.True(cluster.Apply(file));
            cluster.Apply(SpecEdits.Edit(file, edit.Key, edit.Value));
            cluster.Apply(file);
        });
    }

    [Theory]
    [InlineData("count: 3", "count: 3, replicas: 2")]
    [InlineData("replicas: 2", "count: each_node")]
    [InlineData("count: 2", "count: 2, run: once, update: { verify: { command: check } }")]
    public void The_cluster_settles_after_changes_of_several_keys(params string[] versions)
    {
        var cluster = new SettlingCluster(1, hasStandbys: false);
        foreach (var keys in versions)
        {
            Assert.True(cluster.Apply(SpecEdits.Parse($"{{ component: app, command: run, {keys} }}")));
        }
    }

    [Theory]
    [InlineData("http: /", "db: { image: other }, web: { image: web }")]
    [InlineData("http: /", "db: { image: db }, web: { image: web, run: once }")]
    [InlineData("command: check", "db: { image: db }, web: { image: other }")]
    public void The_verification_of_a_project_ends(string check, string parts)
    {
        var file = SpecEdits.Parse(
            $$"""
            component: app
            ports: { http: { part: web, port: 80 } }
            update: { verify: { {{check}} } }
            parts: { db: { image: db }, web: { image: web } }
            """
        );
        var cluster = new SettlingCluster(1, hasStandbys: false);

        Assert.True(cluster.Apply(file));
        Assert.True(cluster.Apply(SpecEdits.Edit(file, "parts", $"{{ {parts} }}")));
    }

    /// <summary>SIM_COMPONENT_SEEDS sets the number of seeds.</summary>
    [Fact]
    [Trait("Length", "Slow")]
    public void The_cluster_settles_after_each_of_a_series_of_random_edits()
    {
        var seeds = (int)ComponentSeeds.Count(100);

        // Every other series changes only the keys that decide which instances exist and how they are replaced.
        string[] central = ["count", "home", "replicas", "exclusive", "run", "schedule", "standby", "update", "hooks", "nodes"];
        Assert.All(Enumerable.Range(1, seeds), seed =>
        {
            var random = new Random(seed);
            var edits = SpecEdits.All.Where(edit => seed % 2 == 0 || central.Contains(edit.Key)).ToArray();
            var cluster = new SettlingCluster((ulong)seed, hasStandbys: random.Next(2) == 0);
            var file = SpecEdits.Parse(SpecEdits.Files.Values.ElementAt(seed % SpecEdits.Files.Count));
            Assert.True(cluster.Apply(file));
            for (var step = 0; step < 25; step++)
            {
                var next = random
                    .GetItems(edits, 1 + random.Next(3))
                    .Aggregate(file, (edited, edit) => SpecEdits.Edit(edited, edit.Key, edit.Value));
                file = cluster.Apply(next, random.Next(3) == 0 ? random.Next(8_000) : null) ? next : file;
            }

            cluster.Settle();
        });
    }
}
