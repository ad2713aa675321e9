using Microsoft.Extensions.Logging;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Agent.Storage;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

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
        var assignment = State.Running.Assignments.Find(instance)
            ?? throw new WorkException($"{State.NameOf(instance)} no longer exists");
        OwnershipMapper.RequireUsers(assignment);
        if (MountedHome.FindError(self.Paths.Home(instance)) is { } mounted)
        {
            throw new WorkException(mounted);
        }

        var home = new HomeSource(context.Session, source, what => new Pryv.Internal.V1.StreamOpening
        {
            What = what,
            Job = job.Id,
        });
        var (swap, isFinal) = (new RoleSwap(context, job, home), request.Work.Arguments.Mode == WorkMode.FinalPass);
        if (isFinal && job.Get(Job.SwapsRoles))
        {
            await swap.PromoteAsync(assignment, cancel);
            return "";
        }

        if (!isFinal && !Directory.Exists(self.Paths.Copied(instance, job.Id)) && await swap.TryPrepareAsync(assignment, cancel))
        {
            await PrepareAsync(assignment, cancel);
            request.Output = new() { SwapsRoles = true };
            return "";
        }

        var folder = CopiedHome.CreateStaging(self.Paths, instance, job.Id);
        using var progress = new CopyProgress(self.Paths.LogsOf(JobWork.RunOf(job.Id)), TimeProvider.System);
        var manifest = CopiedHome.CreateManifestPath(self.Paths, instance, job.Id);
        var rounds = new SnapshotRounds(context.Driver, home, folder, manifest, progress)
        {
            MaxFinalPassTime = job.Get(MoveJob.MaxDowntimeMs) is { } limitMs
                ? TimeSpan.FromMilliseconds(limitMs)
                : TimeSpan.MaxValue,
        };
        if (isFinal)
        {
            await rounds.CopyFinalAsync(cancel);
            await Task.Run(() => OwnershipMapper.Remap(folder, assignment), cancel);
            await Task.Run(() => DurableFile.FlushAll(folder), cancel);
            return "";
        }

        var expectedBytes = Directory.Exists(folder) ? 0 : await SeedAsync(instance, folder, manifest, home, progress, cancel);
        if (job.Get(MoveJob.Verify))
        {
            File.Delete(manifest);
        }

        // The artifacts come first, so that changes do not pile up between the last live pass and the stop.
        await PrepareAsync(assignment, cancel);
        var lastPass = await rounds.CopyLiveAsync(expectedBytes, cancel);
        if (File.Exists(manifest + SnapshotProcess.DamagedSuffix))
        {
            const string finding =
                "the standby that a move reused was damaged, and was repaired from the live data. Check the disk";
            progress.Report(finding);
            context.Session.Context.Logger.LogWarning("{Instance}: {Finding}", instance, finding);
            context.StandbyManager.RecordDamage(instance, finding);
        }

        await Task.Run(() => DurableFile.FlushAll(folder), cancel);
        request.Output = new() { LastPassMs = (long)lastPass.TotalMilliseconds };
        return "";
    }

    private ClusterState State => context.Session.Store.Read().State;

    /// <summary>
    /// Creates the folder, from this node's standby if there is one. The standby's manifest is not trusted, because a failing disk
    /// alters blocks without altering change times.
    /// </summary>
    /// <returns>The number of bytes that remain to be sent, or 0 if unknown.</returns>
    private async Task<long> SeedAsync(
        InstanceId instance,
        string folder,
        string manifest,
        HomeSource home,
        CopyProgress progress,
        CancellationToken cancel
    )
    {
        var expected = manifest + SnapshotProcess.ExpectedSuffix;
        var taking = context.StandbyManager.TryTakeSpareAsync(instance, folder, expected, cancel);
        if (!taking.IsCompleted)
        {
            progress.Report("waiting for this node's standby to be updated, so that the move can reuse its data");
        }

        if (await taking)
        {
            return 0;
        }

        var size = await CopySpaceCheck.RequireAsync(
            new SourceReader(home, progress),
            context.Self.Paths.HomesOf(instance.Component),
            copies: 1,
            cancel
        );
        using var standby = await context.StandbyManager.OpenStandbyAsync(instance, cancel);
        if (standby is null)
        {
            Subvolumes.CreateFolder(folder);
            return size;
        }

        var tree = standby.Folder;
        if (!await SharedCopy.TrySeedAsync(context.Driver, tree, folder, cancel))
        {
            Subvolumes.CreateFolder(folder);
            var local = new FolderSource(context.Self.Name, context.Driver, _ =>
                SnapshotProcess.Own.SendCopy(tree, digest: "", context.Self.Paths.Standby(instance))
            );
            try
            {
                await new SnapshotRounds(context.Driver, local, folder, manifest, progress).PassAsync(
                    size,
                    TimeSpan.Zero,
                    cancel
                );
            }
            catch (TransferException failure) when (failure.Kind != TransferFailure.Permanent)
            {
                progress.Report($"the standby cannot be reused, so the data comes from {home.Name}: {failure.Message}");
                return 0;
            }
        }

        if (File.Exists(standby.Manifest))
        {
            File.Copy(standby.Manifest, expected, overwrite: true);
        }

        return 0;
    }

    /// <summary>Fetches the instance's artifacts before the instance stops.</summary>
    private async Task PrepareAsync(Assignment instance, CancellationToken cancel)
    {
        try
        {
            await context.Versions.InstallAheadAsync(instance, cancel);
        }
        catch (ArtifactException failure)
        {
            throw new WorkException($"cannot fetch the project's program or image on this node: {failure.Message}");
        }
    }
}
