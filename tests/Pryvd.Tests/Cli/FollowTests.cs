using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Cli.Git;
using Pryvd.Model.Git;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Cli;

/// <summary>The inputs of 'pryvd follow'. GitFollowTests has real daemons and a real git server.</summary>
public sealed class FollowTests
{
    [Theory]
    [InlineData("git@example.com:acme/shop.git", "example.com/")]
    [InlineData("ssh://git@example.com:2222/srv/shop.git", "example.com/2222")]
    [InlineData("https://example.com/acme/shop.git", null)]
    public void An_ssh_address_names_the_server_whose_key_is_pinned(string repository, string? alias)
    {
        var source = new GitSource(repository, "release/1.x", "deploy/prod", "");

        source.Validate();

        Assert.Equal(alias, source.Server?.Alias);
    }

    [Theory]
    [InlineData("/srv/shop.git", "main", ".")]
    [InlineData("file:///srv/shop.git", "main", ".")]
    [InlineData("ext::true", "main", ".")]
    [InlineData("git://example.com/shop.git", "main", ".")]
    [InlineData("http://example.com/shop.git", "main", ".")]
    [InlineData("https://ana:hunter2@example.com/shop.git", "main", ".")]
    [InlineData("git@-v:shop.git", "main", ".")]
    [InlineData("git@example.com:${var.key}", "main", ".")]
    [InlineData("git@example.com:shop.git\n", "main", ".")]
    [InlineData("git@example.com:shop.git", "--all", ".")]
    [InlineData("git@example.com:shop.git", "main", "/etc")]
    [InlineData("git@example.com:shop.git", "main", "a/../..")]
    public void A_source_that_is_unauthenticated_local_or_an_option_is_refused(string repository, string branch, string folder)
    {
        var refusal = Assert.Throws<CliException>(new GitSource(repository, branch, folder, "").Validate);

        Assert.Equal(ExitCode.WrongUsage, refusal.ExitCode);
        Assert.DoesNotContain("hunter2", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData(" it's \"$HOME\" ${A:-b} $$ # no comment ")]
    [InlineData("ends with \\")]
    [InlineData("\\n \\0101 \\$ \\\"")]
    [InlineData("-----BEGIN-----\r\nOTHER=1\n\tü\n")]
    public void A_variable_reaches_the_deploy_unchanged(string value)
    {
        var file = FollowSandbox.ToEnvFile([new Var { Key = "env.KEY", Json = JsonValue.Create(value).ToJsonString() }]);

        var read = Assert.Single(EnvFile.Read(file, _ => "expanded"));

        Assert.Equal(("KEY", value), (read.Name, read.Value));
    }

    [Fact]
    public void A_record_counts_only_at_the_follower_of_its_project()
    {
        var record = new FollowRecord("_staging_shop", "git@example.com:shop.git", "main", FollowState.Failed, 3)
        {
            Commit = "ab",
        };

        Assert.Equal(record, FollowRecord.Parse(record.ToJson(), "git-staging-shop"));
        Assert.Null(FollowRecord.Parse(record.ToJson(), "blog"));
        Assert.Null(FollowRecord.Parse("{\"project\":null}", "git-"));
    }
}
