using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Pryvd.Cli.Contexts;

/// <summary>
/// Reaches a remote daemon's socket through the standard streams of ssh. Used on Windows, where ssh cannot forward a Unix socket
/// and a TCP port would be open to all local users. Each connection runs its own ssh, and pryvd on the remote side connects the
/// streams to the socket.
/// </summary>
internal sealed class SshPipe : IDisposable
{
    /// <summary>The pryvd subcommand that runs on the remote machine.</summary>
    public const string Verb = "connect";

    private readonly ContextAddress _to;
    private readonly Terminal _terminal;
    private Stream? _first;

    private SshPipe(ContextAddress to, Terminal terminal) => (_to, _terminal) = (to, terminal);

    /// <summary>The daemon's socket on the remote machine.</summary>
    public string Socket => _to.Socket;

    /// <inheritdoc cref="SshTunnel.Open"/>
    public static SshPipe Open(ContextAddress to, Terminal terminal, TimeSpan? timeout, CancellationToken stop)
    {
        var pipe = new SshPipe(to, terminal);
        pipe._first = pipe.Connect(timeout, stop);
        return pipe;
    }

    /// <summary>Opens another connection to the socket.</summary>
    /// <exception cref="CliException">ssh can no longer reach the machine.</exception>
    public async ValueTask<Stream> OpenAsync(CancellationToken cancel) =>
        Interlocked.Exchange(ref _first, null) ?? await Task.Run(() => Connect(null, cancel), cancel);

    public void Dispose() => _first?.Dispose();

    private ProcessStream Connect(TimeSpan? timeout, CancellationToken stop)
    {
        var ssh = Start();
        try
        {
            SshLogin.Wait(ssh, _to.Host!, _terminal, timeout, () => true, stop);
            return new ProcessStream(ssh);
        }
        catch
        {
            ssh.Dispose();
            throw;
        }
    }

    private Process Start()
    {
        string[] arguments =
        [
            "-T",
            "-o",
            "RemoteCommand=none",
            "-o",
            "ServerAliveInterval=10",
            .. _to.Port is { } port ? ["-p", port.ToString(CultureInfo.InvariantCulture)] : Array.Empty<string>(),
            .. _to.User is { } user ? ["-l", user] : Array.Empty<string>(),
            "--",
            _to.Host!,
            $"echo {SshLogin.Ready}; exec pryvd {Verb} --socket '{_to.Socket.Replace("'", @"'\''", StringComparison.Ordinal)}'",
        ];
        var start = new ProcessStartInfo(FindSsh(), arguments) { RedirectStandardInput = true, RedirectStandardOutput = true };
        if (OperatingSystem.IsWindows())
        {
            // Keep Ctrl-C from reaching ssh, because the CLI may still need to call the daemon before it exits.
            start.CreateNewProcessGroup = true;
        }

        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception)
        {
            throw CliException.Failed(
                "There is no ssh on this machine.",
                "install OpenSSH; on Windows it is an optional feature"
            );
        }
    }

    /// <summary>Returns the first ssh in PATH. On Windows, the system resolves the name itself.</summary>
    private string FindSsh() =>
        (_terminal.Environment("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Select(folder => Path.Combine(folder, "ssh"))
            .FirstOrDefault(File.Exists)
        ?? "ssh";
}
