using System.Threading.Channels;
using Grpc.Core;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Model.Namespaces;
using Pryvd.Operations;
using Pryvd.Operations.Work;

namespace Pryvd.Api;

/// <summary>Reads and deletes backups in the cluster's repository for API calls. The key never leaves the daemon.</summary>
internal sealed class ClusterBackups(NodeHost host, LeaderCalls leader)
{
    /// <summary>Each listing starts restic, and callers without write access can ask for one.</summary>
    private const int MaxConcurrentListings = 2;

    private readonly Channel<bool> _listings = Channel.CreateBounded<bool>(MaxConcurrentListings);

    /// <summary>Whether a backup is of a component outside the default namespace that has been purged since.</summary>
    public static bool IsFromBeforePurge(ClusterState state, StoredBackup backup) =>
        JobComponents.OfBackup(backup.Subject) is { } component
        && NamespaceName.IsQualified(component)
        && CopyPolicy.IsPurged(state, component, backup.Generation);

    /// <summary>A name may go to another team after a purge, so the credential of a namespace gets no backup from before it.</summary>
    public async Task<IReadOnlyList<StoredBackup>> ListAsync(ServerCallContext context)
    {
        await _listings.Writer.WriteAsync(true, context.CancellationToken);
        try
        {
            var (session, before) = (host.RequireSession(), host.RequireStore().Read().State);
            var check = new RepositoryCheck(session, leader);
            var stored = await check.ListAsync(before, await OpenAsync(context), context.CancellationToken);
            var state = host.RequireStore().Read().State;
            var isLimited = Caller.GrantOf(context) is { IsClusterWide: false };
            var usable = stored.Where(backup => !isLimited || !IsFromBeforePurge(state, backup));
            return [.. usable.Select(backup => backup.WithProject(state.Running))];
        }
        catch (ResticException failure)
        {
            throw RepositoryError.From(failure);
        }
        finally
        {
            _listings.Reader.TryRead(out _);
        }
    }

    /// <summary>Returns a failure as a value, because the copies on the nodes are useful without the repository.</summary>
    public async Task<(IReadOnlyList<StoredBackup> Backups, string Error)> TryListAsync(ServerCallContext context)
    {
        try
        {
            return (await ListAsync(context), "");
        }
        catch (RpcException failure) when (!context.CancellationToken.IsCancellationRequested)
        {
            return ([], failure.Status.Detail);
        }
    }

    /// <summary>Continues if the caller disconnects, so that the data is pruned and the audit log gets the outcome.</summary>
    public async Task DeleteAsync(IEnumerable<StoredBackup> backups, ServerCallContext context)
    {
        try
        {
            await (await OpenAsync(context)).DeleteAsync(backups, _ => { }, CancellationToken.None);
        }
        catch (ResticException failure)
        {
            if (failure.IsDamaged)
            {
                await DamageCheck.StartAsync(host.RequireSession(), leader, CancellationToken.None);
            }

            throw RepositoryError.From(failure);
        }
    }

    public async Task<BackupCatalog> OpenAsync(ServerCallContext context)
    {
        var session = host.RequireSession();
        InstanceNode.RequireOperator(session);
        var vars = session.Store.Read().State.Vars;
        var location = BackupSettings.From(vars).To;
        if (location.Length == 0)
        {
            throw new ResticException(
                "The cluster has no backup location yet. Set one with 'pryvd backup setup', or add --place to use the "
                    + "backups of another cluster."
            );
        }

        // Restic keeps its cache in the home folder, which systemd does not name to a service.
        var environment = new Dictionary<string, string>(OwnProgram.Variables, StringComparer.Ordinal)
        {
            ["HOME"] = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile),
        };
        var decryptor = new SecretDecryptor(host, leader);
        var caller = Caller.Identify(context, session.NodeName);
        foreach (var (name, item) in BackupSettings.Environment(vars))
        {
            var json = item.IsSecret
                ? (await decryptor.OpenAsync([item], caller, DateTime.MaxValue, context.CancellationToken))[0]
                : item.Json;
            environment[name] = ExtraVar.Unquote(json);
        }

        // Restic gives up before the caller does, so that the reply can name the reason.
        var remaining = Deadline.FromCall(context.Deadline, TimeSpan.Zero, 2 * Restic.OpenTimeout).Remaining;
        var stream = $"{string.Join(' ', OwnProgram.Command)} stream --socket {Path.GetFullPath(host.Options.Socket)}";
        return new BackupCatalog(BackupLocations.Open(location, environment, rate: 0, session.NodeName, stream))
        {
            OpenTimeout = new[] { remaining * 0.8, Restic.OpenTimeout }.Min(),
        };
    }
}
