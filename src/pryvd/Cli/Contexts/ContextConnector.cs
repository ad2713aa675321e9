using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;

namespace Pryvd.Cli.Contexts;

/// <summary>
/// Connects over ssh to a node of a context, preferably one with a quorum, and records the nodes that it lists.
/// </summary>
/// <param name="saved">The address with which the context was added.</param>
/// <param name="timeout">The time for the whole command, or null to wait as long as ssh does.</param>
internal sealed class ContextConnector(
    Terminal terminal,
    string context,
    ContextAddress saved,
    TimeSpan? timeout,
    CancellationToken stop
)
{
    /// <summary>How long a node may take to answer ssh, and then a status request, before the next node is tried.</summary>
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(5);

    private readonly long _start = terminal.Clock.GetTimestamp();

    private TimeSpan? Remaining
    {
        get
        {
            var remaining = timeout - terminal.Clock.GetElapsedTime(_start);
            return remaining < TimeSpan.Zero ? TimeSpan.Zero : remaining;
        }
    }

    /// <summary>Connects to the saved address, for a command that concerns that one machine.</summary>
    public Connection ConnectToSaved() => Open(saved, connectTimeout: null);

    /// <exception cref="CliException">No node can be reached.</exception>
    public Connection ConnectToAny(KnownNodes known)
    {
        var candidates = known.Candidates(saved);
        if (candidates.Count > 1 && Search(known, candidates) is { } found)
        {
            return found;
        }

        // This attempt has no limit of its own, because a login through a jump host may prompt the user.
        var connection = ConnectToSaved();
        if (StatusOf(connection) is not { ClusterId.Length: > 0 } status)
        {
            return connection;
        }

        if (known.ClusterId.Length > 0 && status.ClusterId != known.ClusterId)
        {
            connection.Dispose();
            throw new CliException(
                ExitCode.Conflict,
                $"{saved.Host} now belongs to another cluster than the one of context {context}, and no other node answers.",
                $"to use that cluster, run 'pryvd context remove {context}' and add the context again"
            );
        }

        Remember(known, saved, status);
        return connection;
    }

    /// <summary>Returns the first node with a quorum, else the first node of the cluster that answers, else null.</summary>
    private Connection? Search(KnownNodes known, IReadOnlyList<ContextAddress> candidates)
    {
        Connection? best = null;
        try
        {
            foreach (var address in candidates)
            {
                if (best is not null && Remaining < 2 * NodeTimeout)
                {
                    break;
                }

                var connection = TryOpen(address);
                var status = connection is null ? null : StatusOf(connection);

                // A private address or a reused name may lead to a node of another cluster.
                if (status is null || status.ClusterId != known.ClusterId || (best is not null && !status.Quorum))
                {
                    connection?.Dispose();
                    continue;
                }

                best?.Dispose();
                best = connection;
                Remember(known, address, status);
                if (status.Quorum)
                {
                    break;
                }
            }

            stop.ThrowIfCancellationRequested();
        }
        catch (OperationCanceledException)
        {
            best?.Dispose();
            throw;
        }

        if (best is not null && best.Address != candidates[0])
        {
            Report.Note(terminal, $"{candidates[0].Host} does not answer or has no quorum; using {best.Host}.");
        }

        return best;
    }

    private Connection? TryOpen(ContextAddress address)
    {
        try
        {
            var limit = timeout / 3 < NodeTimeout ? timeout / 3 : NodeTimeout;
            return Open(address, limit);
        }
        catch (CliException)
        {
            // ssh has printed the reason.
            return null;
        }
    }

    private Connection Open(ContextAddress address, TimeSpan? connectTimeout) =>
        OperatingSystem.IsWindows()
            ? new Connection(SshPipe.Open(address, terminal, Remaining, stop, connectTimeout), address)
            : new Connection(SshTunnel.Open(address, terminal, Remaining, stop, connectTimeout), address);

    private StatusReply? StatusOf(Connection connection)
    {
        try
        {
            var deadline = terminal.Clock.GetUtcNow() + NodeTimeout;
            return connection.Cluster.GetStatus(new StatusRequest(), deadline: deadline.UtcDateTime, cancellationToken: stop);
        }
        catch (RpcException)
        {
            // If this node is used anyway, the command's own request reports the failure.
            return null;
        }
    }

    private void Remember(KnownNodes known, ContextAddress address, StatusReply status)
    {
        var learned = known.Learn(address, status);
        if (learned.ToJson().ToJsonString() == known.ToJson().ToJsonString())
        {
            return;
        }

        try
        {
            // Read the file again, because another command may have changed it during the login.
            var file = ContextFile.Read(terminal);
            file.Nodes[context] = learned;
            file.Write();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Report.Note(terminal, $"the nodes of context {context} could not be saved: {failure.Message}");
        }
    }
}
