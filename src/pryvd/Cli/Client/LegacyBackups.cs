using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Cli.Client;

/// <summary>Does the daemon's work on backups and restores, with the daemon's rules, while a cluster has nodes of 0.5.</summary>
internal sealed class LegacyBackups(Call call)
{
    private long NowMs => call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds();

    public async Task AddBackupsAsync(ListCopiesReply onNodes, string component) =>
        BackupMessages.AddTo(onNodes, component, await TryListAsync(onNodes), call.Terminal.Clock.GetUtcNow());

    public async Task<string?> FindLossAsync(IEnumerable<StoredBackup> deleted, IEnumerable<StoredBackup> stored)
    {
        var components = await Pages.All(call, new ListComponentsRequest());
        var known = components
            .Components.Select(item => item.Name)
            .Concat(components.Deleted.Select(item => item.Name))
            .ToHashSet();
        var onNodes = await new CopyListing(call).OnNodesAsync("", measure: false);
        return BackupDeletion.FindLoss(deleted, stored, onNodes, name => !known.Contains(name), NowMs);
    }

    public async Task<RestorePlan> PlanAsync(RestoreDataRequest request)
    {
        var onNodes = await new CopyListing(call).OnNodesAsync(request.Target.Split('/')[0], measure: false);
        var stored = request.OnlyBackups ? await ListAsync() : await TryListAsync(onNodes);
        var components = await Pages.All(call, new ListComponentsRequest());
        return new RestorePlanner(request, onNodes, stored, NowMs).Plan(components.Components);
    }

    /// <summary>Starts the jobs one by one. After a rejection, the jobs that have started continue.</summary>
    public async Task<RestoreDataReply> RestoreAsync(RestoreDataRequest request)
    {
        var reply = new RestoreDataReply();
        foreach (var source in request.Sources)
        {
            try
            {
                var started = await StartAsync(request, source);
                reply.Index = started.Index;
                reply.Jobs.Add(started.Versions[0]);
                reply.Sources.Add(source);
            }
            catch (RpcException failure) when ((request.Lost || reply.Jobs.Count > 0) && !call.Stop.IsCancellationRequested)
            {
                reply.Obstacles.Add(
                    RestorePlanner.Notice(RestoreCodes.NotStarted, source.Instance, $"{source.Instance}: {failure.Status.Detail}")
                );
            }
        }

        return reply;
    }

    private Task<WriteReply> StartAsync(RestoreDataRequest request, RestoreSource source)
    {
        if (source.NodeId.Length > 0)
        {
            var copy = new RestoreCopyRequest { Id = source.Id, Cause = request.Cause };
            return call.Write(copy, options => call.Daemon.Data.RestoreCopyAsync(copy, options));
        }

        var backup = new RestoreBackupRequest
        {
            Instance = source.Instance,
            Copy = source.Id,
            Cause = request.Cause,
            To = request.To,
            MayLeave = request.MayLeave,
        };
        return call.Write(backup, options => call.Daemon.Backups.RestoreBackupAsync(backup, options));
    }

    private async Task<IReadOnlyList<StoredBackup>> ListAsync() =>
        (await BackupListing.ReadDirectlyAsync(call, new BackupLocationOptions())).All;

    /// <summary>Records a failure in the list of copies, which is useful without the repository.</summary>
    private async Task<IReadOnlyList<StoredBackup>> TryListAsync(ListCopiesReply onNodes)
    {
        try
        {
            return onNodes.Backups is null ? [] : await ListAsync();
        }
        catch (Exception failure)
            when (failure is ResticException or CliException or RpcException { StatusCode: not StatusCode.Cancelled })
        {
            onNodes.BackupError = failure is RpcException rpc ? rpc.Status.Detail : failure.Message;
            return [];
        }
    }
}
