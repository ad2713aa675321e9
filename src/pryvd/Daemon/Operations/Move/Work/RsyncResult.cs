using System.Globalization;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>The result of one rsync invocation, covering both the local process and the one on the source node.</summary>
/// <param name="Source">Name of the source node.</param>
internal sealed record RsyncResult(PipedProcessExit Local, SourceResult Remote, string Source)
{
    /// <summary>
    /// Rsync exit code: some files could not be read or written, for example because one was truncated during the copy.
    /// </summary>
    private const int Partial = 23;

    /// <summary>
    /// Rsync exit code: protocol error. It occurs when one of several hard links to a file vanishes, which makes rsync's file
    /// list inconsistent.
    /// </summary>
    private const int ProtocolError = 2;

    /// <summary>Rsync exit code: a file vanished while it was being read.</summary>
    private const int Vanished = 24;

    /// <summary>Rsync exit code: an rsync subprocess died.</summary>
    private const int Crashed = 15;

    /// <inheritdoc cref="Crashed"/>
    private const int Terminated = 16;

    /// <summary>Exit codes above this value mean that the process was killed by a signal.</summary>
    private const int SignalBase = 128;

    /// <summary>Whether the failure was a broken connection and not an rsync error.</summary>
    public bool IsLost => Remote.IsUnreachable && IsConnectionError(Local.ExitCode);

    /// <summary>The error message for the operator.</summary>
    public string Reason
    {
        get
        {
            if (Remote.Failure is { } lost && (Remote.IsRefused || IsConnectionError(Local.ExitCode)))
            {
                return ConnectionFailure.Reason(lost);
            }

            return Remote.Exit is { ExitCode: not 0 } exit
                ? DescribeExit(exit.ExitCode, exit.LastWords, Source)
                : DescribeExit(Local.ExitCode ?? SignalBase, Local.StderrTail, "this node");
        }
    }

    /// <summary>Whether the rsync pass succeeded.</summary>
    /// <param name="isLive">Whether files may change while they are copied. If true, vanished files are not an error.</param>
    public bool IsComplete(bool isLive) => Local.ExitCode == 0 || (isLive && Local.ExitCode == Vanished);

    /// <summary>
    /// Whether rsync may have failed because files changed on the source node during the copy. In that case the next rsync run
    /// copies the missing files.
    /// </summary>
    public bool MayBeConcurrentChange => Local.ExitCode is Partial or ProtocolError;

    /// <summary>
    /// Whether retrying rsync might succeed. A partial transfer is retried even if the source files are not changing, because
    /// some errors occur only once. For example, rsync fails once when it replaces a folder with a hard link to a named pipe.
    /// </summary>
    public bool IsRetryable(bool isLive) =>
        !Remote.IsRefused
        && (
            IsConnectionError(Local.ExitCode)
            || Local.ExitCode is null or Partial or Crashed or Terminated or > SignalBase
            || (isLive && MayBeConcurrentChange)
        );

    /// <summary>Whether the exit code means that the connection was lost or could not be established.</summary>
    private static bool IsConnectionError(int? code) => code is 5 or 10 or 12 or 14 or 20 or 30 or 35 or 255;

    private static string DescribeExit(int code, string stderr, string node)
    {
        if (code > SignalBase)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"rsync on {node} was killed by signal {code - SignalBase}; 'journalctl -k' shows whether the machine ran out of memory"
            );
        }

        return stderr.Length > 0
            ? stderr
            : string.Create(CultureInfo.InvariantCulture, $"rsync on {node} exited with code {code}");
    }
}
