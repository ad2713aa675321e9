using System.Globalization;
using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Agent.Runner;
using Pryvd.Mirror.Views;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Serves a <see cref="PatchRestore"/> on the node whose history leads from the present data to the wanted point. That is the
/// standby's node, or the instance's own after a failover.
/// </summary>
internal sealed class PatchSource(AgentContext context, Model.Jobs.Job job, Assignment assignment)
{
    /// <summary>Sends the patch from the present data to the wanted copy. Its input may name damaged blocks of the data folder.</summary>
    public static readonly StreamKind Stream = new("patch-send", (request, cancel) =>
        Task.Run(() => For(request).Send(request.Opening.Patch), cancel)
    );

    private InstanceId Instance => assignment.Instance;

    public BoundedCommand Send(PatchRange range) =>
        range.PresentCopy.Length > 0
            ? Compare(PatchProgram.Write, Find(range.WantedCopy), Find(range.PresentCopy), PatchProgram.DamageOption)
            : Compare(PatchProgram.Write, Find(range.WantedCopy), later: null);

    public async Task<DataReply> AnswerAsync(DataCall call, CancellationToken cancel)
    {
        if (call.DescribePatch is { } describe)
        {
            return new DataReply { Patch = await DescribeAsync(Find(describe.Copy), cancel) };
        }

        var timeout = TimeSpan.FromSeconds(Math.Clamp(call.KeepPresent.TimeoutSeconds, 0, TimeSpan.SecondsPerDay));
        return new DataReply { Copy = await KeepPresentAsync(timeout, cancel) };
    }

    public static PatchSource For(StreamRequest request) =>
        request.Job.Kind == RestoreJob.Kind.Name
        && JobRules.InstanceOf(request.Job.Subjects[0]) is { } instance
        && request.State.Running.Assignments.Find(instance) is { } assignment
        && assignment.Node == request.Caller
        && assignment.Standby == request.Context.Self.Node
            ? new PatchSource(request.Context, request.Job, assignment)
            : throw Errors.Conflict(
                $"Job {request.Job.Id} does not restore a project whose standby is on {request.Context.Self.Name}."
            );

    /// <param name="id">Empty for the copy from before the update.</param>
    private DataCopy Find(string id)
    {
        var wanted = id.Length > 0 ? id : CopyFetch.FindPreUpdate(context, job, Instance)?.Id;
        return CopyCatalog
            .Create(context.Session)
            .Scan()
            .Where(copy =>
                copy.Instance == Instance && copy.Role is CopyRole.History or CopyRole.PreUpdate && CopyPolicy.IsGood(copy)
            )
            .FirstOrDefault(copy => copy.Id == wanted)
            ?? throw Errors.Conflict($"The history of {Instance} on {context.Self.Name} no longer has that state.");
    }

    private string FolderOf(DataCopy copy) => $"{context.Self.Paths.Homes}/{copy.DataFolder}";

    private long PointOf(DataCopy copy) =>
        PointPlaceholder.Read(FolderOf(copy)) ?? throw Errors.Conflict($"Copy {copy.Id} is not a point of a mirror's history.");

    private BoundedCommand Compare(string mode, DataCopy copy, DataCopy? later, params string[] options)
    {
        var point = PointOf(copy);
        var (work, tree) = MirroredHistory.FindCurrent(context.Self.Paths, Instance, assignment.Node == context.Self.Node, point)
            ?? throw Errors.Conflict($"Copy {copy.Id} belongs to the history of an earlier standby.");
        var laterPoint = later is null ? 0 : PointOf(later);
        return MirrorLauncher.CommandFor([mode, work, tree, $"{laterPoint}", $"{point}", HomeMarker.FileName, .. options]);
    }

    private async Task<PatchDescription> DescribeAsync(DataCopy copy, CancellationToken cancel)
    {
        var measure = Compare(PatchProgram.Measure, copy, later: null) with
        {
            Driver = context.Driver,
            MaxOutput = 1_000,
            IncludesStderr = true,
        };
        var end = await measure.RunAsync(cancel);
        if (end.ExitCode != 0 || !long.TryParse(end.LastLine, NumberStyles.None, CultureInfo.InvariantCulture, out var bytes))
        {
            throw Errors.Conflict($"The changes since copy {copy.Id} cannot be undone: {end.LastLine}");
        }

        var marker = await File.ReadAllBytesAsync($"{FolderOf(copy)}/{HomeMarker.FileName}", cancel);
        return new PatchDescription
        {
            Copy = copy.Id,
            Bytes = bytes,
            Marker = ByteString.CopyFrom(marker),
        };
    }

    private async Task<string> KeepPresentAsync(TimeSpan timeout, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(timeout);
        try
        {
            await new RestorePointCopier(context, Instance, limit.Token).SyncAsync();
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw Errors.Conflict($"The standby of {Instance} on {context.Self.Name} has not caught up.");
        }

        context.StandbyManager.ScrubAfterRestore(Instance);
        var folder = await context.StandbyManager.KeepReplacedPointAsync(Instance, cancel);
        return CopyCatalog.Create(context.Session).Scan().FirstOrDefault(copy => FolderOf(copy) == folder)?.Id
            ?? throw Errors.Conflict($"The standby of {Instance} on {context.Self.Name} could not keep the present data.");
    }
}
