using System.Net.Sockets;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Operations.Work;
using Pryvd.Rpc;

namespace Pryvd.Cli.Client;

/// <summary>Converts an exception to an exit code, a message and a hint.</summary>
internal static class Failure
{
    private const string NoLeaderHint = "see 'pryvd status'; reads still work with --stale";

    // EPIPE: the reader of the output has exited, as head does. This is not an error.
    private const int BrokenPipe = 32;

    private static readonly TimeSpan _probeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Converts an exception without contacting the daemon.</summary>
    public static CliException FromException(Exception e, bool wasStopped = false) =>
        e switch
        {
            CliException known => known,
            OperationCanceledException => Interrupted(),
            RpcException { StatusCode: StatusCode.Cancelled } when wasStopped => Interrupted(),
            RpcException answered => FromStatus(answered),
            OfflineSnapshotException or StartupException or ResticException or WorkException or GuardException =>
                CliException.Failed(e.Message),
            IOException { HResult: BrokenPipe } => new CliException(ExitCode.Done, ""),
            IOException or UnauthorizedAccessException => CliException.Failed(e.Message),
            _ => CliException
                .Failed(
                    $"Internal error in pryvd ({e.GetType().Name}): {e.Message}",
                    "this is a bug; please report it with the command that you ran"
                )
                .WithCode(ErrorCodes.Internal),
        };

    /// <summary>
    /// Converts an exception, probing the socket or querying the daemon if the status code alone does not explain the failure.
    /// </summary>
    public static async Task<CliException> Explain(Exception e, Connection connection, CancellationToken stop)
    {
        if (stop.IsCancellationRequested || e is not RpcException failure)
        {
            return FromException(e, stop.IsCancellationRequested);
        }

        return failure.StatusCode switch
        {
            _ when ConnectionFailure.Is(failure) && connection.Host is { } host => CliException
                .Failed(
                    $"The daemon on {host} does not answer, or the connection to it was lost.",
                    $"see whether 'ssh {host} pryvd status' works; the user there must be root or in the group pryvd"
                )
                .WithCode(ErrorCodes.DaemonUnreachable),
            _ when ConnectionFailure.Is(failure) => FromSocketError(connection.Socket, connection.Probe()),
            StatusCode.DeadlineExceeded => await FromTimeout(connection, stop),
            _ => FromStatus(failure),
        };
    }

    private static CliException FromStatus(RpcException e)
    {
        var error = DescribeStatus(e);
        return e.StatusCode switch
        {
            StatusCode.InvalidArgument => error.WithCode(ErrorCodes.InvalidArgument),
            StatusCode.PermissionDenied => error.WithCode(ErrorCodes.PermissionDenied),
            StatusCode.DeadlineExceeded => error.WithCode(ErrorCodes.Timeout),
            StatusCode.Unimplemented => error.WithCode(ErrorCodes.VersionMismatch),
            _ => error,
        };
    }

    /// <summary>
    /// Whether the gRPC library produced the status because the local daemon lacks the method. The text is then empty or ends
    /// with "is unimplemented."
    /// </summary>
    private static bool IsFromGrpcItself(Status status) =>
        status.Detail.Length == 0 || status.Detail.EndsWith("is unimplemented.", StringComparison.Ordinal);

    private static CliException DescribeStatus(RpcException e) =>
        e.StatusCode switch
        {
            StatusCode.Unavailable => new CliException(ExitCode.NoLeader, e.Status.Detail, NoLeaderHint),
            StatusCode.NotFound => new CliException(ExitCode.NotFound, e.Status.Detail),
            StatusCode.Aborted or StatusCode.AlreadyExists or StatusCode.FailedPrecondition => new CliException(
                ExitCode.Conflict,
                e.Status.Detail
            ),
            StatusCode.Unimplemented when !IsFromGrpcItself(e.Status) => CliException.Failed(
                e.Status.Detail,
                "upgrade all nodes, then run the command again"
            ),
            StatusCode.Unimplemented => CliException.Failed(
                "The daemon does not support this command, because it is older than this CLI.",
                "restart the daemon with this version"
            ),
            StatusCode.PermissionDenied => CliException.Failed(e.Status.Detail),
            StatusCode.DeadlineExceeded => CliException.Failed("The request timed out.", "allow more time with --timeout"),
            _ => CliException.Failed(e.Status.Detail is { Length: > 0 } detail ? detail : $"The daemon answered {e.StatusCode}."),
        };

    private static CliException FromSocketError(string socket, SocketError? error) =>
        DescribeSocket(socket, error)
            .WithCode(
                error switch
                {
                    null => ErrorCodes.OutcomeUnknown,
                    SocketError.AccessDenied => ErrorCodes.PermissionDenied,
                    _ => ErrorCodes.DaemonUnreachable,
                }
            );

    private static CliException DescribeSocket(string socket, SocketError? error) =>
        error switch
        {
            { } when !OperatingSystem.IsLinux() => CliException.Failed(
                $"No cluster answers at {socket}, and this machine cannot run a daemon.",
                "add a cluster with 'pryvd context add prod ssh://root@n1.example', and 'pryvd context use prod'"
            ),
            SocketError.AddressNotAvailable => CliException.Failed(
                $"No daemon runs here: there is no socket at {socket}.",
                $"{StartHint(socket)}, or name another socket with --socket"
            ),
            SocketError.ConnectionRefused => CliException.Failed(
                $"No daemon answers at {socket}: the socket exists, but nothing is listening; the daemon has stopped or crashed.",
                IsService(socket) ? $"{StartHint(socket)}, and see why with 'journalctl -u pryvd'" : StartHint(socket)
            ),
            SocketError.AccessDenied => CliException.Failed(
                $"You may not use the daemon's socket {socket}: permission denied.",
                "use sudo, or join the group with 'sudo usermod -aG pryvd $USER' and log in again"
            ),
            null => CliException.Failed(
                "The connection to the daemon was lost before it answered; the command may or may not have been carried out.",
                "check 'pryvd status', then run the command again"
            ),
            _ => CliException.Failed($"The socket {socket} cannot be used: {error}.", "specify another socket with --socket"),
        };

    private static string StartHint(string socket) =>
        IsService(socket)
            ? "start it with 'systemctl start pryvd'"
            : "start it again as it was started ('pryvd run', 'pryvd dev')";

    private static bool IsService(string socket) =>
        socket == DaemonOptions.DefaultSocket && Directory.Exists("/run/systemd/system");

    // After a timeout, ask the daemon whether the cluster has a leader.
    private static async Task<CliException> FromTimeout(Connection connection, CancellationToken stop)
    {
        try
        {
            var options = new CallOptions(
                deadline: TimeProvider.System.GetUtcNow().UtcDateTime + _probeTimeout,
                cancellationToken: stop
            );
            var status = await connection.Cluster.GetStatusAsync(new StatusRequest(), options);
            return status.Quorum && status.Leader != ""
                ? CliException
                    .Failed("The request timed out, although there is a leader and a quorum.", "allow more time with --timeout")
                    .WithCode(ErrorCodes.Timeout)
                : new CliException(
                    ExitCode.NoLeader,
                    "The request timed out: this node knows of no leader with a quorum.",
                    NoLeaderHint
                );
        }
        catch (RpcException)
        {
            return CliException
                .Failed(
                    "The request timed out, and the daemon does not report its status either.",
                    "see 'journalctl -u pryvd', or allow more time with --timeout"
                )
                .WithCode(ErrorCodes.Timeout);
        }
    }

    private static CliException Interrupted() => new(ExitCode.Interrupted, "");
}
