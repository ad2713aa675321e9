using Pryvd.Cli;
using Pryvd.Cli.Manual;
using Pryvd.Hosting;

namespace Pryvd.Tests.Cli;

/// <summary>The man pages are generated from the same definitions as --help.</summary>
public sealed class ManTests
{
    [Fact]
    public async Task The_program_page_covers_every_command_and_option()
    {
        var page = (await CliRun.RunAsync(null, "man", "pryvd")).Out.ToString();

        foreach (var path in Tree.ShownPaths())
        {
            Assert.Contains($"\n.SS pryvd {Escaped(path)}", page, StringComparison.Ordinal);
        }

        Assert.All(Tree.Verbs().SelectMany(verb => verb.Options).Where(o => !o.Hidden), option =>
            Assert.Contains(Escaped(option.Name), page, StringComparison.Ordinal)
        );
        Assert.DoesNotContain(".SS pryvd man", page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_settings_page_covers_every_key_flag_and_variable()
    {
        var page = (await CliRun.RunAsync(null, "man", "pryvd.yaml")).Out.ToString();

        Assert.All(SettingKey.All, key =>
            Assert.All([$"\\fB{key.Key}:\\fR", Escaped(key.Flag), key.Variable], text =>
                Assert.Contains(text, page, StringComparison.Ordinal)
            )
        );
    }

    [Fact]
    public void Roff_control_characters_are_escaped()
    {
        var page = new ManText("x", 1).Paragraph(".SH is 'no' request\n\\fB-o").ToString();

        Assert.EndsWith(".PP\n\\&.SH is \\(aqno\\(aq request \\efB\\-o\n", page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unknown_page_is_rejected()
    {
        var run = await CliRun.RunAsync(null, "man", "ls");

        Assert.Equal(ExitCode.WrongUsage, run.ExitCode);
        Assert.Contains("pryvd or pryvd.yaml", run.Error.ToString(), StringComparison.Ordinal);
    }

    private static string Escaped(string text) => text.Replace("-", "\\-", StringComparison.Ordinal);
}
