using System.Diagnostics;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Cli;

/// <summary>Runs the bash completion script in a real bash.</summary>
public sealed class CompletionTests
{
    [Theory]
    [InlineData("pryvd ", "init join status var", "create")]
    [InlineData("pryvd sta", "status", "var")]
    [InlineData("pryvd var ", "set get list history delete resolve watch import export", "status")]
    [InlineData("pryvd var s", "set", "get")]
    [InlineData("pryvd var set --s", "--scope --string --secret --socket", "--reveal")]
    [InlineData("pryvd -o json var g", "get", "set")]
    [InlineData("pryvd status -", "--stale --output --socket --timeout --help", "--yes")]
    [InlineData("pryvd status --output ", "table json", "--stale")]
    [InlineData("pryvd token create --role ", "auto voter observer witness", "--ttl")]
    [InlineData("pryvd completion ", "bash zsh fish", "status")]
    [InlineData("pryvd status --output = j", "json", "table")]
    public async Task Bash_completes_nouns_verbs_options_and_values(string line, string offered, string notOffered)
    {
        var words = await Complete(line);
        Assert.Superset(offered.Split(' ').ToHashSet(), words.ToHashSet());
        Assert.DoesNotContain(notOffered, words);
    }

    /// <summary>pryvd is replaced by a shell function that prints its arguments.</summary>
    [Theory]
    [InlineData("pryvd component restart c", "targets c")]
    [InlineData("pryvd component move core/0 --to ", "nodes ")]
    [InlineData("pryvd user move ana --to ", "instances ")]
    [InlineData("pryvd -o json node show n", "nodes n")]
    [InlineData("pryvd --context prod node drain ", "--context prod nodes ")]
    [InlineData("pryvd context use ", "contexts ")]
    public async Task Names_come_from_the_program(string line, string arguments) =>
        Assert.Equal([$"names --timeout 2s {arguments}"], await Complete(line, """pryvd() { printf '%s\n' "$*"; }"""));

    [Theory]
    [InlineData("pryvd component apply my", "my service.yaml")]
    [InlineData("pryvd component apply other.yaml my", "my service.yaml")]
    [InlineData("pryvd run --config my", "my service.yaml")]
    [InlineData("pryvd component move core/0 my", "")]
    [InlineData("pryvd init --cluster my", "")]
    public async Task A_file_name_is_offered_as_one_word_and_only_where_a_file_is_expected(string line, string file) =>
        Assert.Equal(file, string.Join('|', await Complete(line, "pryvd() { :; }; touch 'my service.yaml'")));

    [Fact]
    public async Task Only_names_with_the_typed_prefix_are_offered()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<Pryv.V1.ListNodesRequest>(_ => new Pryv.V1.ListNodesReply
        {
            Nodes =
            {
                new Pryv.V1.Node { Name = "n1" },
                new Pryv.V1.Node { Name = "n2" },
                new Pryv.V1.Node { Name = "paris" },
            },
        });

        Assert.Equal("n1\nn2\n", (await CliRun.RunAsync(daemon, "names", "nodes", "n")).Out.ToString()!.ReplaceLineEndings("\n"));
        Assert.True(Assert.Single(daemon.RequestsOf<Pryv.V1.ListNodesRequest>()).Mode.Stale);
    }

    [Theory]
    [InlineData("zsh", "#compdef pryvd")]
    [InlineData("fish", "complete -c pryvd -n \"__pryvd_at 'var' 0\" -a set")]
    public async Task The_other_shells_get_their_script(string shell, string line)
    {
        var run = await CliRun.RunAsync(null, "completion", shell);
        Assert.Equal(0, run.ExitCode);
        Assert.Contains(line, run.Out.ToString(), StringComparison.Ordinal);
    }

    private static async Task<string[]> Complete(string line, string before = "")
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.In("script"), (await CliRun.RunAsync(null, "completion", "bash")).Out.ToString());
        var words = string.Join(' ', line.Split(' ').Select(word => $"'{word}'"));
        var script =
            $"set -u; cd '{folder.Path}'\n{before}\nsource '{folder.In("script")}'; COMP_WORDS=({words}); "
            + $"COMP_CWORD={line.Split(' ').Length - 1}; _pryvd; printf '%s\\n' \"${{COMPREPLY[@]}}\"";
        using var bash = Process.Start(
            new ProcessStartInfo("bash")
            {
                ArgumentList = { "--norc", "-c", script },
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        var output = await bash.StandardOutput.ReadToEndAsync(deadline.Token);
        Assert.Equal("", await bash.StandardError.ReadToEndAsync(deadline.Token));
        await bash.WaitForExitAsync(deadline.Token);
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
