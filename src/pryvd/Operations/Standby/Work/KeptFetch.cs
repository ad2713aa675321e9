using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Brings the copy of an instance from before an update beside its home: from the node that keeps its standby, or from this one where the instance came after that update.</summary>
internal sealed class KeptFetch(AgentParts parts)
{
    /// <summary>In front of the names under which moves have the same.</summary>
    private const string Prefix = "kept-";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>What the node with the standby gives for that.</summary>
    public static readonly IReadOnlyList<StreamKind> Streams =
    [
        new(Prefix + HomeCopy.Module, (ask, cancel) => Task.Run(() => CopyOf(ask).Data(Rsync.Find(ask.Parts.Self.Name), isLive: false), cancel)),
        new(Prefix + HomeCopy.Size, (ask, cancel) => Task.Run(() => CopyOf(ask).Size(), cancel)),
        new(Prefix + HomeCopy.Files, (ask, cancel) => Task.Run(() => CopyOf(ask).Files(), cancel)),
        new(Prefix + ContentCheck.Stream, (ask, cancel) => Task.Run(() => CopyOf(ask).Digests(GuardLauncher.OwnProgram), cancel)),
    ];

    /// <param name="job">For which it comes back.</param>
    /// <param name="held">The instance.</param>
    /// <param name="folder">Where the copy is then. What an earlier try has left there is used.</param>
    /// <param name="cancel">Gives up.</param>
    /// <returns>What it is, for people.</returns>
    /// <exception cref="WorkException">It cannot be had.</exception>
    public async Task<string> RunAsync(Job job, Assignment held, string folder, CancellationToken cancel)
    {
        var paths = parts.Self.Paths;
        if (new StandbyFolder(paths.Standby(held.Instance)).KeptOf(RestoreJob.MomentOf(job)) is { } own)
        {
            await Task.Run(() => WholeFolder.Delete(folder), cancel).ConfigureAwait(false);
            _ = CopiedHome.Begin(paths, held.Instance, job.Id);
            var local = new FolderSource(parts.Self.Name, new OfferedHome(own, Settings: ""));
            await new CopiedFiles(parts.Driver, folder, paths.CopyLists(held.Instance, job.Id), new SourceWords(local, progress: null))
                .CopyOnceAsync(stop => LocalCopy.MakeAsync(parts.Driver, own, folder, stop), Patience, cancel);
            CopiedHome.Delete(paths, held.Instance, job.Id);
            return $"from node {parts.Self.Name}";
        }

        var keeper = ((held.Rollback.Copy?.Node ?? held.Standby) is { } id ? parts.Session.Store.Read().State.Nodes.Find(id) : null) ?? throw new WorkException($"{held.Instance} has no standby");
        var source = new HomeSource(parts.Session, keeper, what => new Pryv.Internal.V1.StreamOpening { What = Prefix + what, Job = job.Id });
        using var progress = new CopyProgress(paths.LogsOf(JobWork.RunOf(job.Id)), TimeProvider.System);

        // The instance runs meanwhile, and its user owns each file as soon as that is there.
        var copy = CopiedHome.Begin(paths, held.Instance, job.Id);
        if (!Directory.Exists(copy))
        {
            await CopyRoom.RequireAsync(new SourceWords(source, progress), paths.Homes, copies: 1, cancel).ConfigureAwait(false);
            DurableFile.CreateFolder(copy);
        }

        var pass = new CopyPass(parts.Driver, new HomeCopy(Rsync.Find(parts.Self.Name), copy), progress, source);
        await new CopiedFiles(parts.Driver, copy, paths.CopyLists(held.Instance, job.Id), new SourceWords(source, progress))
            .CopyOnceAsync(stop => pass.RunAsync(isLive: false, Patience, stop), Patience, cancel);
        Directory.Move(copy, folder);
        CopiedHome.Delete(paths, held.Instance, job.Id);
        return $"from node {keeper.Name}";
    }

    private static OfferedHome CopyOf(StreamAsk ask)
    {
        var self = ask.Parts.Self;
        if (ask.Job.Kind != RestoreJob.Kind.Name || JobRules.InstanceOf(ask.Job.Subjects[0]) is not { } instance || ask.State.Running.Assignments.Find(instance) is not { } held || held.Node != ask.Caller || (held.Rollback.Copy?.Node ?? held.Standby) != self.Node)
        {
            throw Errors.Conflict($"Job {ask.Job.Id} brings nothing from node {self.Name} to node {ask.Caller}.");
        }

        return new StandbyFolder(self.Paths.Standby(instance)).KeptOf(RestoreJob.MomentOf(ask.Job)) is { } kept ? new OfferedHome(kept, $"{self.Paths.Data}/rsync-home.conf")
            : throw Errors.Conflict($"Node {self.Name} has no copy of {instance} from before the update.");
    }
}
