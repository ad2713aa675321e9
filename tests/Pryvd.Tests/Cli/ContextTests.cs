using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Cli;

/// <summary>S6: contexts let one CLI work with several clusters.</summary>
public sealed class ContextTests : IAsyncLifetime
{
    private readonly TemporaryFolder _home = new();
    private FakeDaemon _here = null!;
    private FakeDaemon _there = null!;

    public async Task InitializeAsync() => (_here, _there) = (await FakeDaemon.Started(), await FakeDaemon.Started());

    public async Task DisposeAsync()
    {
        await _here.DisposeAsync();
        await _there.DisposeAsync();
        _home.Dispose();
    }

    [Fact]
    public async Task An_explicit_context_overrides_the_current_one()
    {
        await OkAsync("context add here " + _here.Socket);
        await OkAsync("context add there " + _there.Socket);
        await OkAsync("context use here");
        Assert.Contains("*      here", (await OkAsync("context list")).Out.ToString(), StringComparison.Ordinal);

        await OkAsync("token list");
        Assert.Equal((1, 0), RequestCounts());
        await OkAsync("token list --context there");
        Assert.Equal((1, 1), RequestCounts());
        await OkAsync("token list", ("PRYVD_CONTEXT", "there"));
        Assert.Equal((1, 2), RequestCounts());
        await OkAsync($"token list --context there --socket {_here.Socket}");
        Assert.Equal((2, 2), RequestCounts());
        await OkAsync("token list", ("PRYVD_CONTEXT", "there"), ("PRYVD_SOCKET", _here.Socket));
        Assert.Equal((3, 2), RequestCounts());
        await OkAsync("token list --context there", ("PRYVD_SOCKET", _here.Socket));
        Assert.Equal((3, 3), RequestCounts());
    }

