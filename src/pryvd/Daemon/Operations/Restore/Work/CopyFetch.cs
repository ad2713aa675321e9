using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Agent.Storage;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Rpc;
using Pryvd.Snapshots;
using Job = Pryvd.Model.Jobs.Job;
using Node = Pryvd.Model.Node;
using RestoreAction = Pryvd.Model.Jobs.RestoreAction;

namespace Pryvd.Operations.Work;

/// <summary>
/// Fetches older data of an instance from any node into a temporary folder next to the instance's data folder. The source folder
/// is not modified.
/// </summary>
internal sealed class CopyFetch(AgentContext parts)
{
    private const string CopyPrefix = "copy-";
    private const string PreUpdatePrefix = "kept-";

    private static readonly TimeSpan ReconnectTimeout = TimeSpan.FromMinutes(2);

    /// <summary>The RPC streams through which the source node sends an older copy of an instance's data.</summary>
    public static readonly IReadOnlyList<StreamKind> Streams = [StreamOf(CopyPrefix), StreamOf(PreUpdatePrefix)];

    public static async Task<DataReply> MeasureAsync(StreamRequest request, CancellationToken cancel)
    {
        var copy = Offer(request);
        using var open = await request.Context.StandbyManager.OpenAsync(copy, cancel);
        return CopySpaceCheck.Measure(RequireIntact(request.Context, copy, open.Folder));
    }

    /// <summary>Fetches the selected copy of the instance's data into the job's temporary (staging) folder.</summary>
    /// <returns>Text for the job's message that names the source node.</returns>
    /// <exception cref="WorkException">The data cannot be fetched.</exception>
    public Task<string> RunAsync(Job job, CopySource source, InstanceId instance, CancellationToken cancel)
    {
        if (source.Node == parts.Self.Node)
        {
            var local = Find(parts, job, source, instance) ?? throw new WorkException($"copy {source.Id} no longer exists");

            // A folder cannot be renamed from one disk to another, and the folder of a component may be a disk of its own.
            var mounts = MountTable.Read();
            var destination = parts.Self.Paths.HomesOf(instance.Component);
            var isSameDisk = mounts.FileSystemOf(PathOf(parts, local)) == mounts.FileSystemOf(destination);
            return local.Role == CopyRole.Staging && isSameDisk
                ? Task.Run(() => TakeSnapshot(job, local, instance), cancel)
                : CopyLocalAsync(job, local, instance, cancel);
        }

        return parts.Session.Store.Read().State.Nodes.Find(source.Node) is { IsRemoved: false } node
            ? CopyRemoteAsync(job, node, CopyPrefix, instance, cancel)
            : throw new WorkException($"the node with copy {source.Id} was removed from the cluster");
    }

    /// <summary>Fetches the copy from before an update. It is on this node if the instance has moved here since.</summary>
    public Task<string> FetchPreUpdateAsync(Job job, Assignment assignment, CancellationToken cancel)
    {
        if (FindPreUpdate(parts, job, assignment.Instance) is { } local)
        {
            return CopyLocalAsync(job, local, assignment.Instance, cancel);
        }

        return PreUpdateNodeOf(assignment) is { } id && parts.Session.Store.Read().State.Nodes.Find(id) is { } node
            ? CopyRemoteAsync(job, node, PreUpdatePrefix, assignment.Instance, cancel)
            : throw new WorkException($"{assignment.DisplayName} has no standby");
    }

    /// <summary>Returns the node with the copy from before an update.</summary>
    public Model.NodeId? FindPreUpdateNode(Job job, Assignment assignment) =>
        FindPreUpdate(parts, job, assignment.Instance) is null ? PreUpdateNodeOf(assignment) : parts.Self.Node;

    private static Model.NodeId? PreUpdateNodeOf(Assignment assignment) => assignment.Rollback.Copy?.Node ?? assignment.Standby;

    private static StreamKind StreamOf(string prefix) =>
        new(prefix + SnapshotRounds.Stream, (request, cancel) =>
            Task.Run(() => SendAsync(request.Context, Offer(request), cancel), cancel)
        );

    private static async Task<BoundedCommand> SendAsync(AgentContext parts, DataCopy copy, CancellationToken cancel) =>
        (await parts.StandbyManager.OpenAsync(copy, cancel)).ReadWith(folder => CommandOf(parts, copy, folder));

    private static BoundedCommand CommandOf(AgentContext parts, DataCopy copy, string folder) =>
        SnapshotProcess.Own.SendCopy(
            RequireIntact(parts, copy, folder),
            copy.Digest,
            parts.Self.Paths.Standby(copy.Instance!.Value)
        );

    /// <returns>The folder.</returns>
    private static string RequireIntact(AgentContext parts, DataCopy copy, string folder)
    {
        if (CopyChecksum.Read(folder) is { IsDamaged: true } checksum && checksum.Digest == copy.Digest)
        {
            throw Errors.Conflict(
                $"Copy {copy.Id} on {parts.Self.Name} is damaged, so it was not used. Choose another copy with "
                    + $"'{Suggestion.DataList.For($"{copy.Instance}")}'; a restore with --at now skips this one. Check the disk of {parts.Self.Name}."
            );
        }

        return folder;
    }

    private async Task<string> CopyLocalAsync(Job job, DataCopy copy, InstanceId instance, CancellationToken cancel)
    {
        var mayShareBlocks = Reflinks.AreSupported(Path.GetDirectoryName($"{parts.Self.Paths.Homes}/{copy.Folder}")!);
        using var open = await parts.StandbyManager.OpenAsync(copy, cancel, needsDisk: mayShareBlocks);
        var source = new FolderSource(parts.Self.Name, parts.Driver, _ => CommandOf(parts, copy, open.Folder))
        {
            Answer = (_, _) => Task.FromResult(CopySpaceCheck.Measure(RequireIntact(parts, copy, open.Folder))),
        };
        var result = await TransferAsync(job, source, seed: open.Folder, instance, cancel);
        await open.CheckAsync(cancel);
        return result;
    }

