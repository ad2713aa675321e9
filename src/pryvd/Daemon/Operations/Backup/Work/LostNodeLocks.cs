using System.Text.Json;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>Lets the leader look for an <see cref="AbandonedLock"/> after a node was lost, even if the node has returned.</summary>
internal sealed class LostNodeLocks(AgentContext context, BackupProcessRunner backups)
{
    /// <summary>Ends well before restic itself expires the lock, after which another process could take a new one.</summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromMinutes(15);

    private readonly AbandonedLock _lock = new(context.Session.Clock);
    private readonly Dictionary<NodeId, (string Name, long At)> _lost = [];
    private HashSet<NodeId>? _alive;

    public PeriodicTask Periodic => new("releasing the backup locks of lost nodes", TimeSpan.FromSeconds(20), RunAsync);

    private async Task RunAsync(CancellationToken cancel)
    {
        var (state, log) = (context.Session.Store.Read().State, context.Session.Context.Logger);
        NoteLostNodes(state);
        var usesRepository = BackupSettings.From(state.Vars).To.Length > 0 && state.Cluster?.Restoration is not { IsDrill: true };
        if (_lost.Count == 0 || !context.Session.Leads || !usesRepository)
        {
            return;
        }

        try
        {
            var names = _lost.Values.Select(node => node.Name).ToList();
            if (await _lock.TryReleaseAsync(await backups.OpenForDaemonAsync(cancel), names, cancel) is { } host)
            {
                log.LogWarning("Released the lock that the lost machine {Host} had left in the backup repository.", host);
            }
        }
        catch (Exception failure) when (failure is ResticException or WorkException or RpcException or JsonException)
        {
            log.LogDebug("The locks of the backup repository could not be checked: {Reason}", failure.Message);
        }
    }

    private void NoteLostNodes(ClusterState state)
    {
        var clock = context.Session.Clock;
        var alive = state.Nodes.Active.Where(node => node.State != NodeState.Dead).Select(node => node.Id).ToHashSet();
        var candidates = _alive is null ? state.Nodes.Active : state.Nodes.Active.Concat(state.Nodes.Removed);
        foreach (var node in candidates.Where(node => !alive.Contains(node.Id) && _alive?.Contains(node.Id) != false))
        {
            _lost[node.Id] = (node.Name, clock.GetTimestamp());
        }

        _alive = alive;
        foreach (var id in _lost.Where(item => clock.GetElapsedTime(item.Value.At) > WatchTime).Select(item => item.Key).ToList())
        {
            _lost.Remove(id);
        }
    }
}
