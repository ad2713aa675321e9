using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>
/// Copies an instance's data folder to this node for a move job: first while the instance runs, and once more after it has
/// stopped. An interrupted transfer resumes from the files already copied.
/// </summary>
internal sealed class HomeMove(AgentContext context)
{
    public WorkKind Kind => new(JobWork.Copy, RunAsync);

    private async Task<string> RunAsync(WorkRequest request, CancellationToken cancel)
    {
        var (job, self, instance) = (request.Job, context.Self, MoveJob.InstanceOf(request.Job));
        var source = MoveJob.SourceOf(State, job) ?? throw new WorkException("the node that has the data left the cluster");
        var assignment = State.Running.Assignments.Find(instance) ?? throw new WorkException($"{instance} no longer exists");
        OwnershipMapper.RequireUsers(assignment);
        if (MountedHome.FindError(self.Paths.Home(instance)) is { } mounted)
        {
            throw new WorkException(mounted);
        }

        var folder = CopiedHome.CreateStaging(self.Paths, instance, job.Id);
        using var progress = new CopyProgress(self.Paths.LogsOf(JobWork.RunOf(job.Id)), TimeProvider.System);
        var copy = new HomeCopy(Rsync.Find(self.Name), folder) { Limit = job.Get(MoveJob.Limit) ?? 0 };
        var home = new HomeSource(context.Session, source, what => new Pryv.Internal.V1.StreamOpening
        {
            What = what,
            Job = job.Id,
        });
        var sourceReader = new SourceReader(home, progress);
        var files = new ChangedFileTracker(
            context.Driver,
            folder,
            $"{self.Paths.CopyLists(instance, job.Id)}/{ProcessTable.BootId}",
            sourceReader
        );
        var rounds = new CopyRounds(new CopyPass(context.Driver, copy, progress, home), files);
        var snapshots = new SnapshotRounds(context.Driver, home, folder, files.Manifest, progress);
        files.CreateFolder();
        if (request.Work.Command == MoveJob.FinalPass)
        {
            if (!await snapshots.TryCopyFinalAsync(cancel))
            {
                await rounds.CopyFinalAsync(cancel);
            }

            await Task.Run(() => OwnershipMapper.Remap(folder, assignment), cancel);
        }
        else
        {
            var size = 0L;
            if (!Directory.Exists(folder))
            {
                var acquiring = context.UserLocks.EnterAsync(instance, StandbyScheduler.LockKey, cancel);
                if (!acquiring.IsCompleted)
                {
                    progress.Report("waiting for this node's standby to be updated, so that the move can reuse its data");
                }

                using var instanceLock = await acquiring;
                await files.SeedAsync(
                    new StandbyFolder(self.Paths.Standby(instance)),
                    async () => size = await CopySpaceCheck.RequireAsync(sourceReader, self.Paths.Homes, copies: 1, cancel),
                    cancel
                );
            }

            var expectedBytes = Directory.Exists(folder) ? 0 : size;
            Subvolumes.CreateFolder(folder);
            if (job.Get(MoveJob.Verify))
            {
                File.Delete(files.Manifest);
            }

            if (!await snapshots.TryCopyLiveAsync(expectedBytes, cancel))
            {
                await rounds.CopyLiveAsync(verify: job.Get(MoveJob.Verify), cancel);
            }

            await PrepareAsync(assignment, cancel);
        }

        await Task.Run(() => DurableFile.FlushAll(folder), cancel);
        return "";
    }

    private ClusterState State => context.Session.Store.Read().State;

    /// <summary>Fetches the instance's artifacts before the instance stops.</summary>
    private async Task PrepareAsync(Assignment instance, CancellationToken cancel)
    {
        foreach (var partAssignment in PartAssignments.For(instance).Where(part => part.Spec.Prepare.Count == 0))
        {
            try
            {
                await context.Versions.InstallAsync(
                    VersionKey.For(partAssignment),
                    partAssignment.Spec,
                    Configuration.None,
                    _ => { },
                    cancel
                );
            }
            catch (ArtifactException failure)
            {
                throw new WorkException($"cannot fetch the instance's program or image on this node: {failure.Message}");
            }
        }
    }
}