    private Task<string> CopyRemoteAsync(Job job, Node from, string prefix, InstanceId instance, CancellationToken cancel)
    {
        var source = new HomeSource(parts.Session, from, what => new StreamOpening { What = prefix + what, Job = job.Id });
        return TransferAsync(job, source, seed: parts.Self.Paths.Home(instance), instance, cancel);
    }

    /// <summary>Copies a folder to the job's staging folder. An interrupted transfer is resumed.</summary>
    /// <param name="seed">
    /// A similar folder whose blocks are reused if the file system can share them. All of them are read first, because damage to
    /// the live data may be the reason for the restore.
    /// </param>
    private async Task<string> TransferAsync(
        Job job,
        IHomeSource source,
        string seed,
        InstanceId instance,
        CancellationToken cancel
    )
    {
        var paths = parts.Self.Paths;
        using var progress = new CopyProgress(paths.LogsOf(Model.Jobs.JobWork.RunOf(job.Id)), TimeProvider.System);

        // Receive the files in a folder that only root can enter, because the instance's Unix user owns each file as soon as it
        // arrives.
        var (closed, expectedBytes) = (CopiedHome.CreateStaging(paths, instance, job.Id), 0L);
        if (!Directory.Exists(closed) && !await SharedCopy.TrySeedAsync(parts.Driver, seed, closed, cancel))
        {
            expectedBytes = await CopySpaceCheck.RequireAsync(
                new SourceReader(source, progress),
                paths.HomesOf(instance.Component),
                copies: 1,
                cancel
            );
            Subvolumes.CreateFolder(closed);
        }

        var rounds = new SnapshotRounds(
            parts.Driver,
            source,
            closed,
            CopiedHome.CreateManifestPath(paths, instance, job.Id),
            progress
        );
        await rounds.PassAsync(expectedBytes, ReconnectTimeout, cancel);
        CopyStore.Rename(closed, paths.Staging(instance, job.Id));
        CopiedHome.Delete(paths, instance, job.Id);
        return $"from node {source.Name}";
    }

    /// <summary>
    /// Moves a snapshot that the clone job took on this node into the job's temporary folder. No copy is made, because the
    /// snapshot is not needed again.
    /// </summary>
    private string TakeSnapshot(Job job, DataCopy snapshot, InstanceId instance)
    {
        var folder = parts.Self.Paths.Staging(instance, job.Id);
        DurableFile.CreateFolder(Path.GetDirectoryName(folder)!);
        CopyStore.Rename(PathOf(parts, snapshot), folder);
        return $"from node {parts.Self.Name}";
    }

    /// <summary>Returns the copy that the job's task fetches from this node to the caller.</summary>
    private static DataCopy Offer(StreamRequest request)
    {
        var self = request.Context.Self;
        var task = request.Job.Work is { } work && work.Node == request.Caller ? RestoreTasks.Find(work) : null;
        if (task is { Action: RestoreAction.FetchPreUpdate })
        {
            return OfferPreUpdate(request);
        }

        if (task is not { Action: RestoreAction.FetchCopy } || task.Node != self.Node)
        {
            throw Errors.Conflict($"Job {request.Job.Id} does not fetch a copy from node {self.Name} to node {request.Caller}.");
        }

        return Find(request.Context, request.Job, new CopySource(self.Node, task.Copy), task.Instance)
            ?? throw Errors.Conflict($"Node {self.Name} no longer has copy {task.Copy}.");
    }

    private static DataCopy OfferPreUpdate(StreamRequest request)
    {
        var self = request.Context.Self;
        if (
            request.Job.Kind != RestoreJob.Kind.Name
            || JobRules.InstanceOf(request.Job.Subjects[0]) is not { } instance
            || request.State.Running.Assignments.Find(instance) is not { } assignment
            || assignment.Node != request.Caller
            || PreUpdateNodeOf(assignment) != self.Node
        )
        {
            throw Errors.Conflict($"Job {request.Job.Id} does not copy data from node {self.Name} to node {request.Caller}.");
        }

        return FindPreUpdate(request.Context, request.Job, instance)
            ?? throw Errors.Conflict($"Node {self.Name} has no copy of {instance} from before the update.");
    }

    public static DataCopy? FindPreUpdate(AgentContext parts, Job job, InstanceId instance)
    {
        var tree = parts.StandbyManager.FindPreUpdateCopy(instance, RestoreJob.SnapshotTimeOf(job));
        return tree is null
            ? UpdatePoint.Find(parts, instance, RestoreJob.SnapshotTimeOf(job))
            : CopyCatalog.Create(parts.Session).Scan().FirstOrDefault(copy => PathOf(parts, copy) == tree);
    }

    /// <summary>
    /// Returns the data copy from which the job restores or clones an instance. Returns null if the copy is missing, unusable or
    /// belongs to another instance.
    /// </summary>
    private static DataCopy? Find(AgentContext parts, Job job, CopySource source, InstanceId instance) =>
        CopyCatalog
            .Create(parts.Session)
            .Scan()
            .Where(copy => copy.Id == source.Id && copy.Instance?.First == CloneJob.OriginOf(job, instance).First)
            .FirstOrDefault(copy => CopyPolicy.IsGood(copy) || (copy.Role == CopyRole.Staging && copy.Job == job.Id));

    private static string PathOf(AgentContext parts, DataCopy copy) => $"{parts.Self.Paths.Homes}/{copy.DataFolder}";
}
