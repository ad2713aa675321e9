using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Tests.Cli;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Backup;

/// <summary>S5: a repository is never created with a key that gets lost, and passwords in its address are never shown.</summary>
public sealed class BackupSetupTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private FakeDaemon _daemon = null!;

    public async Task InitializeAsync() => _daemon = await FakeDaemon.Started();

    public async Task DisposeAsync()
    {
        await _daemon.DisposeAsync();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("sftp:box:prod", "box")]
    [InlineData("sftp:u1-sub2@u1.example:/srv/a@b", "-l u1-sub2 u1.example")]
    [InlineData("sftp://ana@[::1]:23//srv", "-l ana -p 23 ::1")]
    [InlineData("sftp:-oOption=1:prod", null)]
    [InlineData("n1:/srv", null)]
    public void The_server_of_an_sftp_location_is_passed_to_ssh(string location, string? arguments) =>
        Assert.Equal(arguments?.Split(' '), SftpLocation.Parse(location)?.SshTarget);

    [ResticFact]
    public async Task A_setup_that_the_cluster_rejects_creates_nothing()
    {
        _daemon.On<SetVarsRequest>(_ =>
            throw FakeDaemon.Rejection(StatusCode.FailedPrecondition, "n2 supports command set 1 only")
        );
        var refused = await CliRun.RunAsync(_daemon, "backup", "setup", _folder.In("place"));
        Assert.Contains("n2 supports", refused.Error.ToString(), StringComparison.Ordinal);
        Assert.False(Path.Exists(_folder.In("place")));

        _daemon.On<SetVarsRequest>(_ => new WriteReply());
        Assert.Equal(0, (await CliRun.RunAsync(_daemon, "backup", "setup", _folder.In("place"))).ExitCode);
    }

    [ResticFact]
    [Trait("Length", "Slow")]
    public async Task A_new_repository_gets_nightly_backups_unless_the_schedule_is_none()
    {
        Assert.Contains(
            "each night",
            (await CliRun.RunAsync(_daemon, "backup", "setup", _folder.In("place"))).Out.ToString(),
            StringComparison.Ordinal
        );
        Assert.Contains(_daemon.RequestsOf<SetVarsRequest>().Last().Vars, item =>
            item is { Key: BackupSettings.ScheduleKey, Json: "\"0 3 * * *\"" }
        );

        Assert.Contains(
            "There are no scheduled backups",
            (await CliRun.RunAsync(_daemon, "backup", "setup", _folder.In("other"), "--schedule", "none")).Out.ToString(),
            StringComparison.Ordinal
        );
        Assert.DoesNotContain(_daemon.RequestsOf<SetVarsRequest>().Last().Vars, item => item.Key == BackupSettings.ScheduleKey);
    }

    /// <summary>
    /// The message "There are no backups" would lead an operator to create a new repository, although the old one still has all
    /// backups.
    /// </summary>
    [ResticFact]
    public async Task A_server_that_is_down_or_unresponsive_is_reported_as_unreachable_and_nothing_is_changed()
    {
        using var unresponsive = new TcpListener(IPAddress.Loopback, 0);
        unresponsive.Start();
        var server = $"rest:http://{unresponsive.LocalEndpoint}/not-404-found";
        var began = Stopwatch.GetTimestamp();
        var run = await CliRun.RunAsync(_daemon, "backup", "setup", server, "--timeout", "2s");
        Assert.Equal(1, run.ExitCode);
        Assert.Contains($"{server} cannot be reached: no answer within 2 s", run.Error.ToString(), StringComparison.Ordinal);
        Assert.InRange(Stopwatch.GetElapsedTime(began), TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(30));

        unresponsive.Stop();
        _daemon.On<ListVarsRequest>(_ => new ListVarsReply
        {
            Vars = { StoredVar(BackupSettings.ToKey, server), StoredVar(BackupSettings.PasswordKey, "key") },
        });
        await File.WriteAllTextAsync(_folder.In("key"), "key");
        foreach (
            var command in (string[][])
                [
                    ["list", "--place", server, "--key-file", _folder.In("key")],
                    ["setup"],
                ]
        )
        {
            run = await CliRun.RunAsync(_daemon, ["backup", .. command]);
            Assert.Equal(1, run.ExitCode);
            Assert.Contains("cannot be reached", run.Error.ToString(), StringComparison.Ordinal);
            Assert.Contains("connection refused", run.Error.ToString(), StringComparison.Ordinal);
            Assert.DoesNotContain("no backups", run.Error.ToString(), StringComparison.Ordinal);
        }

        Assert.Empty(_daemon.RequestsOf<SetVarsRequest>());
    }

    /// <summary>The folder's name may be misspelled, or its disk may not be mounted.</summary>
    [ResticFact]
    [Trait("Length", "Slow")]
    public async Task A_folder_that_had_to_be_created_is_reported()
    {
        var made = await CliRun.RunAsync(_daemon, "backup", "setup", _folder.In("plcae"));
        Assert.Contains(
            $"the folder {_folder.In("plcae")} did not exist and was created",
            made.Error.ToString(),
            StringComparison.Ordinal
        );

        Directory.CreateDirectory(_folder.In("place"));
        Assert.Equal("", (await CliRun.RunAsync(_daemon, "backup", "setup", _folder.In("place"))).Error.ToString());
    }

    /// <summary>Changing the setting and rolling it back would make 'status' report that there is no backup yet.</summary>
    [ResticFact]
    public async Task A_folder_that_cannot_be_created_is_never_sent_to_the_cluster()
    {
        var run = await CliRun.RunAsync(_daemon, "backup", "setup", "/proc/no/place/");

        Assert.Equal(1, run.ExitCode);
        Assert.Contains("no folder can be created in /proc:", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Empty(_daemon.RequestsOf<SetVarsRequest>());
    }

    /// <summary>The cluster keeps using its previous repository.</summary>
    [ResticFact]
    public async Task A_repository_that_cannot_be_created_leaves_the_settings_unchanged()
    {
        _daemon.On<ListVarsRequest>(_ => new ListVarsReply
        {
            Vars = { StoredVar(BackupSettings.ToKey, "/former"), StoredVar(BackupSettings.PasswordKey, "old") },
        });
        var run = await CliRun.RunAsync(_daemon, "backup", "setup", "local:/proc/no-place", "--keep", "last=3");

        Assert.Equal(1, run.ExitCode);
        var sets = _daemon.RequestsOf<SetVarsRequest>();
        Assert.Equal(["\"/former\"", "\"old\""], sets[^1].Vars.Select(item => item.Json));
        Assert.Equal([false, true], sets[^1].Vars.Select(item => item.Secret));
        Assert.Equal(BackupSettings.KeepKey, Assert.Single(_daemon.RequestsOf<DeleteVarRequest>()).Key);
        Assert.Contains(
            ExtraVar.Unquote(sets[0].Vars.Single(item => item.Key == BackupSettings.PasswordKey).Json),
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [ResticFact]
    [Trait("Length", "Slow")]
    public async Task The_password_in_a_repository_address_is_encrypted_and_not_shown()
    {
        // restic treats this as a folder, but it has the form of a server URL.
        var repository = $"local:{_folder.Path}/at://ana:s3cr3t@host";
        Directory.CreateDirectory(_folder.In("at:"));
        var run = await CliRun.RunAsync(_daemon, "backup", "setup", repository);

        Assert.Equal((0, ""), (run.ExitCode, run.Error.ToString()));
        Assert.True(File.Exists(_folder.In("at:/ana:s3cr3t@host/config")));
        Assert.DoesNotContain("s3cr3t", run.Out.ToString(), StringComparison.Ordinal);
        var set = Assert.Single(_daemon.RequestsOf<SetVarsRequest>()).Vars;
        Assert.All(set, item => Assert.True(item.Secret || !item.Json.Contains("s3cr3t", StringComparison.Ordinal)));

        // The stored variables are enough to open the repository again, without passing its address.
        _daemon.On<ListVarsRequest>(_ => new ListVarsReply
        {
            Vars =
            {
                set.Select(item => new Var
                {
                    Key = item.Key,
                    Json = item.Json,
                    Secret = item.Secret,
                }),
            },
        });
        var list = await CliRun.RunAsync(_daemon, "backup", "list");
        Assert.Equal((0, "note: there are no such backups.\n"), (list.ExitCode, list.Error.ToString()));
        Assert.Equal(0, (await CliRun.RunAsync(_daemon, "backup", "setup", "--rate", "1MiB")).ExitCode);
    }

    [Theory]
    [InlineData("rest:https://ana:s3cr3t@backups.example:8000/prod", "rest:https://ana:***@backups.example:8000/prod")]
    [InlineData("rest:https://ana:s3@cr3t@backups.example/", "rest:https://ana:***@backups.example/")]
    [InlineData("Get https://:s3cr3t@host/: refused", "Get https://:***@host/: refused")]
    [InlineData("s3:https://s3.example/bucket", "s3:https://s3.example/bucket")]
    [InlineData("sftp://ana@host:22//srv/a@b", "sftp://ana@host:22//srv/a@b")]
    [InlineData("n1:/srv/backups", "n1:/srv/backups")]
    public void Only_passwords_are_masked(string repository, string shown)
    {
        Assert.Equal(shown, BackupSettings.MaskPasswords(repository));
        Assert.Equal(shown, BackupLocations.Open(repository, new Dictionary<string, string>(), rate: 0).Location);
    }

    private static Var StoredVar(string key, string value) =>
        new()
        {
            Key = key,
            Json = $"\"{value}\"",
            Secret = key == BackupSettings.PasswordKey,
        };
}
