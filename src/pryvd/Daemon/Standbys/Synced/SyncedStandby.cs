using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Agent.Storage;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>A standby that receives snapshots. Its history needs a file system on which copies share their blocks.</summary>
internal sealed class SyncedStandby(StandbyContext context, InstanceId instance) : IStandby
{
    private readonly StandbyFolder _folder = new(context.Paths.Standby(instance));

    /// <summary>A sync that changes anything writes to another tree.</summary>
    public string ContentId => _folder.Complete is { } complete ? $"{complete.Tree} {complete.Content?.Digest}" : "";

    private CompleteCopy Complete => _folder.Complete ?? throw new IOException("the standby is incomplete");

    public StandbyCopy ReadStatus() => _folder.ReadStatus();

    public async Task<RoundResult> CatchUpAsync(ClusterState state, Assignment assignment, Round round, CancellationToken cancel)
    {
        try
        {
            await SyncAsync(state, assignment, cancel);
            return RoundResult.Current;
        }
        catch (Exception failure) when (StandbyScheduler.IsFailure(failure) && !cancel.IsCancellationRequested)
        {
            return RoundResult.Failed(StandbyScheduler.Describe(failure));
        }
    }

    /// <summary>The point gets its name only after it is complete and flushed.</summary>
    public async Task<HistoryPoint?> KeepPointAsync(CancellationToken cancel)
    {
        // The recorded time of a standby is the earliest time at which its data can have been read. The standby sync has just
        // ended, so the present is the latest such time.
        var complete = Complete;
        var latestMs = Math.Max(complete.MomentMs, context.Session.Time.MaxNowMs);
        var point = context.Paths.History(instance, complete.MomentMs, latestMs);
        var (tree, unfinished) = (_folder.TreeOf(complete.Tree), $"{_folder.Work}/history");
        await Task.Run(() => CopyStore.Delete(unfinished), cancel);
        if (!await SharedCopy.TryCreateAsync(context.Driver, tree, unfinished, cancel))
        {
            return null;
        }

        if (HomeMarker.Read(unfinished) is not { } marker || marker != HomeMarker.Read(tree))
        {
            throw new IOException($"The snapshot of {tree} does not contain the standby's marker file.");
        }

        await Task.Run(() => DurableFile.FlushAll(unfinished), cancel);
        CopyStore.Rename(unfinished, point);
        _folder.ChecksumOf(complete.Tree, complete.Content)?.Write(point);
        return new HistoryPoint(point, complete.MomentMs);
    }

    public Task<OpenCopy> OpenAsync(bool needsDisk, CancellationToken cancel)
    {
        var complete = Complete;
        return Task.FromResult(
            new OpenCopy(_folder.TreeOf(complete.Tree))
            {
                Version = new StandbyVersion(complete.MomentMs, complete.Content?.Digest ?? ""),
                DelaysRounds = true,
                Manifest = _folder.ManifestOf(complete.Tree),
            }
        );
    }

    public Task<OpenCopy> OpenPointAsync(DataCopy point, CancellationToken cancel)
    {
        var path = $"{context.Paths.Homes}/{point.DataFolder}";
        return Task.FromResult(new OpenCopy(SnapshotStorage.FindSnapshot(path) ?? path));
    }

    public bool IsScrubDue(ClusterState state, Assignment assignment) =>
        JobRules.OpenJobOn(state, instance) is null
        && StandbySchedule.MayCopy(state, assignment)
        && Standbys.IntervalMs(state.Settings, assignment.Spec) > 0
        && !context.Registry.IsRoundRequested(instance)
        && _folder.Complete is { Job: 0, Content: not null }
        && StandbyScrubber.IsOverdue(state, ScrubRecord.Read(_folder), context.NowMs);

    public Task ScrubAsync(ClusterState state, Assignment assignment, CancellationToken cancel) =>
        new SyncedScrub(context, _folder).AdvanceAsync(assignment, cancel);

    public Task<Promotion> PromoteAsync(Assignment assignment, long job, CancellationToken cancel)
    {
        var taken = _folder.Take(job);
        OwnershipMapper.Remap(_folder.TreeOf(taken.Tree), assignment);
        return Task.FromResult(new Promotion(taken.MomentMs));
    }

    public void Discard() => _folder.DeleteSyncedTrees();

    private async Task SyncAsync(ClusterState state, Assignment assignment, CancellationToken cancel)
    {
        // A mirror has changed its tree without updating the manifest.
        var followsMirror = _folder.Complete is { IsMirrored: true };
        if (followsMirror)
        {
            File.Delete(_folder.ManifestOf(StandbyFolder.MirroredName));
        }

        // A copy that starts after the instance has stopped contains all of its writes. Its timestamp must therefore not be
        // earlier than the stop, even if this node's clock is slightly behind.
        var stoppedAtMs = StandbySchedule.StoppedAtMs(state, assignment);
        long NowMs() => Math.Max(context.NowMs, stoppedAtMs ?? 0);
        var source = new HomeSource(context.Session, state.Nodes.Find(assignment.Node)!, what => new StreamOpening
        {
            What = what.StartsWith(StandbyStream.Prefix, StringComparison.Ordinal) ? what : StandbyStream.Prefix + what,
            Replica = $"{instance}",
            TimeMs = NowMs(),
        });
        if (!Directory.Exists(_folder.Path))
        {
            await RequireSpaceAsync(source, cancel);
        }

        var isRequested = context.Registry.IsRoundRequested(instance);
        var isErasing = state.Jobs.Values.Any(open => open.IsOpen && open.Kind == UserEraseJob.Kind.Name);
        await new StandbyRound(context.Driver, _folder, source, NowMs)
        {
            KeepsDeletedData = !isErasing && new StandbyHistory(context).OldestMs(instance) == 0,
            IsForced = isRequested || followsMirror,
            History = assignment.History,
            ReportWarning = message => context.Logger.LogInformation("{Instance}: {Said}", instance, message),
        }.RunAsync(cancel);
        if (isRequested)
        {
            context.Registry.CompleteRound(instance);
        }

        if (StandbySchedule.VersionToKeep(state, assignment, context.Registry.Find(instance)?.PreUpdate) is { } version)
        {
            _folder.KeepPreUpdateCopy(version);

            // The standby copy and the snapshot for rollbacks now share one folder. Request another sync to give the standby copy
            // its own folder. Otherwise a failover would run the instance in the shared folder and overwrite the snapshot.
            context.Registry.RequestRounds(instance, rounds: 1);
        }
    }

    private Task<long> RequireSpaceAsync(HomeSource source, CancellationToken cancel)
    {
        var homes = context.Paths.HomesOf(instance.Component);
        DurableFile.CreateFolder(context.Paths.Homes);
        DurableFile.CreateFolder(homes);
        return CopySpaceCheck.RequireAsync(new SourceReader(source, progress: null), homes, copies: 2, cancel);
    }
}
