using System.Diagnostics;
using System.Globalization;

namespace Pryvd.Cli.Contexts;

/// <summary>
/// Forwards a local socket to a remote daemon's socket for the duration of one command, using the user's ssh and its
/// configuration.
/// </summary>
internal sealed class SshTunnel : IDisposable
{
    /// <summary>The remote command exits when its input closes, so nothing is left behind however the CLI exits.</summary>
    private const string RemoteCommand = $"echo {SshLogin.Ready}; exec cat";

    /// <summary>
    /// Starts ssh with SIGINT ignored, because the CLI may still need to call the daemon after Ctrl-C. The options override user
    /// settings under which ssh would run no command; OpenSSH before 8.7 does not know them.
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
    /// The user's other forwards are allowed to fail, because another ssh may hold them. An existing shared connection is reused,
    /// but a new one is not shared, because it ends with this command.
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

    private SshTunnel(ContextAddress to, Func<string, string?> environment)
    {
        Socket = Path.Combine(_folder.FullName, "s");
        _environment = environment;
        _to =
        [
            "-L",
            $"{Socket}:{to.Socket}",
            .. to.Port is { } port ? ["-p", port.ToString(CultureInfo.InvariantCulture)] : Array.Empty<string>(),
            .. to.User is { } user ? ["-l", user] : Array.Empty<string>(),
            "--",
            to.Host!,
        ];
        _ssh = Start(LaunchScript, ["-T", .. Settings.SelectMany(setting => new[] { "-o", setting }), .. _to, RemoteCommand]);
    }

    public string Socket { get; }

    public bool HasExited => _ssh.HasExited;

    /// <summary>Returns once the socket is forwarded. Prompts and errors of ssh go to the terminal.</summary>
    /// <param name="timeout">Null to wait as long as ssh does, which may include a prompt.</param>
    /// <exception cref="CliException">The connection could not be established.</exception>
    public static SshTunnel Open(ContextAddress to, Terminal terminal, TimeSpan? timeout, CancellationToken stop)
    {
        var tunnel = new SshTunnel(to, terminal.Environment);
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

        // Cancel the forward, which a shared connection would otherwise keep. Without a shared connection this does nothing, and
        // the result is not awaited.
        Start("exec ssh -O cancel \"$@\" >/dev/null 2>&1", _to).Dispose();
        File.Delete(Socket);
        _folder.Delete();
    }

    private Process Start(string script, string[] arguments)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", script, "sh", .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        start.Environment["PATH"] = _environment("PATH") ?? start.Environment["PATH"];
        return Process.Start(start)!;
    }
}
