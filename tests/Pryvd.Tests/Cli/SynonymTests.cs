using Pryvd.Cli.Parsing;

namespace Pryvd.Tests.Cli;

/// <summary>Tests the commands that users of Docker, kubectl or Nomad are likely to type.</summary>
public sealed class SynonymTests
{
    [Theory]
    [InlineData("up -d --build -f a.yaml", "up a.yaml")]
    [InlineData("ls", "component list")]
    [InlineData("apply -f core.yaml", "component apply core.yaml")]
    [InlineData("apply -f a.yaml -f b.yaml --yes", "component apply a.yaml b.yaml --yes")]
    [InlineData("help", "--help")]
    [InlineData("help component apply", "component apply --help")]
    [InlineData("-v", "version")]
    [InlineData("node ls", "node list")]
    [InlineData("nodes", "node list")]
    [InlineData("nodes -o json", "node list -o json")]
    [InlineData("nodes show n1", "node show n1")]
    [InlineData("node status", "node list")]
    [InlineData("node status n1", "node show n1")]
    [InlineData("component ps", "component list")]
    [InlineData("component status core", "component show core")]
    [InlineData("component logs core -f", "logs core -f")]
    [InlineData("var rm a", "var delete a")]
    [InlineData("var unset a --scope node/n1", "var delete a --scope node/n1")]
    [InlineData("-o json ls", "-o json component list")]
    [InlineData("--socket=/s node ls", "--socket=/s node list")]
    [InlineData("get nodes", "node list")]
    [InlineData("describe node n1", "node show n1")]
    [InlineData("describe core", "component show core")]
    [InlineData("stop core", "component stop core")]
    [InlineData("component scale core 3 --detach", "component scale core=3 --detach")]
    [InlineData("rollout undo core", "component rollback core")]
    [InlineData("rollout status core", "component show core")]
    [InlineData("alloc logs core/0", "logs core/0")]
    [InlineData("node ps n1", "node show n1")]
    [InlineData("uncordon n1", "node restore n1")]
    [InlineData("migrate core/1 --to n3", "move core/1 --to n3")]
    [InlineData("switchover core/0", "component switchover core/0")]
    [InlineData("user ls", "user list")]
    [InlineData("backup ls", "backup list")]
    [InlineData("snapshot ls", "snapshots")]
    [InlineData("show core -o yaml", "component export core")]
    [InlineData("get svc core -o yaml", "component export core")]
    [InlineData("component show -oyaml core", "component export core")]
    [InlineData("component show core -o json", "component show core -o json")]
    [InlineData("var set a=ps", "var set a=ps")]
    [InlineData("exec wiki/db psql -U wiki -o json", "exec wiki/db -- psql -U wiki -o json")]
    [InlineData("exec -it wiki/db -- psql", "exec wiki/db -- psql")]
    [InlineData("exec -u root --timeout 3s wiki sh -c ls", "exec -u root --timeout 3s wiki -- sh -c ls")]
    [InlineData("exec wiki --namespace staging -it -- ls", "exec wiki --namespace staging -- ls")]
    [InlineData("exec wiki -u root ls -u", "exec wiki -u root -- ls -u")]
    [InlineData("shell wiki", "exec wiki")]
    [InlineData("", "")]
    public void A_familiar_command_is_translated_to_ours(string typed, string meant) =>
        Assert.Equal(Arguments(meant), Synonyms.Translate(Arguments(typed)));

    [Fact]
    public void Our_own_commands_are_not_translated()
    {
        foreach (var path in Tree.Paths())
        {
            Assert.Equal(path, string.Join(' ', Synonyms.Translate(path.Split(' '))));
            Assert.Equal($"{path} x", string.Join(' ', Synonyms.Translate([.. path.Split(' '), "x"])));
        }
    }

    [Fact]
    public void Every_synonym_maps_to_an_existing_command_and_help_lists_no_synonyms()
    {
        var paths = Tree.Paths().ToHashSet(StringComparer.Ordinal);
        var nouns = Tree.Root().Subcommands.Select(command => command.Name).ToHashSet(StringComparer.Ordinal);
        Assert.All(Synonyms.Meanings, meant =>
            Assert.True(paths.Contains(meant) || nouns.Contains(meant) || Synonyms.Instead(meant) is not null, meant)
        );
        Assert.DoesNotContain(
            "uncordon",
            string.Concat(Tree.Root().Subcommands.Select(command => $"{command.Name} {command.Description} ")),
            StringComparison.Ordinal
        );
    }

    private static string[] Arguments(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
