using Pryv.Internal.V1;
using Pryvd.Cli;
using Pryvd.Cli.VarFiles;
using Pryvd.Membership;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Cli;

/// <summary>Commands for users, nodes and variables, against a node that runs no instances.</summary>
public sealed class CommandsOnNodeTests : IAsyncLifetime
{
    private TestNode _node = null!;

    public async Task InitializeAsync()
    {
        _node = await TestNode.InitAsync();
        await FirstReport.WaitAsync(_node.Session);
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task A_tag_that_no_node_has_is_named_as_the_reason()
    {
        await HealthyInstance.PutAsync(_node, "core", "", 21_000);

        var text = await RunAsync("user add ana --component core --tag disk=ssd", ExitCode.Conflict);

        Assert.Contains("No instance of core is on a node with disk=ssd", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_missing_instance_is_not_taken_for_a_misspelt_node()
    {
        await HealthyInstance.PutAsync(_node, "core", "", 21_000);

        Assert.DoesNotContain(
            "did you mean",
            await RunAsync("component move core/2 --to n2", ExitCode.NotFound),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "did you mean 'core'?",
            await RunAsync("component show coer", ExitCode.NotFound),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_node_that_is_commissioned_before_it_joins_is_listed()
    {
        await RunAsync("node commission n7 --group edge");

        Assert.Matches("n7 .*commissioned, not joined", await RunAsync("node list"));
        Assert.Contains("n7 is commissioned", await RunAsync("node show n7", ExitCode.NotFound), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("copy", true)]
    [InlineData(UserMoveJob.RetentionStep, false)]
    public async Task Status_mentions_a_user_move_only_until_it_has_finished(string step, bool isShown)
    {
        var envelope = RequestIds.Envelope("", new Pryvd.Model.Actor("n1", 0, 1), "test");
        var job = new JobRecord
        {
            Kind = "user-move",
            State = "running",
            Step = step,
            Subjects = { "user/core/ana" },
        };
        envelope.PutJob = new PutJob { Job = job };
        await LeaderCalls.ProposeAsync(_node.Session, envelope);

        Assert.Equal(isShown, (await RunAsync("status", code: null)).Contains("(user-move)", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Scaling_down_names_the_users_and_asks_whether_to_move_them()
    {
        await HealthyInstance.PutAsync(_node, "core", "", 21_000, count: 2);
        await RunAsync("user add ana --to core/1");

        var run = new CliRun(null) { CanPrompt = true }.WithInput("n\n");
        var text = await RunAsync(run, "component scale core=1 --detach", ExitCode.Done);

        Assert.Contains(
            "core/1 has 1 user, who cannot reach their data without the instance.\nMove them first? [y/N]",
            text,
            StringComparison.Ordinal
        );
        Assert.Contains("'pryvd user move --from core/1'", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("node decommission n1")]
    [InlineData("leave")]
    public async Task Removing_a_node_names_the_users_of_an_instance_that_ends_with_it(string command)
    {
        await HealthyInstance.PutAsync(_node, "core", "", 21_000, isOnEachNode: true);
        await RunAsync("user add ana --to core/0");

        var text = await RunAsync(new CliRun(null) { CanPrompt = true }.WithInput("n\nn\n"), command, ExitCode.Failed);

        Assert.Contains(
            "core/0 has 1 user, who cannot reach their data without the instance.\nMove them first?",
            text,
            StringComparison.Ordinal
        );
        Assert.Contains("only while its node is in the cluster", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("---\nport: 25\nhosts: [a, b]\nname: '{{ other }}'\n")]
    [InlineData("""{"port": 25, "hosts": ["a", "b"], "name": "{{ other }}"}""")]
    public async Task A_plain_mapping_is_imported_into_the_named_scope(string file)
    {
        Assert.Contains(
            "--scope",
            await RunAsync(new CliRun(null).WithInput(file), "var import -", ExitCode.Failed),
            StringComparison.Ordinal
        );

        await RunAsync(new CliRun(null).WithInput(file), "var import - --scope group/web", ExitCode.Done);

        Assert.Equal("25\n", await RunAsync("var get port --scope group/web"));
        Assert.Equal("{{ other }}\n", await RunAsync("var get name --scope group/web"));
    }

    [Fact]
    public async Task An_oversized_value_is_refused_before_the_rest_of_the_file_is_read()
    {
        var bytes = new byte[3 * LargeVarFile.MaxValueTextBytes];
        Array.Fill(bytes, (byte)'x');
        "big: "u8.CopyTo(bytes);
        using var input = new MemoryStream(bytes);

        var failure = await Assert.ThrowsAsync<CliException>(() => VarFile.ReadAsync(input, "web.yml", "group/web", default));

        Assert.Contains("the maximum for a variable", failure.Message, StringComparison.Ordinal);
        Assert.InRange(input.Position, 0, 2 * LargeVarFile.MaxValueTextBytes);
    }

    [Fact]
    public async Task Several_variables_are_deleted_unless_one_is_missing()
    {
        await RunAsync("var set a=1 b=2");

        await RunAsync("var delete a c", ExitCode.NotFound);
        await RunAsync("var delete a b");

        await RunAsync("var get a", ExitCode.NotFound);
        await RunAsync("var get b", ExitCode.NotFound);
    }

    private Task<string> RunAsync(string line, int? code = ExitCode.Done) => RunAsync(new CliRun(null), line, code);

    /// <param name="code">The expected exit code, or null for any.</param>
    private async Task<string> RunAsync(CliRun run, string line, int? code)
    {
        run.Environment["PRYVD_SOCKET"] = _node.Socket;
        var actual = await run.ExecuteAsync(line.Split(' '));
        var text = $"{run.Out}{run.Error}";
        Assert.True(actual == (code ?? actual), $"{line}: exit code {actual}: {text}");
        return text;
    }
}
