using System.Globalization;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Agent.Upgrades;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Keeps a snapshot next to an instance's data before a deploy, if that takes little time and space. When the old version has
/// stopped, only the changes since then are copied into it.
/// </summary>
internal sealed class DeploySnapshot(AgentContext context, Assignment assignment)
{
    private const long MaxCopiedBytes = 1L << 30;

    /// <summary>Without a prepared snapshot, all data is copied while a service is down.</summary>
    private const long MaxUnpreparedBytes = 128L << 20;
    private const double MaxShareOfFreeSpace = 0.1;

    private InstanceId Instance => assignment.Instance;

    private string Home => context.Self.Paths.Home(Instance);

    /// <summary>Whether only a backup can copy the data, because a program or a hook must take part.</summary>
    public static bool NeedsBackup(Assignment assignment) =>
        assignment.Spec.IsReplicated
        || assignment.Spec.Hooks.ContainsKey(HookNames.Backup)
        || assignment.Spec.Hooks.ContainsKey(HookNames.Freeze);

    /// <exception cref="Grpc.Core.RpcException">No snapshot is possible.</exception>
    public static async Task<DataReply> AnswerAsync(StreamRequest request, DataCall call, CancellationToken cancel)
    {
        var assignment = request.State.Running.Assignments.Find(RequestParser.ParseInstance(request.Opening.Replica));
        if (assignment is null || assignment.Node != request.Context.Self.Node)
        {
            throw Errors.NotFound("the project is no longer on that node");
        }

        var snapshot = new DeploySnapshot(request.Context, assignment);
        snapshot.RequirePossible(MaxCopiedBytes);
        if (call.TakeDeploySnapshot is not null)
        {
            await snapshot.TakeAsync(prepared: null, keepsManifest: true, cancel);
        }

        return new DataReply();
    }

    /// <summary>Brings the snapshot of the deploy up to date, or takes a new one.</summary>
    /// <param name="sinceMs">An earlier snapshot is the restore point of another deploy.</param>
    /// <returns>The time of the snapshot.</returns>
    /// <exception cref="RestorePointException">No snapshot is possible.</exception>
    public async Task<long> AdvanceAsync(long sinceMs, CancellationToken cancel)
    {
        string? prepared = null;
        try
        {
            prepared = CopyCatalog
                .Create(context.Session)
                .Scan()
                .Where(copy => copy.Instance == Instance && copy is { Reason: CopyReason.BeforeDeploy, IsDamaged: false })
                .Where(copy => copy.TimeMs > sinceMs && JobRules.OpenJobOn(context.Session.Store.Read().State, Instance) is null)
                .OrderBy(copy => copy.TimeMs)
                .Select(copy => $"{context.Self.Paths.Homes}/{copy.Folder}")
                .LastOrDefault(folder => File.Exists(CopyStore.ManifestOf(folder)));
            if (prepared is null)
            {
                RequirePossible(MaxUnpreparedBytes);
            }

            return await TakeAsync(prepared, keepsManifest: false, cancel);
        }
        catch (Exception failure) when (failure is RpcException or IOException or UnauthorizedAccessException or DriverException)
        {
            throw new RestorePointException((failure as RpcException)?.Status.Detail ?? failure.Message, prepared is not null);
        }
    }

    private void RequirePossible(long maxCopiedBytes)
    {
        if (
            (NeedsBackup(assignment) ? "only a backup can copy its data" : HomeFolders.FindDataError(assignment, Home)) is
            { } error
        )
        {
            throw Errors.Conflict(error);
        }

        var disk = new DataDisk(Home);
        if (disk.AvailableFreeSpace < Math.Max(Backup.Snapshots.TreeCopy.SpareBytes, disk.TotalSize / 10))
        {
            throw Errors.Conflict("the disk is too full for a snapshot");
        }

        if (Subvolumes.CanSnapshot(Home) || Reflinks.AreSupported(context.Self.Paths.HomesOf(Instance.Component)))
        {
            return;
        }

        var bytes = DirectoryTree.Size(Home);
        if (bytes > Math.Min(maxCopiedBytes, disk.AvailableFreeSpace * MaxShareOfFreeSpace))
        {
            throw Errors.Conflict($"{Quantities.FormatApproximateSize(bytes)} are too much to copy on a disk without snapshots");
        }
    }

    /// <param name="prepared">The snapshot to update, or null. It is gone afterwards, also after a failure.</param>
    /// <param name="keepsManifest">Whether the new snapshot may be updated later.</param>
    private async Task<long> TakeAsync(string? prepared, bool keepsManifest, CancellationToken cancel)
    {
        var (paths, time) = (context.Self.Paths, context.Session.Time);
        var folder = paths.Staging(Instance, time.NowMs);
        var pauseMs = context.Session.Store.Read().State.Settings.PauseLimitMs.ToString(CultureInfo.InvariantCulture);
        try
        {
            if (prepared is not null)
            {
                CopyStore.Rename(prepared, folder);
            }

            string[] command =
            [
                .. OwnProgram.Command,
                HomeSnapshot.Verb,
                paths.Data,
                $"{Instance}",
                folder,
                pauseMs,
                CopyStore.ManifestOf(folder),
            ];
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

            // The manifest does not know that the marker of a kept snapshot has changed.
            var timeMs = time.MaxNowMs;
            HomeMarker.Read(Home)?.Write(folder);
            DurableFile.FlushAll(folder);
            if (!keepsManifest)
            {
                File.Delete(CopyStore.ManifestOf(folder));
            }

            var kept = CopyStore.RenameToFree(folder, Home + AgentPaths.RetiredSuffix);
            CopyStore.SetTerms(kept, new RetentionTerms(CopyReason.BeforeDeploy, timeMs + CopyPolicy.DefaultRetentionMs, timeMs));
            return await UpdatePoint.AwaitPastAsync(context, timeMs, cancel);
        }
        finally
        {
            CopyStore.Delete(folder);
        }
    }
}
