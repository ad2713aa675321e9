using System.Globalization;
using System.Text;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Sessions;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Detects that this node was removed from the cluster, which may then run its instances elsewhere. A peer must confirm the
/// removal with a quorum read. A node that gets no such answer, or still hears from a leader, keeps its instances running.
/// </summary>
internal sealed class RemovalDetector
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PruneInterval = TimeSpan.FromHours(1);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Contact with the leader counts as lost after this much time without a message.</summary>
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource _confirmed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ClusterSession _session;

    public RemovalDetector(ClusterSession session)
    {
        _session = session;
        if (
            File.Exists(MarkerPath)
            && long.TryParse(File.ReadAllText(MarkerPath), CultureInfo.InvariantCulture, out var epoch)
            && epoch >= session.Epoch.Value
        )
        {
            _confirmed.SetResult();
        }
    }

    /// <summary>Completes when the removal is confirmed.</summary>
    public Task Confirmed => _confirmed.Task;

    /// <summary>
    /// The file that records that this node was removed from the cluster, and in which epoch, so that no instance starts after a
    /// reboot.
    /// </summary>
    private string MarkerPath => _session.Context.Folder.RemovedPath;

    public async Task RunAsync(CancellationToken stop)
    {
        while (!Confirmed.IsCompleted)
        {
            await AlignedDelay.WaitAsync(Interval, _session.Clock, stop);
            if (_session.Notices.Denial is { } denial && !HasLeaderContact && await FindAsync(stop) is { } epoch)
            {
                DurableFile.Write(
                    MarkerPath,
                    Encoding.UTF8.GetBytes(epoch.ToString(CultureInfo.InvariantCulture)),
                    UnixFileMode.UserRead | UnixFileMode.UserWrite
                );
                _session.Context.Logger.LogWarning(
                    "All instances of this node stop, because the cluster may run them on other nodes: {Reason}",
                    denial
                );
                _confirmed.SetResult();
            }
        }

        await PruneAsync(stop);
    }

    /// <summary>Checks hourly which local data folders belong to instances that now run on other nodes.</summary>
    private async Task PruneAsync(CancellationToken stop)
    {
        var homes = new RemovedNodeCleaner(CopyCatalog.Create(_session), $"{MarkerPath}-hours");
        while (true)
        {
            if ((await QueryAllAsync(stop)).FirstOrDefault(IsProof)?.Elsewhere.ToHashSet(StringComparer.Ordinal) is { } elsewhere)
            {
                Try(() =>
                    _session.Notices.OrphanedHomes = homes.Prune(
                        elsewhere,
                        _session.Store.Read().State.Settings.OrphanedDataHours,
                        message => _session.Context.Logger.LogWarning("{Message}", message)
                    )
                );
            }

            await Task.Delay(PruneInterval, _session.Clock, stop);
            Try(homes.CountHour);
        }
    }

    private void Try(Action work)
    {
        try
        {
            work();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _session.Context.Logger.LogWarning(
                "The local data of instances that now run elsewhere could not be checked: {Reason}",
                failure.Message
            );
        }
    }

    private bool HasLeaderContact => _session.Leads || _session.LeaderSilence < LeaderTimeout;

    /// <returns>
    /// The cluster's epoch (a counter of recoveries) if a peer confirms that this node was removed, otherwise null.
    /// </returns>
    private async Task<long?> FindAsync(CancellationToken stop) => (await QueryAllAsync(stop)).FirstOrDefault(IsProof)?.Epoch;

    private bool IsProof(RemovalAnswer? answer) => answer is { Removed: true } && answer.Epoch >= _session.Epoch.Value;

    private Task<RemovalAnswer?[]> QueryAllAsync(CancellationToken stop)
    {
        var others = _session
            .Configuration.All.Concat(_session.Context.Peers.Read())
            .Where(member => member.Node != _session.NodeId && member.Address.Length > 0)
            .DistinctBy(member => member.Node);
        return Task.WhenAll(others.Select(member => QueryAsync(member.Node, member.Address, stop)));
    }

    private async Task<RemovalAnswer?> QueryAsync(string node, string address, CancellationToken stop)
    {
        try
        {
            return await _session
                .Channels.Client(node, address)
                .FindRemovalAsync(new RemovalQuestion(), deadline: DateTime.UtcNow + QueryTimeout, cancellationToken: stop)
                .ResponseAsync;
        }
        catch (RpcException)
        {
            // The peer is unreachable, runs an older version, or has no quorum. None of this proves that this node was removed
            // from the cluster.
            return null;
        }
    }
}
