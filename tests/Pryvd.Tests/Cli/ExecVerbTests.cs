using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Cli;

public sealed class ExecVerbTests
{
    [Theory]
    [InlineData("exec shop/web rm /data/a --namespace staging")]
    [InlineData("exec shop/web rm --namespace=staging /data/a")]
    [InlineData("exec shop/web rm -- /data/a --namespace staging")]
    [InlineData("exec -it shop/web rm --namespace other --namespace staging")]
    [InlineData("--namespace staging exec shop/web rm /data/a --namespace default")]
    [InlineData("component exec shop/web rm /data/a --namespace staging")]
    [InlineData("ssh shop/web rm /data/a --context test")]
    [InlineData("exec shop/web rm /data/a --context=test")]
    public async Task An_option_behind_the_program_that_names_another_namespace_or_context_is_refused(string line)
    {
        var (run, orders) = await RunAsync(line);

        Assert.Equal(ExitCode.WrongUsage, run.ExitCode);
        Assert.Contains("Nothing was run", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Empty(orders);
    }

    [Theory]
    [InlineData("exec shop/web -- tool --namespace staging", "shop/web tool --namespace staging")]
    [InlineData("exec shop/web kubectl --namespace kube --context k8s", "shop/web kubectl --namespace kube --context k8s")]
    [InlineData("exec shop/web tool --namespace default", "shop/web tool --namespace default")]
    [InlineData("exec shop/web tool --namespace", "shop/web tool --namespace")]
    [InlineData("exec --namespace staging shop/web tool --namespace staging", "_staging_shop/web tool --namespace staging")]
    [InlineData("exec shop/web --namespace staging -- rm /data/a", "_staging_shop/web rm /data/a")]
    public async Task Other_arguments_reach_the_program(string line, string expected)
    {
        var (_, orders) = await RunAsync(line);

        var order = Assert.Single(orders);
        Assert.Equal(expected, string.Join(' ', order.Command.Prepend(order.Instance)));
    }

    [Fact]
    public async Task The_usage_line_puts_the_options_before_the_instance()
    {
        var run = await CliRun.RunAsync(null, "exec", "--help");

        Assert.Contains("Usage:\n  pryvd exec [options] <SERVICE>", run.Out.ToString(), StringComparison.Ordinal);
    }

    private static async Task<(CliRun Run, List<ProgramOrder> Orders)> RunAsync(string line)
    {
        using var home = new TemporaryFolder();
        Directory.CreateDirectory(home.In("pryvd"));
        await File.WriteAllTextAsync(home.In("pryvd/contexts.json"), """{"current":"default","contexts":{"test":"/none"}}""");
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListNamespacesRequest>(_ => new ListNamespacesReply
        {
            Namespaces =
            {
                new NamespaceInfo { Name = "default" },
                new NamespaceInfo { Name = "staging" },
            },
        });
        var run = new CliRun(daemon) { Environment = { ["XDG_CONFIG_HOME"] = home.In("") } };
        await run.ExecuteAsync(line.Split(' '));
        return (run, [.. daemon.RequestsOf<ProgramInput>().Select(input => input.Order)]);
    }
}
