using System.Diagnostics;
using Pryvd.Hosting;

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
    public static SshPipe Open(
        ContextAddress to,
        Terminal terminal,
        TimeSpan? timeout,
        CancellationToken stop,
        TimeSpan? connectTimeout = null
    )
    {
        var pipe = new SshPipe(to, terminal);
        pipe._first = pipe.Connect(timeout, connectTimeout, stop);
        return pipe;
    }

    /// <summary>Opens another connection to the socket.</summary>
    /// <exception cref="CliException">ssh can no longer reach the machine.</exception>
    public async ValueTask<Stream> OpenAsync(CancellationToken cancel) =>
        Interlocked.Exchange(ref _first, null) ?? await Task.Run(() => Connect(null, null, cancel), cancel);

    public void Dispose() => _first?.Dispose();

    private ProcessStream Connect(TimeSpan? timeout, TimeSpan? connectTimeout, CancellationToken stop)
    {
        var ssh = Start(connectTimeout);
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

    private Process Start(TimeSpan? connectTimeout)
    {
        var command = $"echo {SshLogin.Ready}; exec pryvd {Verb} --socket {Specs.Units.ShellQuote.Quote(_to.Socket)}";
        var start = SshProcess.Describe(_to, _terminal, ["-T", .. SshProcess.ConnectTimeout(connectTimeout)], command);

        // After Ctrl-C, the CLI may still need to call the daemon before it exits.
        return SshProcess.Start(start with { IgnoresCtrlCOnWindows = true }, Pipes.Input | Pipes.Output);
    }
}
