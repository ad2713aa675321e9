using Pryv.V1;

namespace Pryvd.Tests.Cli;

/// <summary>Escape sequences in a value or a name must not control the user's terminal.</summary>
public sealed class TerminalTests
{
    private const string Hostile = "\"one\\u001b]0;title\\u0007\\u001b[2J\\r\\u009b31m\\ntwo\\tthree\"";

    [Theory]
    [InlineData("var get a")]
    [InlineData("var get a -o json")]
    [InlineData("var list")]
    [InlineData("var export")]
    [InlineData("var history a")]
    public async Task A_value_cannot_control_the_terminal_of_its_reader(string command)
    {
        await using var daemon = await WithValueAsync();
        var run = new CliRun(daemon) { OutIsTerminal = true, Environment = { ["NO_COLOR"] = "1" } };

        Assert.Equal(0, await run.ExecuteAsync(command.Split(' ')));

        Assert.Contains("two", run.Out.ToString());
        Assert.DoesNotContain(run.Out.ToString(), c => char.IsControl(c) && c is not ('\n' or '\t'));
    }

    [Fact]
    public async Task A_pipe_gets_the_raw_value_and_a_terminal_gets_it_escaped()
    {
        await using var daemon = await WithValueAsync();

        Assert.Equal(
            "one\u001b]0;title\u0007\u001b[2J\r\u009b31m\ntwo\tthree\n",
            (await CliRun.RunAsync(daemon, "var", "get", "a")).Out.ToString()
        );

        var interactive = new CliRun(daemon) { OutIsTerminal = true };
        await interactive.ExecuteAsync(["var", "get", "a"]);
        Assert.Equal("one\\u001b]0;title\\u0007\\u001b[2J\\r\\u009b31m\ntwo\tthree\n", interactive.Out.ToString());
    }

    private static async Task<FakeDaemon> WithValueAsync()
    {
        var item = new Var
        {
            Key = "a",
            Scope = "cluster",
            Json = Hostile,
            Version = 1,
        };
        var daemon = await FakeDaemon.Started();
        return daemon
            .On<GetVarRequest>(_ => new GetVarReply { Var = item })
            .On<ListVarsRequest>(_ => new ListVarsReply { Vars = { item } })
            .On<GetVarHistoryRequest>(_ => new GetVarHistoryReply { Versions = { new VarVersion { Var = item } } });
    }
}
