using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Rpc;

namespace Pryvd.Cli.Contexts;

/// <summary>
/// Connects to a node of a saved cluster connection (context). Prefers a node that has a quorum, and saves the node list
/// that the node returns.
/// </summary>
/// <param name="saved">The address that the user saved for this cluster.</param>
/// <param name="timeout">Timeout for the whole command, or null to wait as long as ssh does.</param>
internal sealed class ContextConnector(
    Terminal terminal,
    string context,
    ContextAddress saved,
    TimeSpan? timeout,
    CancellationToken stop
)
{
    /// <summary>Timeout before the next node is tried. Applies to the ssh connection, and again to the status request.</summary>
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(5);

    private readonly long _start = terminal.Clock.GetTimestamp();

    /// <summary>A credential to use instead of the one that is saved with the context.</summary>
    public Credential? Credential { get; init; }

    private TimeSpan? Remaining
    {
        get
        {
            var remaining = timeout - terminal.Clock.GetElapsedTime(_start);
            return remaining < TimeSpan.Zero ? TimeSpan.Zero : remaining;
        }
    }

    /// <summary>
    /// Connects to the exact address that the user saved for this cluster. For commands that affect that specific machine.
    /// </summary>
    public Connection ConnectToSaved() => Open(saved, connectTimeout: null);

    /// <exception cref="CliException">No node can be reached.</exception>
    public Connection ConnectToAny(KnownNodes known)
    {
        var candidates = known.Candidates(saved);
        if (candidates.Count > 1 && Search(known, candidates) is { } found)
        {
            return found;
        }

        // This connection attempt has no timeout of its own, because a login through a jump host may prompt the user.
        var connection = ConnectToSaved();
        if (StatusOf(connection) is not { ClusterId.Length: > 0 } status)
        {
            return connection;
        }

        if (!saved.IsDirect && known.ClusterId.Length > 0 && status.ClusterId != known.ClusterId)
        {
            connection.Dispose();
            throw new CliException(
                ExitCode.Conflict,
                $"{saved.Host} no longer belongs to the cluster of context {context}, and no other node answers.",
                $"to use that cluster, run 'pryvd context remove {context}' and add the context again"
            );
        }

        Remember(known, saved, status);
        return connection;
    }

    /// <summary>Connects to the saved address. If that node is down, connects to the only other node that answers.</summary>
    /// <exception cref="CliException">No node or several others answer. Only the user can choose the one with the newest log.</exception>
    public Connection ConnectToSurvivor(KnownNodes known)
    {
        var survivors = new Dictionary<string, ContextAddress>(StringComparer.Ordinal);
        var others = known.Candidates(saved).Where(address => address != saved).ToList();
        foreach (var address in others.Count == 0 ? [] : others.Prepend(saved))
        {
            using var connection = TryOpen(address);
            if (connection is null || StatusOf(connection) is not { } status || status.ClusterId != known.ClusterId)
            {
                continue;
            }

            if (address == saved)
            {
                break;
            }

            survivors.TryAdd(status.Node, address);
        }

        if (survivors.Count > 1)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"{saved.Host} does not answer, but {string.Join(" and ", survivors.Keys)} do. Nothing was changed.",
                "log in to each of them, run 'pryvd raft recover' there, and confirm only on the one with the newest log"
            );
        }

        if (survivors.Values.SingleOrDefault() is not { } survivor)
        {
            return ConnectToSaved();
        }

        Report.Note(terminal, $"{saved.Host} does not answer; using {survivor.Host}.");
        return Open(survivor, connectTimeout: null);
    }

    /// <summary>Returns the ssh address at which a node of the cluster answers, or null if there is none.</summary>
    public ContextAddress? Find(KnownNodes known, string node)
    {
        foreach (var address in known.CandidatesFor(saved, node))
        {
            using var connection = TryOpen(address);
            var status = connection is null ? null : StatusOf(connection);
            if (status is not null && status.ClusterId == known.ClusterId && status.Node == node)
            {
                return address;
            }
        }

        return null;
    }

    /// <summary>
    /// Returns a connection to the first node that has a quorum. Falls back to the first node that responds. Returns null if none
    /// responds.
    /// </summary>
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

                // Check the cluster id, because a private IP address or a reused host name may lead to a node of another cluster.
                var isOtherCluster = !address.IsDirect && status?.ClusterId != known.ClusterId;
                if (status is null || isOtherCluster || (best is not null && !status.Quorum))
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
            // ssh prints the reason itself. If no node answers, the saved address is tried again and gives the error.
            return null;
        }
    }

    private Connection Open(ContextAddress address, TimeSpan? connectTimeout)
    {
        if (address.IsDirect)
        {
            var credential = Credential
                ?? CredentialInput.Parse(ContextFile.Read(terminal).Credentials.GetValueOrDefault(context), $"context {context}");
            return new Connection(
                CredentialDialer.Open(address, credential, terminal.Clock, connectTimeout ?? Remaining, stop),
                address
            );
        }

        return OperatingSystem.IsWindows()
            ? new Connection(SshPipe.Open(address, terminal, Remaining, stop, connectTimeout), address)
            : new Connection(SshTunnel.Open(address, terminal, Remaining, stop, connectTimeout), address);
    }

    private StatusReply? StatusOf(Connection connection)
    {
        try
        {
            var deadline = terminal.Clock.GetUtcNow() + NodeTimeout;
            var status = connection.Cluster.GetStatus(
                new StatusRequest(),
                deadline: deadline.UtcDateTime,
                cancellationToken: stop
            );
            connection.Grant = status.Grant;
            return status;
        }
        catch (RpcException refusal) when (refusal.StatusCode == StatusCode.Unauthenticated)
        {
            connection.Dispose();
            throw Failure.FromException(refusal);
        }
        catch (RpcException)
        {
            // Ignore the failed status request. If the command later uses this node anyway, the command's own request reports the
            // error.
            return null;
        }
    }

    private void Remember(KnownNodes known, ContextAddress address, StatusReply status)
    {
        var learned = known.Learn(address, status);
        if (context.Length == 0 || learned.ToJson().ToJsonString() == known.ToJson().ToJsonString())
        {
            return;
        }

        try
        {
            // Read the file of saved connections again, because another pryvd command may have changed it during the ssh login.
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