    [Theory]
    [InlineData("context use nowhere", ExitCode.NotFound, "no context 'nowhere'")]
    [InlineData("context remove nowhere", ExitCode.NotFound, "no context 'nowhere'")]
    [InlineData("token list --context tset", ExitCode.NotFound, "Did you mean 'test'?")]
    [InlineData("context add test /other", ExitCode.Conflict, "already exists")]
    [InlineData("context add default /s", ExitCode.WrongUsage, "cannot be the name")]
    [InlineData("context add a/b /s", ExitCode.WrongUsage, "cannot be the name")]
    [InlineData("context add a n1.example", ExitCode.WrongUsage, "is not a valid address")]
    [InlineData("context add a ssh://-oProxyCommand=x", ExitCode.WrongUsage, "is not a valid address")]
    [InlineData("context add a ssh://-x@n1", ExitCode.WrongUsage, "is not a valid address")]
    [InlineData("context add a ssh://n1:99999", ExitCode.WrongUsage, "is not a valid address")]
    [InlineData("context add a https://n1", ExitCode.WrongUsage, "is not a valid address")]
    public async Task An_invalid_context_command_is_rejected_with_the_reason(string line, int code, string reason)
    {
        await OkAsync("context add test /s");

        var run = await RunAsync(line);

        Assert.Equal(code, run.ExitCode);
        Assert.Contains(reason, run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_daemon_of_this_machine_is_used_again_when_its_context_is_removed()
    {
        await OkAsync("context add there " + _there.Socket);
        await OkAsync("context use there");

        Assert.Contains("this machine again", (await OkAsync("context remove there")).Out.ToString(), StringComparison.Ordinal);

        Assert.Contains(
            """{"name":"default","address":"/run/pryvd/pryvd.sock","used":true}""",
            WithoutWhitespace((await OkAsync("context list -o json")).Out.ToString()),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_damaged_context_file_is_reported_and_ignored_when_a_socket_is_given()
    {
        Directory.CreateDirectory(_home.In("pryvd"));
        await File.WriteAllTextAsync(_home.In("pryvd/contexts.json"), "[]");

        Assert.Contains(
            "contexts.json is not a valid context file",
            (await RunAsync("token list")).Error.ToString(),
            StringComparison.Ordinal
        );
        await OkAsync($"token list --socket {_here.Socket}");
    }

    /// <summary>Uses the real ssh and sshd, connected through a pipe instead of a port.</summary>
    [ProgramFact("sshd")]
    [Trait("Length", "Slow")]
    public async Task Every_verb_works_over_ssh_with_its_exit_code()
    {
        var tools = await SshAsync();
        await OkAsync($"context add far ssh://far.example{_there.Socket}");
        _there.On<GetVarRequest>(_ => throw FakeDaemon.Rejection(Grpc.Core.StatusCode.NotFound, "There is no variable 'x'."));

        await OkAsync("token list --context far", ("PATH", tools));
        Assert.Equal((0, 1), RequestCounts());
        var missing = await RunAsync("var get x --context far", ("PATH", tools));
        Assert.Equal(
            (ExitCode.NotFound, true),
            (missing.ExitCode, missing.Error.ToString()!.Contains("no variable 'x'", StringComparison.Ordinal))
        );

        _there.On<ListVarsRequest>(_ => new ListVarsReply());
        _there.On<StatusRequest>(_ => new StatusReply { ClusterId = "one", Node = "far" });

        // The guessed address n2.example leads to the node far, where the command must not run.
        var elsewhere = await RunAsync("backup setup n2:/srv/backups --context far", ("PATH", tools));
        Assert.Equal(ExitCode.Failed, elsewhere.ExitCode);
        Assert.Contains("no node with that name can be reached", elsewhere.Error.ToString(), StringComparison.Ordinal);

        await OkAsync("context add nobody ssh://far.example/no/socket");
        var unreachable = await RunAsync("token list --context nobody --timeout 5s", ("PATH", tools));
        Assert.Equal(ExitCode.Failed, unreachable.ExitCode);
        Assert.Contains("daemon on far.example does not answer", unreachable.Error.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain(Directory.EnumerateDirectories(Path.GetTempPath(), "pryvd-ssh-*"), folder =>
            File.Exists(Path.Combine(folder, "s"))
        );
    }

    [ProgramFact("sshd")]
    public async Task Login_banners_and_personal_ssh_settings_break_no_command()
    {
        using var taken = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        taken.Start();
        var tools = await SshAsync(
            "RemoteCommand true\n  RequestTTY force\n  SessionType none\n  StdinNull yes\n"
                + "  ForkAfterAuthentication yes\n  ExitOnForwardFailure yes\n  ClearAllForwardings yes\n"
                + $"  LocalForward {taken.LocalEndpoint} n1:80",
            """ForceCommand printf '\033]0;n1\007'; eval "$SSH_ORIGINAL_COMMAND" """
        );
        await OkAsync($"context add far ssh://far.example{_there.Socket}");

        await OkAsync("token list --context far --timeout 20s", ("PATH", tools));

        Assert.Equal((0, 1), RequestCounts());
    }

    /// <summary>
    /// On Windows ssh cannot forward a Unix socket, so pryvd itself runs at the remote end and relays the connection.
    /// </summary>
    [ProgramFact("sshd")]
    public async Task Connections_use_the_streams_of_ssh_when_it_cannot_forward_a_socket()
    {
        var there = Path.Combine(Directory.CreateDirectory(_home.In("there")).FullName, "pryvd");
        await File.WriteAllTextAsync(
            there,
            $"#!/bin/sh\nexec {Environment.ProcessPath} {AppContext.BaseDirectory}pryvd.dll \"$@\"\n"
        );
        File.SetUnixFileMode(there, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var tools = await SshAsync(
            serverSettings: $"""ForceCommand printf 'hello\n'; PATH={_home.In("there")}:$PATH; eval "$SSH_ORIGINAL_COMMAND" """
        );
        var terminal = new Terminal
        {
            Out = TextWriter.Null,
            Error = TextWriter.Null,
            In = Stream.Null,
            Environment = name => name == "PATH" ? tools : null,
        };

        using var connection = new Connection(
            SshPipe.Open(ContextAddress.Parse($"ssh://far.example{_there.Socket}")!, terminal, TimeSpan.FromSeconds(30), default),
            ContextAddress.Parse("ssh://far.example")!
        );
        await Task.WhenAll(
            Enumerable.Range(0, 20).Select(async _ => await connection.Tokens.ListTokensAsync(new ListTokensRequest()))
        );
        await using var second = await connection.OpenAsync(default);

        Assert.Equal((0, 20), RequestCounts());
    }

    [ProgramFact("sshd")]
    public async Task An_ssh_connection_that_exceeds_the_timeout_fails()
    {
        var tools = await SshAsync("ProxyCommand sh -c 'cat >/dev/null; :'");
        await OkAsync($"context add far ssh://far.example{_there.Socket}");

        var run = await RunAsync("token list --context far --timeout 1s", ("PATH", tools));

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("has not reached far.example in time", run.Error.ToString(), StringComparison.Ordinal);
    }

    [ProgramFact("sshd")]
    public async Task A_context_learns_the_other_nodes_and_uses_them_but_never_a_node_of_another_cluster()
    {
        // All host names lead to the same daemon, which plays a different node each time.
        var tools = await SshAsync("\nHost n1.example\n  Include " + _home.In("n1") + "\nHost *");
        var status = new StatusReply
        {
            ClusterId = "one",
            Node = "n1",
            Quorum = true,
            Members =
            {
                new Member { Name = "n1", Address = "10.0.0.1:7411" },
                new Member { Name = "n2", Address = "10.0.0.2:7411" },
            },
        };
        _there.On<StatusRequest>(_ => status);
        await OkAsync($"context add far ssh://n1.example{_there.Socket}");
        await OkAsync("token list --context far", ("PATH", tools));

        await File.WriteAllTextAsync(_home.In("n1"), "ProxyCommand false\n");
        status.Node = "n2";
        var other = await OkAsync("token list --context far", ("PATH", tools));
        Assert.Contains("using n2.example", other.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal(ExitCode.Failed, (await RunAsync("leave --yes --context far", ("PATH", tools))).ExitCode);
        Assert.Empty(_there.RequestsOf<LeaveRequest>());

        _there.On<RecoverRequest>(_ => new RecoverReply());
        var recovery = await OkAsync("raft recover --yes --context far", ("PATH", tools));
        Assert.Contains("n1.example does not answer; using n2.example", recovery.Error.ToString(), StringComparison.Ordinal);

        status.ClusterId = "two";
        Assert.Equal(ExitCode.Failed, (await RunAsync("raft recover --yes --context far", ("PATH", tools))).ExitCode);
        Assert.Equal([false, true], _there.RequestsOf<RecoverRequest>().Select(request => request.Confirm));
        Assert.Equal(ExitCode.Failed, (await RunAsync("token list --context far", ("PATH", tools))).ExitCode);
        Assert.Equal((0, 2), RequestCounts());
    }

    /// <summary>Creates an ssh wrapper with its own keys and server, and returns a PATH that starts with it.</summary>
    private async Task<string> SshAsync(string settings = "", string serverSettings = "")
    {
        var tools = Directory.CreateDirectory(_home.In("tools")).FullName;
        await OutsideProgram.RunAsync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", _home.In("key")]);
        File.Copy(_home.In("key.pub"), _home.In("authorized"));
        await File.WriteAllTextAsync(
            _home.In("sshd_config"),
            $"HostKey {_home.In("key")}\nAuthorizedKeysFile {_home.In("authorized")}\nStrictModes no\n"
                + $"PermitRootLogin yes\nUsePAM no\nPidFile none\n{serverSettings}\n"
        );
        await File.WriteAllTextAsync(
            _home.In("config"),
            $"Host *\n  {settings}\n  IdentityFile {_home.In("key")}\n  IdentitiesOnly yes\n  StrictHostKeyChecking no\n"
                + "  UserKnownHostsFile /dev/null\n  LogLevel ERROR\n"
                + "  ProxyCommand sh -c 'mkdir -p /run/sshd 2>/dev/null; "
                + $"exec $(command -v sshd) -i -f {_home.In("sshd_config")}'\n"
        );
        var path = Environment.GetEnvironmentVariable("PATH");
        var real = (await OutsideProgram.RunAsync("sh", ["-c", "command -v ssh"])).Trim();
        await File.WriteAllTextAsync(Path.Combine(tools, "ssh"), $"#!/bin/sh\nexec {real} -F {_home.In("config")} \"$@\"\n");
        File.SetUnixFileMode(Path.Combine(tools, "ssh"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        return $"{tools}:{path}";
    }

    private (int Here, int There) RequestCounts() =>
        (_here.RequestsOf<ListTokensRequest>().Count, _there.RequestsOf<ListTokensRequest>().Count);

    private static string WithoutWhitespace(string text) => string.Concat(text.Where(character => !char.IsWhiteSpace(character)));

    private async Task<CliRun> OkAsync(string line, params (string Name, string Value)[] environment)
    {
        var run = await RunAsync(line, environment);
        Assert.True(run.ExitCode == ExitCode.Done, run.Error.ToString());
        return run;
    }

    private async Task<CliRun> RunAsync(string line, params (string Name, string Value)[] environment)
    {
        var run = new CliRun(null) { Environment = { ["XDG_CONFIG_HOME"] = _home.Path } };
        foreach (var (name, value) in environment)
        {
            run.Environment[name] = value;
        }

        await run.ExecuteAsync(line.Split(' '));
        return run;
    }
}
