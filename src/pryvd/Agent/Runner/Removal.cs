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
/// Whether this node was taken out of the cluster, which then may run its instances elsewhere (S7). A peer that refuses it is no proof, nor is silence: a
/// node that is cut off goes on, and so does one that hears a leader. Proof is that a peer finds it in the newest state, which takes a majority to read.
/// </summary>
internal sealed class Removal
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TidyPace = TimeSpan.FromHours(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>Who follows a leader hears of it more often.</summary>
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

    /// <summary>Ends when it is certain.</summary>
    public Task Proven => _proven.Task;

    /// <summary>The epoch in which it was taken out. With it nothing starts here after a reboot either.</summary>
    private string Mark => _session.Parts.Folder.RemovedPath;

    public async Task RunAsync(CancellationToken stop)
    {
        while (!Proven.IsCompleted)
        {
            await Task.Delay(Pace, stop).ConfigureAwait(false);
            if (_session.Notices.Denial is { } denial && !HearsLeader && await FindAsync(stop).ConfigureAwait(false) is { } epoch)
            {
                DurableFile.Write(Mark, Encoding.UTF8.GetBytes(epoch.ToString(CultureInfo.InvariantCulture)), UnixFileMode.UserRead | UnixFileMode.UserWrite);
                _session.Parts.Logger.LogWarning("All instances of this node stop, because the cluster may run them elsewhere: {Reason}", denial);
                _proven.SetResult();
            }
        }

        await TidyAsync(stop).ConfigureAwait(false);
    }

    /// <summary>Looks once an hour which of its data lives elsewhere by now.</summary>
    private async Task TidyAsync(CancellationToken stop)
    {
        var homes = new RemovedHomes(CopyCatalog.Of(_session), $"{Mark}-hours");
        while (true)
        {
            if ((await AskAllAsync(stop).ConfigureAwait(false)).FirstOrDefault(IsProof)?.Elsewhere.ToHashSet(StringComparer.Ordinal) is { } elsewhere)
            {
                Try(() => _session.Notices.LeftHomes = homes.Look(elsewhere, _session.Store.Read().State.Settings.LeftDataHours, said => _session.Parts.Logger.LogWarning("{Message}", said)));
            }

            await Task.Delay(TidyPace, stop).ConfigureAwait(false);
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
            _session.Parts.Logger.LogWarning("What this node has of instances that live elsewhere could not be looked through: {Reason}", failure.Message);
        }
    }

    private bool HearsLeader => _session.Leads || _session.LeaderSilence < LeaderPatience;

    /// <returns>The epoch of the cluster that has taken this node out; null where nobody can say so.</returns>
    private async Task<long?> FindAsync(CancellationToken stop) => (await AskAllAsync(stop).ConfigureAwait(false)).FirstOrDefault(IsProof)?.Epoch;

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
            return await _session.Channels.Client(node, address).FindRemovalAsync(new RemovalQuestion(), deadline: DateTime.UtcNow + Patience, cancellationToken: stop).ResponseAsync.ConfigureAwait(false);
        }
        catch (RpcException)
        {
            // It is away, of an older version, or has no majority: that says nothing against this node.
            return null;
        }
    }
}
