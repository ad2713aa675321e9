using System.Diagnostics;
using Pryvd.Hosting;

namespace Pryvd.Cli.Contexts;

/// <summary>
/// Forwards a local socket to a remote daemon's socket for the duration of one command, using the user's ssh and its
/// configuration.
/// </summary>
internal sealed class SshTunnel : IDisposable
{
    /// <summary>
    /// The shell command that runs on the remote machine. It prints a line that confirms the login, and exits when standard input
    /// closes, so that no remote process outlives the CLI.
    /// </summary>
    private const string RemoteCommand = $"echo {SshLogin.Ready}; exec cat";

    /// <summary>
    /// Shell script that starts ssh with SIGINT ignored, because the CLI may still need to call the daemon after Ctrl-C. The
    /// script also overrides any user settings that would stop ssh from running a command. The options for this override require
    /// OpenSSH 8.7 or later.
    /// </summary>
    private const string LaunchScript = """
        trap '' INT
        case $(ssh -V 2>&1) in
          OpenSSH_[1-7].*|OpenSSH_8.[0-6]*) ;;
          *) set -- -o SessionType=default -o StdinNull=no -o ForkAfterAuthentication=no "$@" ;;
        esac
        exec ssh "$@"
        """;

    /// <summary>
    /// Options for ssh. Failed port forwards from the user's ssh configuration are tolerated, because another ssh process may be
    /// using the ports. An existing shared ssh connection is reused. A new connection is never offered for sharing, because it
    /// closes when this command ends.
    /// </summary>
    private static readonly string[] Settings =
    [
        "RemoteCommand=none",
        "ClearAllForwardings=no",
        "ExitOnForwardFailure=no",
        "StreamLocalBindMask=0177",
        "ControlMaster=no",
        "ServerAliveInterval=10",
    ];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("pryvd-ssh-");
    private readonly Func<string, string?> _environment;
    private readonly string[] _to;
    private readonly Process _ssh;

    private SshTunnel(ContextAddress to, Func<string, string?> environment, TimeSpan? connectTimeout)
    {
        Socket = Path.Combine(_folder.FullName, "s");
        _environment = environment;
        _to = ["-L", $"{Socket}:{to.Socket}", .. to.SshTarget];
        var settings = Settings.SelectMany(setting => new[] { "-o", setting });
        _ssh = Start(LaunchScript, ["-T", .. settings, .. SshProcess.ConnectTimeout(connectTimeout), .. _to, RemoteCommand]);
    }

    public string Socket { get; }

    public bool HasExited => _ssh.HasExited;

    /// <summary>Returns once the socket is forwarded. Prompts and errors of ssh go to the terminal.</summary>
    /// <param name="timeout">
    /// The login timeout, or null to wait as long as ssh does, including any time spent at a password prompt.
    /// </param>
    /// <param name="connectTimeout">How long to wait for the ssh server to answer, or null to use the user's ssh setting.</param>
    /// <exception cref="CliException">The connection could not be established.</exception>
    public static SshTunnel Open(
        ContextAddress to,
        Terminal terminal,
        TimeSpan? timeout,
        CancellationToken stop,
        TimeSpan? connectTimeout = null
    )
    {
        var tunnel = new SshTunnel(to, terminal.Environment, connectTimeout);
        try
        {
            SshLogin.Wait(tunnel._ssh, to.Host!, terminal, timeout, () => File.Exists(tunnel.Socket), stop);
            return tunnel;
        }
        catch
        {
            tunnel.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _ssh.Kill();
        _ssh.WaitForExit();
        _ssh.Dispose();

        // Cancel the socket forwarding, which would otherwise stay active on a shared ssh connection. Without a shared connection
        // the cancel command has no effect. The result is not awaited.
        Start("exec ssh -O cancel \"$@\" >/dev/null 2>&1", _to).Dispose();
        File.Delete(Socket);
        _folder.Delete();
    }

    private Process Start(string script, string[] arguments) =>
        new ChildProcess(["/bin/sh", "-c", script, "sh", .. arguments])
        {
            Variables = _environment("PATH") is { } path ? [new("PATH", path)] : [],
        }.Start(Pipes.Input | Pipes.Output);
}
