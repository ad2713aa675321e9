using Pryv.V1;
using Pryvd.Api;
using Pryvd.Summaries;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Api;

/// <summary>The states and sentences that the command line and the dashboard show.</summary>
public sealed class SummaryTests
{
    private const string Notes = """
        component: notes
        ports: { http: { part: web, port: 80 } }
        routes: { notes.example: http }
        parts: { web: { image: web, data: { uploads: /uploads } } }
        """;

    private readonly ShopCluster _cluster = new();

    [Fact]
    public void A_project_is_down_with_the_node_of_its_only_instance()
    {
        _cluster.Deploy(Notes);
        var node = Show("notes").Instances[0].Node;
        Assert.Equal(Levels.Create("good", "healthy"), Show("notes").Summary);
        Assert.True(Show("notes").Sites[0].Served);

        _cluster.Apply(Make.State(node, "ready", "unreachable"));
        Assert.Equal(
            Levels.Create("bad", "down", $"notes cannot be reached, because {node} does not answer."),
            Show("notes").Summary
        );

        _cluster.Apply(Make.State(node, "unreachable", "dead"));
        Assert.Equal(
            Levels.Create("bad", "down", $"notes is down, because {node} is dead. It cannot run until that node is back."),
            Show("notes").Summary
        );
        Assert.False(Show("notes").Sites[0].Served);
    }

    [Theory]
    [InlineData("follower", "warning", "degraded", "A follower of shop/db is in a crash loop")]
    [InlineData("primary", "bad", "down", "The primary of shop/db is in a crash loop")]
    public void Followers_do_not_stand_in_for_a_primary(string role, string level, string state, string text)
    {
        _cluster.Deploy(ShopCluster.File);
        _cluster.Report(
            role == "primary" ? _cluster.Primary : _cluster.Replicas.First(item => item != _cluster.Primary),
            "crash_loop"
        );

        var summary = Show("shop").Summary;

        Assert.Equal((level, state), (summary.Level, summary.State));
        Assert.StartsWith(text, summary.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_project_without_instances_is_not_healthy()
    {
        _cluster.Deploy("component: idle\ncount: 0\ncommand: [sleep, infinity]");

        Assert.Equal(Levels.Create("idle", "no instances"), Show("idle").Summary);
    }

    [Theory]
    [InlineData(0, 1_000, "good", "in sync", "")]
    [InlineData(0, 8_000, "warning", "not confirmed", " This was last confirmed 8 s ago.")]
    [InlineData(9_000, 0, "warning", "not confirmed", " This was last confirmed 9 s ago.")]
    [InlineData(-1, 0, "warning", "not confirmed", " This was last confirmed at an unknown time.")]
    public void A_statement_on_safety_shows_its_age_after_five_seconds(
        int stateAgeMs,
        int silentMs,
        string level,
        string state,
        string age
    )
    {
        var standby = new Standby
        {
            Node = "n2",
            Mirrored = true,
            InSync = true,
            SilentMs = silentMs,
        };
        var project = new Component
        {
            Instances = { new Instance { Standby = standby } },
            Safety = new DataSafety { Copy = "standby", InSync = true },
        };

        new SafetySummaries(_cluster.State, Make.StartMs, stateAgeMs).AddTo(project);

        Assert.Equal(Levels.Create(level, "standby", $"The standby has every flushed write.{age}"), project.Safety.Summary);
        Assert.Equal((level, state), (standby.Summary.Level, standby.Summary.State));
    }

    [Fact]
    public void A_spec_that_was_too_long_for_its_event_is_compared_with_the_previous_version()
    {
        _cluster.Deploy(Notes);
        _cluster.Deploy(Notes.Replace("image: web,", "image: web, environment: { A: b },", StringComparison.Ordinal));
        var changed = new Event
        {
            Kind = "component.put",
            Subject = "component/notes",
            TimeMs = _cluster.State.Running.Versions.ForComponent("notes")[^1].TimeMs,
            Old = """{"bytes":5000,"sha256":"aa"}""",
            New = """{"bytes":5010,"sha256":"bb"}""",
        };

        Assert.Equal("version 2, parts.web.environment.A: b", EventChanges.Describe(changed, _cluster.State.Running));
    }

    private Component Show(string name) => ComponentMessages.ToProto(_cluster.State, _cluster.State.Running.Components[name]);
}
