using Pryvd.Cli;

namespace Pryvd.Tests.Cli;

/// <summary>A usage error exits with code 2, prints a message and a hint, and does not contact the daemon.</summary>
public sealed class UsageTests
{
    [Fact]
    public async Task A_question_that_cannot_be_asked_is_not_printed_as_an_error()
    {
        var lines = (await CliRun.RunAsync(null, "leave")).Error.ToString().Split('\n');

        Assert.DoesNotContain("error:", lines[0], StringComparison.Ordinal);
        Assert.Equal(
            "error: This needs confirmation, but there is no terminal on which to ask.",
            Assert.Single(lines, line => line.StartsWith("error:", StringComparison.Ordinal))
        );
    }

    [Theory]
    [InlineData("statu", "Did you mean 'status'?")]
    [InlineData("copy core/0:/x .", "'pryvd' has no command 'copy'.\nhint: 'pryvd cp' copies files")]
    [InlineData("cp a ./b:c", "Exactly one of the two paths must be in a service.")]
    [InlineData("cp shop/web:/a shop/db:/b", "Exactly one of the two paths must be in a service.")]
    [InlineData("cp a shop/web:/b --from 3f9c02ab", "Copies and backups cannot be changed.")]
    [InlineData("cp shop/web:/a -", "The destination must be a file or a folder.")]
    [InlineData("exec", "'pryvd exec' needs INSTANCE")]
    [InlineData("help nope", "'pryvd' has no command 'nope'.")]
    [InlineData("component nope --help", "'pryvd component' has no command 'nope'.")]
    [InlineData("snapshot ls", "hint: snapshots are plain files, written by 'pryvd snapshot save FILE'")]
    [InlineData("event list --since whenever", "'whenever' is not a valid starting point: give a duration, such as 10m")]
    [InlineData("stop", "'systemctl start pryvd' starts this node's daemon")]
    [InlineData("volume ls", "an instance keeps its data on its node")]
    [InlineData("component scale core", "'core' is not COMPONENT=COUNT, such as core=3.")]
    [InlineData("component scale core=-1", "is not COMPONENT=COUNT")]
    [InlineData("var", "needs one of set, get, list")]
    [InlineData("var st a=b", "Did you mean 'set'?")]
    [InlineData("status extra", "'pryvd status' has no argument 'extra'.")]
    [InlineData("status --tale", "Did you mean '--stale'?")]
    [InlineData("status -o xml", "it takes table or json")]
    [InlineData("status --timeout 10y", "'10y' is not a valid duration")]
    [InlineData("status --timeout", "Required argument missing")]
    [InlineData("init --var novalue", "'novalue' is not KEY=VALUE.")]
    [InlineData("init name", "has no argument 'name'")]
    [InlineData("component scale core three", "for example: 'pryvd component scale core=3'")]
    [InlineData("logs core/0 --sinse 1m", "has no option '--sinse'. Did you mean '--since'?")]
    [InlineData("logs core/0 --tail few", "--tail must be a whole number, not 'few'.")]
    [InlineData("job show core", "JOB must be a whole number, not 'core'.")]
    [InlineData("down", "'pryvd component stop shop' stops a project")]
    [InlineData("restore shop --at 1h --from 3f9c02ab", "--at and --from cannot be combined.")]
    [InlineData("restore shop --lost", "--lost takes no project")]
    [InlineData("restore shop --at soon", "'soon' is not a valid time.")]
    [InlineData("rollback", "name the project, or run the command in its folder")]
    [InlineData("delete", "'pryvd delete' needs ")]
    [InlineData("join", "'pryvd join' needs ")]
    [InlineData("join n1", "A join needs a token, and none was given.")]
    [InlineData("join n1 --token SECRET", "Did you mean '--token-file'?")]
    [InlineData("leave --purg", "Did you mean '--purge'?")]
    [InlineData("leave", "add --yes when you are sure")]
    [InlineData("token create --ttl soon", "'soon' is not a valid duration")]
    [InlineData("token create --ttl 10ms", "--ttl must be at least 1s.")]
    [InlineData("token create --role king", "it takes auto, voter, observer or witness")]
    [InlineData("token list --yes", "has no option '--yes'")]
    [InlineData("token revoke", "'pryvd token revoke' needs ")]
    [InlineData("node list x", "has no argument 'x'")]
    [InlineData("node show", "'pryvd node show' needs ")]
    [InlineData("node commission n1 --tag x", "'x' is not KEY=VALUE.")]
    [InlineData("node commission n1 --tag a=1 --tag a=2", "'a' is given twice with --tag")]
    [InlineData("node decommission n1", "add --yes when you are sure")]
    [InlineData("node tag n1", "Specify tags to set (KEY=VALUE) or to remove (--remove KEY).")]
    [InlineData("node tag n1 =v", "'=v' is not KEY=VALUE.")]
    [InlineData("node watch n1", "has no argument 'n1'")]
    [InlineData("var set", "'pryvd var set' needs ")]
    [InlineData("var set key", "'key' is not KEY=VALUE.")]
    [InlineData("var set --scope node/N1 a=1", "Node names are lowercase; use --scope node/n1")]
    [InlineData(
        "var set component:postgres password=x",
        "'component:postgres' is not KEY=VALUE. The scope is an option: --scope component/postgres"
    )]
    [InlineData("var set a=1 a=2", "'a' is given twice")]
    [InlineData("var set a=1 --scope moon", "'moon' is not a valid scope")]
    [InlineData("var set a=1 --scope group/", "'group/' is not a valid scope")]
    [InlineData("var set a=1 --string --json", "cannot be combined")]
    [InlineData("var set a=1 --secret --plain", "cannot be combined")]
    [InlineData("var set a={ --json", "The value of 'a' is not valid JSON (line 1, byte 2).")]
    [InlineData("var set a=- b=-", "cannot both be read from standard input")]
    [InlineData("var set a=@", "names no file")]
    [InlineData("var set a=1 b=2 --if-version 1", "--if-version applies to a single variable")]
    [InlineData("var set a=1 --if-version x", "'x' is not a valid version")]
    [InlineData("var set a=1 --if-version -1", "'-1' is not a valid version")]
    [InlineData("var get", "'pryvd var get' needs KEY: The variable.")]
    [InlineData("var get a b", "has no argument 'b'")]
    [InlineData("var list --scope x", "'x' is not a valid scope")]
    [InlineData("var history", "'pryvd var history' needs ")]
    [InlineData("var delete a --if-version v", "'v' is not a valid version")]
    [InlineData("var resolve", "--node")]
    [InlineData("var watch --scope x", "'x' is not a valid scope")]
    [InlineData("var import", "'pryvd var import' needs ")]
    [InlineData("var export x", "has no argument 'x'")]
    [InlineData("event list --limit 0", "--limit must be a number from 1 to 1000.")]
    [InlineData("event list --limit many", "--limit must be a number from 1 to 1000.")]
    [InlineData("event watch x", "has no argument 'x'")]
    [InlineData("snapshot save", "'pryvd snapshot save' needs ")]
    [InlineData("snapshot inspect", "'pryvd snapshot inspect' needs ")]
    [InlineData("snapshot restore f", "--data-dir")]
    [InlineData("snapshot restore f --data-dir d --recovery-key k", "add --yes when you are sure")]
    [InlineData("raft peers x", "has no argument 'x'")]
    [InlineData("raft transfer a b", "has no argument 'b'")]
    [InlineData("raft remove", "'pryvd raft remove' needs ")]
    [InlineData("raft remove n1", "add --yes when you are sure")]
    [InlineData("raft digest --at-least x", "--at-least must be a log index")]
    [InlineData("raft recover x", "has no argument 'x'")]
    [InlineData("dev --nodes 0", "--nodes must be from 1 to 9.")]
    [InlineData("dev --nodes many", "--nodes")]
    [InlineData("run --lissten x", "Did you mean '--listen'?")]
    [InlineData("check-config", "'pryvd check-config' needs ")]
    [InlineData("completion ksh", "it takes bash, zsh or fish")]
    [InlineData("version x", "has no argument 'x'")]
    public async Task A_usage_error_is_reported_without_contacting_the_daemon(string line, string expected)
    {
        await using var daemon = await FakeDaemon.Started();
        var run = await CliRun.RunAsync(daemon, line.Split(' '));
        Assert.Contains(expected, run.Error.ToString(), StringComparison.Ordinal);
        Assert.Contains("hint: ", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal((ExitCode.WrongUsage, ""), (run.ExitCode, run.Out.ToString()));
        Assert.Empty(daemon.Requests);
    }

    [Fact]
    public async Task An_unconfirmed_recovery_only_queries_what_would_be_lost()
    {
        await using var daemon = await FakeDaemon.Started();
        var run = await CliRun.RunAsync(daemon, "raft", "recover");
        Assert.Equal(ExitCode.WrongUsage, run.ExitCode);
        Assert.False(Assert.Single(daemon.RequestsOf<Pryv.V1.RecoverRequest>()).Confirm);
    }

    [Theory]
    [InlineData("PRYVD_TIMEOUT", "soon")]
    [InlineData("PRYVD_OUTPUT", "xml")]
    public async Task An_invalid_environment_variable_is_a_usage_error(string name, string value)
    {
        await using var daemon = await FakeDaemon.Started();
        var run = new CliRun(daemon) { Environment = { [name] = value } };
        Assert.Equal(ExitCode.WrongUsage, await run.ExecuteAsync(["var", "list"]));
        Assert.Contains($"{name} is '{value}'", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_token_on_the_command_line_is_refused_and_not_repeated()
    {
        var run = await CliRun.RunAsync(null, "join", "n1", "--token=pryvd1.secret");
        Assert.Equal(ExitCode.WrongUsage, run.ExitCode);
        Assert.DoesNotContain("secret", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_arguments_the_CLI_prints_the_commands_and_the_exit_codes()
    {
        var run = await CliRun.RunAsync(null);
        Assert.Equal(ExitCode.Done, run.ExitCode);
        foreach (var word in new[] { "init", "join", "status", "var", "raft", "snapshot", "Exit codes:" })
        {
            Assert.Contains(word, run.Out.ToString(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_help_gives_each_command_one_short_line()
    {
        var help = (await CliRun.RunAsync(null, "help")).Out.ToString();

        var commands = help[
            help.IndexOf("Begin:", StringComparison.Ordinal)..help.IndexOf("Options for", StringComparison.Ordinal)
        ];
        Assert.Contains("  exec  ", commands, StringComparison.Ordinal);
        Assert.All(commands.Split('\n'), line => Assert.InRange(line.Length, 0, 100));
    }

    [Fact]
    public void Every_verb_has_a_description_and_an_example()
    {
        foreach (var verb in Tree.Verbs())
        {
            Assert.False(string.IsNullOrWhiteSpace(verb.Description), verb.Name);
            Assert.True(verb.Examples.Count > 0, $"{verb.Name} has no example");
        }
    }

    /// <summary>
    /// Add a new command to this list if it is read-only or runs until it is stopped. All other commands must accept --yes, so
    /// that scripts can always pass it.
    /// </summary>
    [Fact]
    public void Every_command_that_changes_something_takes_yes()
    {
        string[] readOnly =
        [
            "access list",
            "alert list",
            "audit",
            "backup list",
            "check-config",
            "completion",
            "component diff",
            "component explain",
            "component export",
            "component history",
            "component list",
            "component plan",
            "component render",
            "component show",
            "compose config",
            "compose logs",
            "compose ps",
            "compose version",
            "context list",
            "data list",
            "dev",
            "dns status",
            "event list",
            "event watch",
            "explain",
            "follow list",
            "guard",
            "history",
            "https export",
            "https status",
            "job list",
            "job show",
            "job watch",
            "logs",
            "maintenance show",
            "namespace list",
            "namespace show",
            "network status",
            "node list",
            "node plan",
            "node show",
            "node watch",
            "notify list",
            "port-forward",
            "ps",
            "raft digest",
            "raft peers",
            "raft status",
            "route list",
            "route watch",
            "run",
            "show",
            "snapshot inspect",
            "status",
            "token list",
            "top",
            "traffic",
            "ui",
            "user export",
            "user list",
            "user plan",
            "user show",
            "var export",
            "var get",
            "var history",
            "var list",
            "var resolve",
            "var watch",
            "version",
        ];
        var root = Tree.Root();

        Assert.Equal(
            readOnly,
            Tree.ShownPaths()
                .Where(path => root.Parse($"{path} --yes").CommandResult.Command.Options.All(option => option.Name != "--yes"))
                .Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public async Task The_overview_names_every_command_once()
    {
        var run = await CliRun.RunAsync(null);
        var named = run
            .Out.ToString()
            .Split('\n')
            .Where(line => line.StartsWith("  ", StringComparison.Ordinal))
            .Select(line => line.Trim().Split(' ')[0])
            .ToList();
        Assert.All(Tree.Root().Subcommands.Where(command => !command.Hidden), command => Assert.Single(named, command.Name));
    }

    [Fact]
    public async Task Help_of_every_verb_shows_its_examples()
    {
        foreach (var path in Tree.Paths())
        {
            var run = await CliRun.RunAsync(null, [.. path.Split(' '), "--help"]);
            Assert.Equal(ExitCode.Done, run.ExitCode);
            Assert.Contains($"Examples:{Environment.NewLine}  ", run.Out.ToString(), StringComparison.Ordinal);
        }
    }
}
