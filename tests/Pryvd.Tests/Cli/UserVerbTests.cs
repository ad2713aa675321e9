using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;

namespace Pryvd.Tests.Cli;

/// <summary>S2: tests the user commands of the CLI.</summary>
public sealed class UserVerbTests
{
    [Fact]
    public async Task A_file_of_users_is_sent_in_batches_and_known_ones_stay()
    {
        await using var daemon = await StartDaemon();
        var file = Path.GetTempFileName();
        await File.WriteAllLinesAsync(
            file,
            ["# name, instance", "", "\"known\";core/3\r", .. Enumerable.Range(0, 2_500).Select(number => $"user{number}")]
        );
        var run = await CliRun.RunAsync(daemon, "user", "add", "--component", "core", "--file", file);
        File.Delete(file);
        Assert.Equal("2500 users are added; 1 already existed and were not moved.\n", run.Out.ToString());
        Assert.Equal([501, 1_000, 1_000], daemon.RequestsOf<AddUsersRequest>().Select(request => request.Users.Count).Order());
        Assert.Equal(
            (ExitCode.Conflict, true),
            (run.ExitCode, run.Error.ToString()!.Contains("known is in core/0, not in core/3", StringComparison.Ordinal))
        );
    }

    [Fact]
    public async Task A_line_with_an_invalid_user_name_is_reported()
    {
        await using var daemon = await StartDaemon();
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "ana\nb/b\n");
        var run = await CliRun.RunAsync(daemon, "user", "add", "--file", file);
        File.Delete(file);
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("line 2: 'b/b' is not a valid user name", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("user add", ExitCode.WrongUsage)]
    [InlineData("user add ana --file x", ExitCode.WrongUsage)]
    [InlineData("user add --file /nowhere/users", ExitCode.Failed)]
    [InlineData("user list --limit many", ExitCode.WrongUsage)]
    public async Task Wrong_usage_never_reaches_the_daemon(string line, int code)
    {
        await using var daemon = await StartDaemon();
        Assert.Equal(code, (await CliRun.RunAsync(daemon, line.Split(' '))).ExitCode);
        Assert.Empty(daemon.RequestsOf<AddUsersRequest>());
    }

    [Fact]
    public async Task An_existing_user_is_a_conflict()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<AddUsersRequest>(_ => throw FakeDaemon.Rejection(StatusCode.FailedPrecondition, "ana lives in core/1 already"));
        Assert.Equal(Pryvd.Cli.ExitCode.Conflict, (await CliRun.RunAsync(daemon, "user", "add", "ana")).ExitCode);
    }

    [Fact]
    public async Task Removing_a_user_says_when_the_data_is_deleted()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<RemoveUsersRequest>(_ => new WriteReply());
        Assert.Contains(
            "deletes the data at its next start",
            (await CliRun.RunAsync(daemon, "user", "remove", "ana")).Out.ToString(),
            StringComparison.Ordinal
        );
    }

    private static async Task<FakeDaemon> StartDaemon()
    {
        var daemon = await FakeDaemon.Started();
        return daemon.On<AddUsersRequest>(request => new AddUsersReply
        {
            Users = { request.Users.Select(user => new AddedUser { Instance = "core/0", Known = user.Name == "known" }) },
        });
    }
}
