using System.Collections.Immutable;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>R6: how the agent's core handles the variables that configure an instance.</summary>
public sealed class ConfiguredInstanceTests
{
    private static readonly InstanceId Core0 = Make.Core0;

    private static readonly ComponentSpec Spec = Make.Spec("core") with
    {
        Command = ["/bin/core", "--smtp", "${SMTP}", "--host=${var.smtp.host}"],
        Environment = new SortedDictionary<string, string> { ["SMTP"] = "smtp://${var.smtp.host}:25", ["TEXT"] = "$${var.smtp.host}" },
    };

    [Fact]
    public void An_instance_starts_with_the_variables_that_its_command_and_environment_name()
    {
        var world = Given(Of("mail.example"));
        world.Live(2_000);

        var start = Assert.Single(world.Starts);
        Assert.Equal(["/bin/core", "--smtp", "smtp://mail.example:25", "--host=mail.example"], start.Command);
        Assert.Equal("smtp://mail.example:25", start.Environment["SMTP"]);
        Assert.Equal("${var.smtp.host}", start.Environment["TEXT"]);
        Assert.DoesNotContain(start.Environment.Keys, name => name.StartsWith("var", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("${PRYVD_NODE}")]
    [InlineData("$${X}$")]
    public void A_value_is_text_whatever_it_looks_like(string value)
    {
        var world = Given(Of(value));
        world.Live(2_000);
        Assert.Equal($"smtp://{value}:25", world.Starts[0].Environment["SMTP"]);
        Assert.Equal($"--host={value}", world.Starts[0].Command[^1]);
    }

    [Fact]
    public void An_instance_fails_and_says_why_until_its_variables_are_set()
    {
        var world = Given(order => Of("")(order) with { Problem = "variable smtp.host is not set" });
        world.Live(60_000);
        Assert.Empty(world.Starts);
        Assert.Equal((InstanceState.Failed, "variable smtp.host is not set"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        world.ConfigurationOf = Of("mail.example");
        world.ConfigureAll();
        world.Live(1);
        Assert.Single(world.Starts);
    }

    [Fact]
    public void A_start_that_failed_is_told_as_the_component_file_has_it()
    {
        var world = Given(order => Of("mail.example")(order) with { Secrets = new Dictionary<string, string> { ["\"hush-hush\""] = "var.key" } });
        (world.CanStart, world.StartFault) = (false, order => $"there is no {order.Command[^1]}, with hush-hush");
        world.Live(5_000);
        Assert.Contains("there is no --host=${var.smtp.host}, with ${var.key}", world.Status(Core0)!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_run_goes_on_while_its_new_version_cannot_be_configured()
    {
        var world = Given(Of("mail.example"));
        world.Live(2_000);

        world.ConfigurationOf = order => Of("")(order) with { Problem = "variable smtp.port is not set" };
        var next = Spec with { Command = [.. Spec.Command, "${var.smtp.port}"] };
        world.Order(Core0, (old, _) => old! with { Spec = next, SpecVersion = 2, RunVersion = 2 });
        world.Live(60_000);
        Assert.Single(world.Starts);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
        Assert.Contains("variable smtp.port is not set", world.Status(Core0)!.Detail, StringComparison.Ordinal);

        world.ConfigurationOf = Of("mail.example");
        world.ConfigureAll();
        world.Live(2_000);
        Assert.Equal(2, world.Starts.Count);
    }

    [Fact]
    public void Nothing_starts_before_its_variables_were_read()
    {
        var world = Given(_ => null);
        world.Live(60_000);
        Assert.Empty(world.Starts);
    }

    [Fact]
    public void A_running_instance_is_told_of_each_changed_file_once()
    {
        var world = Given(Marked(("a.conf", "1"), ("b.conf", "1")), WithFiles);
        world.Live(5_000);
        Assert.Empty(world.Told);

        world.ConfigurationOf = Marked(("a.conf", "2"), ("b.conf", "1"));
        world.ConfigureAll();
        world.Live(5_000);
        Assert.Equal(["a.conf"], world.Told);
        Assert.Single(world.Starts);
    }

    [Fact]
    public void A_file_that_changes_while_the_instance_starts_is_told_once_it_is_ready()
    {
        var world = Given(Marked(("a.conf", "1"), ("b.conf", "1")), WithFiles);
        world.Live(100);
        world.ConfigurationOf = Marked(("a.conf", "2"), ("b.conf", "1"));
        world.ConfigureAll();
        Assert.Equal(InstanceState.Starting, world.Status(Core0)!.State);
        Assert.Empty(world.Told);

        world.Live(2_000);
        Assert.Equal(["a.conf"], world.Told);
    }

    [Fact]
    public void A_file_that_changes_while_the_daemon_is_away_is_told_when_it_is_back()
    {
        var world = Given(Marked(("a.conf", "1"), ("b.conf", "1")), WithFiles);
        world.Live(5_000);
        world.ConfigurationOf = Marked(("a.conf", "1"), ("b.conf", "2"));
        world.RestartDaemon();
        world.Live(5_000);
        Assert.Equal(["b.conf"], world.Told);
    }

    [Fact]
    public void A_file_that_could_not_be_told_is_in_the_status()
    {
        var world = Given(Marked(("a.conf", "1"), ("b.conf", "1")), WithFiles);
        world.Live(5_000);
        (world.TellFault, world.ConfigurationOf) = ("nginx says no", Marked(("a.conf", "2"), ("b.conf", "1")));
        world.ConfigureAll();
        world.Live(5_000);
        Assert.Equal((InstanceState.Healthy, "nginx says no"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));
        Assert.Single(world.Told);
    }

    [Fact]
    public void What_only_a_start_reads_restarts_nothing_by_itself_but_the_status_says_so()
    {
        var world = Given(Marked(("", "1")));
        world.Live(5_000);
        world.ConfigurationOf = Marked(("", "2"));
        world.ConfigureAll();
        world.RestartDaemon();
        world.Live(60_000);
        Assert.Single(world.Starts);
        Assert.Equal((InstanceState.Healthy, StatusNote.RestartAwaited.Sentence()), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        world.Order(Core0, (old, index) => old! with { Restart = index });
        world.Live(5_000);
        Assert.Equal(2, world.Starts.Count);
        Assert.Equal("", world.Status(Core0)!.Detail);
    }

    [Fact]
    public void A_run_is_not_stopped_for_a_restart_that_could_not_start_it_again()
    {
        var world = Given(Of("mail.example"));
        world.Live(2_000);
        world.ConfigurationOf = order => Of("")(order) with { Problem = "variable smtp.host is not set" };
        world.ConfigureAll();
        world.Order(Core0, (old, index) => old! with { Restart = index });
        world.Live(5_000);
        world.RestartDaemon();
        world.Live(60_000);
        Assert.Single(world.Starts);
        Assert.NotNull(world.Run(Core0));
        Assert.Equal((InstanceState.Healthy, StatusNotes.NotAgain + "variable smtp.host is not set"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        world.ConfigurationOf = Of("other.example");
        world.ConfigureAll();
        world.Live(5_000);
        Assert.Equal(2, world.Starts.Count);
    }

    private static ComponentSpec WithFiles => Spec with
    {
        Files = [.. new[] { "a.conf", "b.conf" }.Select(path => new FileSpec(path, "", FileSpec.DefaultMode, null, FileChange.Signal, "SIGHUP", []))],
    };

    private static Func<Assignment, Configuration> Marked(params (string Path, string Mark)[] marks) => order => Of("")(order) with
    {
        Marks = marks.ToImmutableSortedDictionary(mark => mark.Path, mark => mark.Mark, StringComparer.Ordinal),
    };

    private static Func<Assignment, Configuration> Of(string host) => order => new Configuration
    {
        Generation = order.Generation,
        SpecVersion = order.SpecVersion,
        Values = new Dictionary<string, string> { ["var.smtp.host"] = host, ["var.smtp.port"] = "25" },
    };

    private static World Given(Func<Assignment, Configuration?> configuration, ComponentSpec? spec = null)
    {
        var world = new World { ConfigurationOf = configuration };
        world.Order(Core0, (_, index) => Make.Assignment(Core0, index, spec ?? Spec));
        return world;
    }
}
