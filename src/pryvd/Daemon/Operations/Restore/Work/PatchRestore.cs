using System.Globalization;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Mirror.Views;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations.Work;

/// <summary>
/// Restores a point of a mirror's history by changing only what differs in the data folder. The previous data stays a point of
/// the standby's history. Until the job ends, it is also a point of the data folder's own history, so an undo needs no other node.
/// Each step can be repeated.
/// </summary>
internal sealed partial class PatchRestore(AgentContext context, Job job, Assignment assignment)
{
    /// <summary>A standby that is in sync has the last writes at once. After a restore, it must first catch up.</summary>
    private static readonly TimeSpan SyncTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromDays(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Has the marker of the point, and the patch until it is applied.</summary>
    private string Staging => context.Self.Paths.Staging(assignment.Instance, job.Id);

    private string PlanPath => RecordFile.Beside(Staging, PatchPlan.Kind);

    private string UndoPlaceholder => MirroredHistory.UndoPlaceholderIn(Staging);

    private string PatchPath => $"{Staging}/patch";

    private string Home => context.Self.Paths.Home(assignment.Instance);

    private ClusterState State => context.Session.Store.Read().State;

    public bool IsPlanned => File.Exists(PlanPath);

    private PatchPlan Plan =>
        RecordFile.Read(PlanPath, PlanFormat.Default.PatchPlan) ?? throw new WorkException($"{PlanPath} is damaged");

    /// <summary>Prepares the restore while the instance runs.</summary>
    /// <param name="copy">The id of a copy, or empty for the copy from before the update.</param>
    /// <returns>A summary, or null if all data must be copied instead.</returns>
    public async Task<string?> TryPlanAsync(NodeId? source, string copy, CancellationToken cancel)
    {
        if (IsPlanned)
        {
            File.Delete(PlanPath);
            CopyStore.Delete(Staging);
        }

        if (source is not { } node || !IsPossibleFrom(node) || !await IsInSyncSoonAsync(cancel))
        {
            return null;
        }

        try
        {
            var (id, bytes, marker) = await DescribeAsync(node, copy, cancel);

            // The patch is stored before it is applied.
            CopySpaceCheck.Require(2 * bytes, Path.GetDirectoryName(Home)!);
            DurableFile.CreateFolder(Staging);
            marker.Write(Staging);
            RecordFile.Write(PlanPath, new PatchPlan(node.Value, id), PlanFormat.Default.PatchPlan);
            return string.Create(CultureInfo.InvariantCulture, $"about {(bytes >> 20) + 1} MiB differ from the present data");
        }
        catch (WorkException obstacle)
        {
            context.Session.Context.Logger.LogInformation("Job {Job} copies all data: {Reason}", job.Id, obstacle.Message);
            return null;
        }
    }

    /// <summary>Changes the data of the stopped instance.</summary>
    /// <returns>The id of the copy that has the previous data.</returns>
    public async Task<string> PutAsync(CancellationToken cancel)
    {
        var plan = Plan;
        if (!await IsAppliedAsync(plan, cancel))
        {
            var now = context.Session.Time.Now;
            var marker = HomeMarker.ForRestoredCopy(context.Session.ClusterId, assignment, now, HomeMarker.Read(Staging));
            plan = plan with { Previous = await KeepPresentAsync(SyncTimeout, cancel), ReplacedAt = marker.ReplacedAt };
            RecordFile.Write(PlanPath, plan, PlanFormat.Default.PatchPlan);
            new PendingThaws(context.Self.Paths).Write(assignment.Instance);
            if (await FetchPatchAsync(plan, cancel))
            {
                plan = plan with { HasDamage = true };
                RecordFile.Write(PlanPath, plan, PlanFormat.Default.PatchPlan);
            }

            await ApplyAsync(marker, KeepOwnPoint, cancel);
        }

        return plan.Previous!;

        void KeepOwnPoint(long point)
        {
            MirroredHistory.WritePlaceholder(Home, point, UndoPlaceholder);

            // The standby's disk may be the bad one, so the blocks that it replaces must outlast the job.
            if (plan.HasDamage)
            {
                KeepReplaced(point);
            }
        }
    }

    /// <summary>Returns a notice if <see cref="PutAsync"/> has found damage, and otherwise an empty text.</summary>
    public string DescribeDamage() =>
        IsPlanned && Plan.HasDamage
            ? $"Blocks differed between {context.Self.Name} and the standby, whose content was used. Check both disks. "
                + $"'{Suggestion.DataList.For(assignment)}' shows the previous data of each node as 'replaced'"
            : "";

    /// <summary>Returns to the previous data.</summary>
    /// <returns>The id of the copy with the data that the instance has used meanwhile, or null if nothing had been changed.</returns>
    public async Task<string?> RollBackAsync(CancellationToken cancel)
    {
        var plan = Plan;
        if (!await IsAppliedAsync(plan, cancel))
        {
            return null;
        }

        if (await TryWriteUndoPatchAsync(cancel) && HomeMarker.Read(UndoPlaceholder) is { } previous)
        {
            string? folder = null;
            await ApplyAsync(previous with { IsReturned = true }, point => folder = KeepReplaced(point), cancel);
            return CopyCatalog
                .Create(context.Session)
                .Scan()
                .FirstOrDefault(copy => $"{context.Self.Paths.Homes}/{copy.Folder}" == folder)
                ?.Id;
        }

        var tried = await KeepPresentAsync(CatchUpTimeout, cancel);
        var (_, _, marker) = await DescribeAsync(Standby, plan.Previous!, cancel);
        await ReceivePatchAsync(Standby, new PatchRange { WantedCopy = plan.Previous, PresentCopy = tried }, damage: [], cancel);
        await ApplyAsync(marker with { IsReturned = true }, keepPresent: null, cancel);
        return tried;
    }

    private NodeId Standby => assignment.Standby ?? throw new WorkException($"{assignment.DisplayName} has no standby");

    /// <summary>A hook that checks the restored files before they are used needs all of them.</summary>
    private bool IsPossibleFrom(NodeId source) =>
        job.Kind == RestoreJob.Kind.Name
        && !RestoreJob.IsNamespaceCopy(job)
        && job.Subjects.Length == 1
        && !Standbys.IsCopy(assignment.Spec)
        && (source == assignment.Standby || source == context.Self.Node)
        && !RestoreWork.ChecksFolder(assignment)
        && MountTable.Read().IsMirror(Home);

    /// <summary>A standby is behind for a moment after an earlier restore, and after the restart of a sender.</summary>
    private async Task<bool> IsInSyncSoonAsync(CancellationToken cancel)
    {
        for (var deadline = Deadline.In(SyncTimeout); ; await Task.Delay(PollInterval, context.Session.Clock, cancel))
        {
            var state = State;
            if (
                state.Running.Assignments.Find(assignment.Instance) is not { Standby: { } standby } current
                || standby != assignment.Standby
                || state.Nodes.Find(standby) is not { IsUnresponsive: false }
            )
            {
                return false;
            }

            if (current.History.Sync.InSync || deadline.IsExpired)
            {
                return current.History.Sync.InSync;
            }
        }
    }

    /// <summary>A patch that has begun is finished first, so the data is never in between.</summary>
    private async Task<bool> IsAppliedAsync(PatchPlan plan, CancellationToken cancel)
    {
        if (new PendingPatch(Home).Exists)
        {
            await context.Senders.ApplyPatchAsync(assignment.Instance, cancel);
        }

        return plan.ReplacedAt is not null && HomeMarker.Read(Home)?.ReplacedAt == plan.ReplacedAt;
    }

    /// <returns>Whether the data folder differs from the standby. The patch then replaces those blocks too.</returns>
    private async Task<bool> FetchPatchAsync(PatchPlan plan, CancellationToken cancel)
    {
        var source = new NodeId(plan.Node);
        var isStandby = source != context.Self.Node;
        var range = new PatchRange { WantedCopy = plan.Copy, PresentCopy = isStandby ? plan.Previous : "" };
        await ReceivePatchAsync(source, range, damage: [], cancel);
        using var output = new MemoryStream();
        var isChecked = isStandby && await TryRunAsync(output, cancel, PatchProgram.Check, Home, PatchPath);
        var damage = output.ToArray();
        if (!isChecked || damage.Length == 0)
        {
            return false;
        }

        await ReceivePatchAsync(source, range, damage, cancel);
        return true;
    }

    private async Task ReceivePatchAsync(NodeId source, PatchRange range, byte[] damage, CancellationToken cancel)
    {
        var reader = ReaderOf(source, range);
        var end = await reader.ReadAsync(PatchSource.Stream.Name, () => File.Create(PatchPath), SyncTimeout, cancel, damage);
        if (end.ExitCode != 0)
        {
            throw new WorkException($"the history on {reader.Name} cannot be read: {end.LastWords}");
        }
    }

    /// <returns>False if the data folder's own history has ended, as it does when the disk is short of space.</returns>
    private async Task<bool> TryWriteUndoPatchAsync(CancellationToken cancel)
    {
        if (
            PointPlaceholder.Read(UndoPlaceholder) is not { } point
            || MirroredHistory.FindCurrent(context.Self.Paths, assignment.Instance, isHome: true, point) is not var (work, tree)
        )
        {
            return false;
        }

        await using var patch = File.Create(PatchPath);
        return await TryRunAsync(patch, cancel, PatchProgram.Write, work, tree, "0", $"{point}", HomeMarker.FileName);
    }

    private async Task<bool> TryRunAsync(Stream output, CancellationToken cancel, params string[] arguments)
    {
        var local = new FolderSource(context.Self.Name, context.Driver, _ => MirrorLauncher.CommandFor(arguments));
        var end = (await local.ConnectAsync(arguments[0], Stream.Null, output, cancel)).Exit;
        cancel.ThrowIfCancellationRequested();
        if (end is not { ExitCode: 0 })
        {
            context.Session.Context.Logger.LogWarning(
                "Job {Job} continues without '{Step}': {Reason}",
                job.Id,
                arguments[0],
                end?.LastWords
            );
        }

        return end is { ExitCode: 0 };
    }

    /// <summary>Lists a point of the data folder's history as a copy that a restore has replaced, and returns its folder.</summary>
    private string KeepReplaced(long point)
    {
        var (unfinished, folder) = ($"{Staging}/replaced", context.Self.Paths.History(assignment.Instance, point, point));
        MirroredHistory.WritePlaceholder(Home, point, unfinished);
        CopyStore.Retire(unfinished, folder, new RetentionTerms(CopyReason.Replaced, ExpiresMs: null));
        return folder;
    }

    /// <summary>
    /// The sender restarts, and learns no standby until the patch is applied. A failover therefore finds the data from before it.
    /// </summary>
    /// <param name="keepPresent">If set, the present data becomes a point of the data folder's history, which this gets.</param>
    private async Task ApplyAsync(HomeMarker marker, Action<long>? keepPresent, CancellationToken cancel)
    {
        var markerFolder = $"{Staging}/marker";
        using (var file = Mirror.Files.Descriptor.OpenPath(PatchPath, Mirror.Files.Posix.ReadOnly))
        {
            file.Flush();
            Patch.Verify(file);
            CopySpaceCheck.Require(file.Stat().Size, Staging);
        }

        DurableFile.CreateFolder(markerFolder);
        marker.Write(markerFolder);
        using (await context.Senders.SuspendAsync(assignment.Instance, cancel))
        {
            MountTable.RequireNoMount(Home);
            if (keepPresent is not null)
            {
                FormerMirror.AddPoint(Home, context.Session.Time.NowMs, keepPresent);
            }

            new PendingPatch(Home).Begin(PatchPath, $"{markerFolder}/{HomeMarker.FileName}");
        }

        await context.Senders.ApplyPatchAsync(assignment.Instance, cancel);
    }

    private async Task<string> KeepPresentAsync(TimeSpan timeout, CancellationToken cancel)
    {
        var call = new DataCall { KeepPresent = new() { TimeoutSeconds = (int)timeout.TotalSeconds } };
        return (await ReaderOf(Standby).CallAsync(call, cancel)).Copy;
    }

    private async Task<(string Id, long Bytes, HomeMarker Marker)> DescribeAsync(
        NodeId node,
        string copy,
        CancellationToken cancel
    ) =>
        await ReaderOf(node).CallAsync(new DataCall { DescribePatch = new() { Copy = copy } }, cancel) is { Patch: { } patch }
            ? (patch.Copy, patch.Bytes, HomeMarker.Parse(patch.Marker.ToByteArray()))
            : throw new WorkException("the node with the history did not report the size of the changes");

    /// <param name="range">The patch that the reader's stream sends. Calls need none.</param>
    private SourceReader ReaderOf(NodeId node, PatchRange? range = null)
    {
        IHomeSource source;
        if (node == context.Self.Node)
        {
            var local = new PatchSource(context, job, assignment);
            source = new FolderSource(context.Self.Name, context.Driver, _ => local.Send(range!)) { Answer = local.AnswerAsync };
        }
        else
        {
            var other = State.Nodes.Find(node)
                ?? throw new WorkException("the node with the history was removed from the cluster");
            source = new HomeSource(context.Session, other, what => new StreamOpening
            {
                What = what,
                Job = job.Id,
                Patch = range,
            });
        }

        return new SourceReader(source, progress: null) { MaxWait = SyncTimeout };
    }

    [JsonSerializable(typeof(PatchPlan))]
    private sealed partial class PlanFormat : JsonSerializerContext;
}
