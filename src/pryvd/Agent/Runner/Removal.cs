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
/// Detects that this node was removed from the cluster, which may then run its instances elsewhere (S7). A peer's rejection or a
/// lack of response is not proof: a node that is cut off keeps running, and so does one that is in contact with a leader. The
/// only proof is a peer that finds the removal in the latest state, which takes a majority to read.
/// </summary>
internal sealed class Removal
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TidyPace = TimeSpan.FromHours(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>A follower hears from its leader more often than this.</summary>
    private static readonly TimeSpan LeaderPatience = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource _proven = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ClusterSession _session;

    public Removal(ClusterSession session)
    {
        _session = session;
        if (File.Exists(Mark) && long.TryParse(File.ReadAllText(Mark), CultureInfo.InvariantCulture, out var epoch) && epoch >= session.Epoch.Value)
        {
            _proven.SetResult();
        }
    }

    /// <summary>Completes when the removal is confirmed.</summary>
    public Task Proven => _proven.Task;

    /// <summary>File that stores the epoch of the removal, so that nothing starts after a reboot either.</summary>
    private string Mark => _session.Parts.Folder.RemovedPath;

    public async Task RunAsync(CancellationToken stop)
    {
        while (!Proven.IsCompleted)
        {
            await Task.Delay(Pace, stop);
            if (_session.Notices.Denial is { } denial && !HearsLeader && await FindAsync(stop) is { } epoch)
            {
                DurableFile.Write(Mark, Encoding.UTF8.GetBytes(epoch.ToString(CultureInfo.InvariantCulture)), UnixFileMode.UserRead | UnixFileMode.UserWrite);
                _session.Parts.Logger.LogWarning("All instances of this node stop, because the cluster may run them elsewhere: {Reason}", denial);
                _proven.SetResult();
            }
        }

        await TidyAsync(stop);
    }

    /// <summary>Checks hourly which of the local homes belong to instances that now run elsewhere.</summary>
    private async Task TidyAsync(CancellationToken stop)
    {
        var homes = new RemovedHomes(CopyCatalog.Of(_session), $"{Mark}-hours");
        while (true)
        {
            if ((await AskAllAsync(stop)).FirstOrDefault(IsProof)?.Elsewhere.ToHashSet(StringComparer.Ordinal) is { } elsewhere)
            {
                Try(() => _session.Notices.LeftHomes = homes.Look(elsewhere, _session.Store.Read().State.Settings.LeftDataHours, said => _session.Parts.Logger.LogWarning("{Message}", said)));
            }

            await Task.Delay(TidyPace, stop);
            Try(homes.Count);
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
            _session.Parts.Logger.LogWarning("The local data of instances that now run elsewhere could not be checked: {Reason}", failure.Message);
        }
    }

    private bool HearsLeader => _session.Leads || _session.LeaderSilence < LeaderPatience;

    /// <returns>The epoch of the cluster that removed this node, or null if no peer confirms a removal.</returns>
    private async Task<long?> FindAsync(CancellationToken stop) => (await AskAllAsync(stop)).FirstOrDefault(IsProof)?.Epoch;

    private bool IsProof(RemovalAnswer? answer) => answer is { Removed: true } && answer.Epoch >= _session.Epoch.Value;

    private Task<RemovalAnswer?[]> AskAllAsync(CancellationToken stop)
    {
        var others = _session.Configuration.All.Concat(_session.Parts.Peers.Read()).Where(member => member.Node != _session.NodeId && member.Address.Length > 0).DistinctBy(member => member.Node);
        return Task.WhenAll(others.Select(member => AskAsync(member.Node, member.Address, stop)));
    }

    private async Task<RemovalAnswer?> AskAsync(string node, string address, CancellationToken stop)
    {
        try
        {
            return await _session.Channels.Client(node, address).FindRemovalAsync(new RemovalQuestion(), deadline: DateTime.UtcNow + Patience, cancellationToken: stop).ResponseAsync;
        }
        catch (RpcException)
        {
            // The peer is unreachable, runs an older version, or has no majority. None of these is evidence of a removal.
            return null;
        }
    }
}
