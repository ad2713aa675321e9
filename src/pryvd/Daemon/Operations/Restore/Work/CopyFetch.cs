using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;
using Node = Pryvd.Model.Node;

namespace Pryvd.Operations.Work;

/// <summary>
/// Fetches older data of an instance from any node into a temporary folder next to the instance's data folder. The source folder
/// is not modified.
/// </summary>
internal sealed class CopyFetch(AgentContext parts)
{
    private const string StreamPrefix = "copy-";

    private static readonly TimeSpan ReconnectTimeout = TimeSpan.FromMinutes(2);

    /// <summary>The RPC streams through which the source node sends an older copy of an instance's data.</summary>
    public static readonly IReadOnlyList<StreamKind> Streams = StreamsOf(StreamPrefix, Offer);

    /// <summary>Defines the streams that <see cref="TransferAsync"/> reads from the source node.</summary>
    /// <param name="offer">Validates the request and returns the folder to send.</param>
    public static IReadOnlyList<StreamKind> StreamsOf(string prefix, Func<StreamRequest, HomeSourceCommands> offer) =>
        [
            new(prefix + HomeCopy.Module, (request, cancel) =>
                Task.Run(() => offer(request).Data(Rsync.Find(request.Context.Self.Name), isLive: false), cancel)
            ),
            new(prefix + HomeCopy.Size, (request, cancel) => Task.Run(() => offer(request).Size(), cancel)),
            new(prefix + HomeCopy.Files, (request, cancel) => Task.Run(() => offer(request).Files(), cancel)),
            new(prefix + ContentCheck.Stream, (request, cancel) =>
                Task.Run(() => offer(request).Digests(OwnProgram.Command), cancel)
            ),
        ];

    /// <summary>Fetches the selected copy of the instance's data into the job's temporary (staging) folder.</summary>
    /// <returns>Text for the job's message that names the source node.</returns>
    /// <exception cref="WorkException">The data cannot be fetched.</exception>
    public Task<string> RunAsync(Job job, CopySource source, InstanceId instance, CancellationToken cancel)
    {
        if (source.Node == parts.Self.Node)
        {
            var local = Find(parts, job, source, instance) ?? throw new WorkException($"copy {source.Id} no longer exists");
            return local.Role == CopyRole.Staging
                ? Task.Run(() => TakeSnapshot(job, local, instance), cancel)
                : CopyLocalAsync(job, PathOf(parts, local), instance, cancel);
        }

        return parts.Session.Store.Read().State.Nodes.Find(source.Node) is { IsRemoved: false } node
            ? TransferAsync(job, node, StreamPrefix, instance, cancel)
            : throw new WorkException($"the node with copy {source.Id} was removed from the cluster");
    }

    /// <summary>Copies a local folder to the job's staging folder, and verifies the copied files.</summary>
    public async Task<string> CopyLocalAsync(Job job, string from, InstanceId instance, CancellationToken cancel)
    {
        var paths = parts.Self.Paths;
        var folder = paths.Staging(instance, job.Id);
        await Task.Run(() => CopyStore.Delete(folder), cancel);
        CopiedHome.CreateStaging(paths, instance, job.Id);
        var source = new FolderSource(parts.Self.Name, new HomeSourceCommands(from, ConfigPath: ""));
        await new ChangedFileTracker(
            parts.Driver,
            folder,
            paths.CopyLists(instance, job.Id),
            new SourceReader(source, progress: null)
        ).CopyOnceAsync(stop => LocalCopy.CopyAsync(parts.Driver, from, folder, stop), ReconnectTimeout, cancel);
        CopiedHome.Delete(paths, instance, job.Id);
        return $"from node {parts.Self.Name}";
    }

    /// <summary>
    /// Copies a folder from another node to the job's staging folder, and verifies the copied files. An interrupted transfer is
    /// resumed.
    /// </summary>
    public async Task<string> TransferAsync(Job job, Node from, string prefix, InstanceId instance, CancellationToken cancel)
    {
        var paths = parts.Self.Paths;
        var source = new HomeSource(parts.Session, from, what => new StreamOpening { What = prefix + what, Job = job.Id });
        using var progress = new CopyProgress(paths.LogsOf(Model.Jobs.JobWork.RunOf(job.Id)), TimeProvider.System);

        // Receive the files in a folder that only root can enter, because the instance's Unix user owns each file as soon as it
        // arrives.
        var closed = CopiedHome.CreateStaging(paths, instance, job.Id);
        if (!Directory.Exists(closed))
        {
            await CopySpaceCheck.RequireAsync(new SourceReader(source, progress), paths.Homes, copies: 1, cancel);
            Subvolumes.CreateFolder(closed);
        }

        var pass = new CopyPass(parts.Driver, new HomeCopy(Rsync.Find(parts.Self.Name), closed), progress, source);
        await new ChangedFileTracker(
            parts.Driver,
            closed,
            paths.CopyLists(instance, job.Id),
            new SourceReader(source, progress)
        ).CopyOnceAsync(stop => pass.RunAsync(isLive: false, ReconnectTimeout, stop), ReconnectTimeout, cancel);
        CopyStore.Rename(closed, paths.Staging(instance, job.Id));
        CopiedHome.Delete(paths, instance, job.Id);
        return $"from node {from.Name}";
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

    private static HomeSourceCommands Offer(StreamRequest request)
    {
        var self = request.Context.Self;
        if (
            request.Job.Work is not { Action: Model.Jobs.JobWork.Fetch } work
            || work.Node != request.Caller
            || work.Command.Split(' ') is not [var name, var text]
            || !InstanceId.TryParse(name, out var instance)
            || CopySource.Parse(text) is not { } source
            || source.Node != self.Node
        )
        {
            throw Errors.Conflict($"Job {request.Job.Id} does not fetch a copy from node {self.Name} to node {request.Caller}.");
        }

        var copy = Find(request.Context, request.Job, source, instance)
            ?? throw Errors.Conflict($"Node {self.Name} no longer has copy {source.Id}.");
        return new HomeSourceCommands(PathOf(request.Context, copy), $"{self.Paths.Data}/rsync-home.conf");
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
