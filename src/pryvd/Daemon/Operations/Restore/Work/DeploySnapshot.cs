using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>Keeps a snapshot next to an instance's data before a deploy, if that takes little time and space.</summary>
internal sealed class DeploySnapshot(AgentContext context, InstanceId instance)
{
    private const long MaxCopiedBytes = 1L << 30;
    private const double MaxShareOfFreeSpace = 0.1;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private string Home => context.Self.Paths.Home(instance);

    /// <exception cref="Grpc.Core.RpcException">No snapshot is possible.</exception>
    public static async Task<DataReply> AnswerAsync(StreamRequest request, DataCall call, CancellationToken cancel)
    {
        var assignment = request.State.Running.Assignments.Find(RequestParser.ParseInstance(request.Opening.Replica));
        if (assignment is null || assignment.Node != request.Context.Self.Node)
        {
            throw Errors.NotFound("the instance is no longer on that node");
        }

        var snapshot = new DeploySnapshot(request.Context, assignment.Instance);
        if (HomeFolders.FindDataError(assignment, snapshot.Home) is { } lost)
        {
            throw Errors.Conflict(lost);
        }

        snapshot.RequireCheap();
        if (call.TakeDeploySnapshot is not null)
        {
            await snapshot.TakeAsync(cancel);
        }

        return new DataReply();
    }

    private void RequireCheap()
    {
        var disk = new DataDisk(Home);
        if (disk.AvailableFreeSpace < Math.Max(Backup.Snapshots.TreeCopy.SpareBytes, disk.TotalSize / 10))
        {
            throw Errors.Conflict("the disk is too full for a snapshot");
        }

        if (Subvolumes.CanSnapshot(Home) || Reflinks.AreSupported(context.Self.Paths.HomesOf(instance.Component)))
        {
            return;
        }

        var bytes = DirectoryTree.Size(Home);
        if (bytes > Math.Min(MaxCopiedBytes, disk.AvailableFreeSpace * MaxShareOfFreeSpace))
        {
            throw Errors.Conflict($"{Quantities.FormatApproximateSize(bytes)} are too much to copy on a disk without snapshots");
        }
    }

    private async Task TakeAsync(CancellationToken cancel)
    {
        var (paths, time) = (context.Self.Paths, context.Session.Time);
        var folder = paths.Staging(instance, time.NowMs);
        var pauseMs = context.Session.Store.Read().State.Settings.PauseLimitMs.ToString(CultureInfo.InvariantCulture);
        try
        {
            string[] command = [.. OwnProgram.Command, HomeSnapshot.Verb, paths.Data, $"{instance}", folder, pauseMs];
            var outcome = await new BoundedCommand(command, OwnProgram.Variables.ToDictionary(), "/")
            {
                Driver = context.Driver,
                Timeout = RestorePointCopier.Timeout,
                IncludesStderr = true,
            }.RunAsync(cancel);
            if (outcome.ExitCode != 0)
            {
                throw Errors.Conflict(outcome.LastLine.Length > 0 ? outcome.LastLine : "the snapshot did not finish in time");
            }

            var timeMs = time.MaxNowMs;
            DurableFile.FlushAll(folder);
            var kept = CopyStore.RenameToFree(folder, Home + AgentPaths.RetiredSuffix);
            CopyStore.SetTerms(kept, new RetentionTerms(CopyReason.BeforeDeploy, timeMs + CopyPolicy.DefaultRetentionMs, timeMs));

            // A copy counts only for a deploy after its time.
            while (time.MinNowMs <= timeMs)
            {
                await Task.Delay(PollInterval, context.Session.Clock, cancel);
            }
        }
        finally
        {
            CopyStore.Delete(folder);
        }
    }
}
