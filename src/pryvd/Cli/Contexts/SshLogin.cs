using System.Diagnostics;
using System.Text;
using Pryvd.Cli.Client;

namespace Pryvd.Cli.Contexts;

/// <summary>Waits for an ssh login to complete.</summary>
internal static class SshLogin
{
    /// <summary>The line that the remote command prints first, which shows that the ssh login has completed.</summary>
    public const string Ready = "pryvd-is-connected";

    private static readonly TimeSpan NoticeDelay = TimeSpan.FromSeconds(10);

    /// <summary>Returns once the connection is ready. Prompts and errors of ssh go to the terminal.</summary>
    /// <param name="ssh">The newly started process, which is killed on timeout or cancellation.</param>
    /// <param name="timeout">
    /// The login timeout, or null to wait as long as ssh does, including any time spent at a password prompt.
    /// </param>
    /// <param name="isReady">An additional readiness check that runs after the login.</param>
    /// <exception cref="CliException">The connection could not be established.</exception>
    public static void Wait(
        Process ssh,
        string host,
        Terminal terminal,
        TimeSpan? timeout,
        Func<bool> isReady,
        CancellationToken stop
    )
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        end.CancelAfter(timeout ?? Timeout.InfiniteTimeSpan);
        if (
            WaitForLogin(ssh, () => Report.Note(terminal, $"ssh has not reached {host} yet; Ctrl-C ends the wait."), end.Token)
            && isReady()
        )
        {
            return;
        }

        stop.ThrowIfCancellationRequested();
        throw end.IsCancellationRequested
            ? CliException.Failed($"ssh has not reached {host} in time.", "allow more time with --timeout")
            : CliException.Failed(
                $"ssh cannot reach {host}, or is not allowed to forward a socket to that host; see the ssh error above.",
                $"see whether 'ssh {host} pryvd status' works"
            );
    }

    private static bool WaitForLogin(Process ssh, Action reportWaiting, CancellationToken end)
    {
        using var killOnCancel = end.Register(ssh.Kill);
        using var waiting = new Timer(_ => reportWaiting(), null, NoticeDelay, Timeout.InfiniteTimeSpan);
        return ReadUntilReady(ssh.StandardOutput.BaseStream);
    }

    /// <summary>
    /// Reads the output of ssh up to the line that confirms the login. The login may first print a banner, possibly without a
    /// newline, such as an escape sequence for the window title. Bytes after the confirmation line belong to the connection and
    /// are not consumed.
    /// </summary>
    private static bool ReadUntilReady(Stream output)
    {
        // Buffer only the end of each line, because the text that confirms the login is always at the end of its line.
        var line = new StringBuilder();
        for (int read; (read = output.ReadByte()) >= 0; )
        {
            if (read is not ('\n' or '\r'))
            {
                line.Append((char)read).Remove(0, Math.Max(0, line.Length - Ready.Length));
            }
            else if (line.ToString() == Ready)
            {
                return true;
            }
            else
            {
                line.Clear();
            }
        }

        return false;
    }
}
