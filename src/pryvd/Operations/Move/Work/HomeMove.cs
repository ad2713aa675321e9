using System.Globalization;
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
/// Copies a home to this node for a move job: while the instance runs, and once more after it has stopped. The work can be
/// restarted at any time and resumes from the existing files.
/// </summary>
internal sealed class HomeMove(AgentParts parts)
{
    public WorkKind Kind => new(JobWork.Copy, RunAsync);

    private async Task<string> RunAsync(WorkAsk ask, CancellationToken cancel)
    {
        var (job, self, instance) = (ask.Job, parts.Self, MoveJob.InstanceOf(ask.Job));
        var source = MoveJob.SourceOf(State, job) ?? throw new WorkException("the node that has the data left the cluster");
        var held = State.Running.Assignments.Find(instance) ?? throw new WorkException($"{instance} no longer exists");
        ArrivedOwners.Require(held);
        if (MountedHome.Problem(self.Paths.Home(instance)) is { } mounted)
        {
            throw new WorkException(mounted);
        }

        var folder = CopiedHome.Begin(self.Paths, instance, job.Id);
        using var progress = new CopyProgress(self.Paths.LogsOf(JobWork.RunOf(job.Id)), TimeProvider.System);
        var copy = new HomeCopy(Rsync.Find(self.Name), folder)
        {
            Limit = long.TryParse(job[MoveJob.Limit], CultureInfo.InvariantCulture, out var limit) ? limit : 0,
        };
        var home = new HomeSource(parts.Session, source, what => new Pryv.Internal.V1.StreamOpening { What = what, Job = job.Id });
        var words = new SourceWords(home, progress);
        var files = new CopiedFiles(parts.Driver, folder, $"{self.Paths.CopyLists(instance, job.Id)}/{ProcessTable.BootId}", words);
        var rounds = new CopyRounds(new CopyPass(parts.Driver, copy, progress, home), files);
        if (ask.Work.Command == MoveJob.Last)
        {
            await rounds.LastAsync(cancel);
            await Task.Run(() => ArrivedOwners.Settle(folder, held), cancel);
        }
        else
        {
            if (!Directory.Exists(folder))
            {
                var entering = parts.Turns.EnterAsync(instance, StandbyRounds.Turn, cancel);
                if (!entering.IsCompleted)
                {
                    progress.Say("waiting for the standby on this node to be updated; the copy then starts from it");
                }

                using var turn = await entering;
                await files.BeginAsync(new StandbyFolder(self.Paths.Standby(instance)), () => CopyRoom.RequireAsync(words, self.Paths.Homes, copies: 1, cancel), cancel);
            }

            DurableFile.CreateFolder(folder);
            await rounds.FirstAsync(verify: job[MoveJob.Verify].Length > 0, cancel);
            await PrepareAsync(held, cancel);
        }

        await Task.Run(() => DurableFile.FlushAll(folder), cancel);
        return "";
    }

    private ClusterState State => parts.Session.Store.Read().State;

    /// <summary>Fetches the instance's artifacts before the instance stops.</summary>
    private async Task PrepareAsync(Assignment instance, CancellationToken cancel)
    {
        foreach (var held in PartOrders.Of(instance).Where(part => part.Spec.Prepare.Count == 0))
        {
            try
            {
                await parts.Versions.MakeAsync(VersionKey.Of(held), held.Spec, Configuration.None, _ => { }, cancel);
            }
            catch (ArtifactException failure)
            {
                throw new WorkException($"cannot fetch the instance's program or image on this node: {failure.Message}");
            }
        }
    }
}
