using Pryvd.Cli;

namespace Pryvd.Tests.Cli;

/// <summary>The options of 'cluster create' are checked before the command logs in to any machine.</summary>
public sealed class ProtectionOptionsTests
{
    [Theory]
    [InlineData("--notify ops@example.com", "Mail needs a server")]
    [InlineData("--notify ops", "needs a mail address")]
    [InlineData("--notify http://127.0.0.1:1/hook --smtp mail.example", "need a mail address, not a URL")]
    [InlineData("--notify ops@example.com --smtp mail.example --smtp-user ops", "or neither")]
    [InlineData("--smtp mail.example", "only be used with --notify")]
    [InlineData("--backup-env KEY=value", "only be used with --backups")]
    [InlineData("--https-server https://127.0.0.1:1/", "only be used with --https")]
    public async Task An_incomplete_protection_is_a_usage_error(string options, string expected)
    {
        var run = await CliRun.RunAsync(null, ["cluster", "create", "prod", "root@127.0.0.1:1", .. options.Split(' ')]);

        Assert.Equal(ExitCode.WrongUsage, run.ExitCode);
        Assert.Contains(expected, run.Error.ToString(), StringComparison.Ordinal);
    }
}
