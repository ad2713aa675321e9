using System.Globalization;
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
    /// <summary>Takes the id of a copy. Prints that id, the size of the patch, and the copy's marker in Base64.</summary>
    public const string Describe = "patch-describe";

    /// <summary>Takes the id of the wanted copy, and that of the copy that the data equals, if there is one.</summary>
    public const string Send = "patch-send";

    /// <summary>Takes a time limit in seconds. Keeps the stopped instance's data as a point, and prints its id.</summary>
    public const string KeepPresent = "patch-keep-present";

    public static readonly IReadOnlyList<StreamKind> Streams =
    [
        .. new[] { Describe, Send, KeepPresent }.Select(name => new StreamKind(name, (request, cancel) =>
            Task.Run(() => For(request).BuildCommandAsync(name, request.Opening.Since, cancel), cancel)
        )),
    ];

    private InstanceId Instance => assignment.Instance;

    public async Task<BoundedCommand> BuildCommandAsync(string stream, string arguments, CancellationToken cancel) =>
        (stream, arguments.Split(' ')) switch
        {
            (Describe, [var copy]) => Print(await DescribeAsync(Find(copy), cancel)),
            (Send, [var copy]) => Compare(PatchProgram.Write, Find(copy), later: null),
            (Send, [var copy, var later]) => Compare(PatchProgram.Write, Find(copy), Find(later)),
            (KeepPresent, [var limit])
                when int.TryParse(limit, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) => Print(
                await KeepPresentAsync(TimeSpan.FromSeconds(Math.Min(seconds, TimeSpan.SecondsPerDay)), cancel)
            ),
            _ => throw Errors.Invalid($"The arguments of {stream} are not valid."),
        };

    private static PatchSource For(StreamRequest request) =>
        request.Job.Kind == RestoreJob.Kind.Name
        && JobRules.InstanceOf(request.Job.Subjects[0]) is { } instance
        && request.State.Running.Assignments.Find(instance) is { } assignment
        && assignment.Node == request.Caller
        && assignment.Standby == request.Context.Self.Node
            ? new PatchSource(request.Context, request.Job, assignment)
            : throw Errors.Conflict(
                $"Job {request.Job.Id} does not restore an instance whose standby is on {request.Context.Self.Name}."
            );

    private static BoundedCommand Print(string text) =>
        new(["/bin/echo", text], new Dictionary<string, string>(), "/") { Timeout = TimeSpan.FromMinutes(1) };

    private DataCopy Find(string id)
    {
        var preUpdate = context.StandbyManager.FindPreUpdateCopy(Instance, RestoreJob.SnapshotTimeOf(job));
        return CopyCatalog
            .Create(context.Session)
            .Scan()
            .Where(copy =>
                copy.Instance == Instance && copy.Role is CopyRole.History or CopyRole.PreUpdate && CopyPolicy.IsGood(copy)
            )
            .FirstOrDefault(copy => id == RestoreJob.PreUpdate ? FolderOf(copy) == preUpdate : copy.Id == id)
            ?? throw Errors.Conflict($"The history of {Instance} on {context.Self.Name} no longer has that state.");
    }

    private string FolderOf(DataCopy copy) => $"{context.Self.Paths.Homes}/{copy.DataFolder}";

    private long PointOf(DataCopy copy) =>
        PointPlaceholder.Read(FolderOf(copy)) ?? throw Errors.Conflict($"Copy {copy.Id} is not a point of a mirror's history.");

    private BoundedCommand Compare(string mode, DataCopy copy, DataCopy? later)
    {
        var point = PointOf(copy);
        var (work, tree) = MirroredHistory.FindCurrent(context.Self.Paths, Instance, assignment.Node == context.Self.Node, point)
            ?? throw Errors.Conflict($"Copy {copy.Id} belongs to the history of an earlier standby.");
        var laterPoint = later is null ? 0 : PointOf(later);
        return MirrorLauncher.CommandFor(mode, work, tree, $"{laterPoint}", $"{point}", HomeMarker.FileName);
    }

    private async Task<string> DescribeAsync(DataCopy copy, CancellationToken cancel)
    {
        var measure = Compare(PatchProgram.Measure, copy, later: null) with
        {
            Driver = context.Driver,
            MaxOutput = 1_000,
            IncludesStderr = true,
        };
        var end = await measure.RunAsync(cancel);
        return end.ExitCode == 0
            ? $"{copy.Id} {end.LastLine} {Convert.ToBase64String(await File.ReadAllBytesAsync($"{FolderOf(copy)}/{HomeMarker.FileName}", cancel))}"
            : throw Errors.Conflict($"The changes since copy {copy.Id} cannot be undone: {end.LastLine}");
    }

    private async Task<string> KeepPresentAsync(TimeSpan timeout, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(timeout);
        try
        {
            await new RestorePointStream(context, Instance, limit.Token).SyncAsync();
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw Errors.Conflict($"The standby of {Instance} on {context.Self.Name} has not caught up.");
        }

        var folder = await context.StandbyManager.KeepReplacedPointAsync(Instance, cancel);
        return CopyCatalog.Create(context.Session).Scan().FirstOrDefault(copy => FolderOf(copy) == folder)?.Id
            ?? throw Errors.Conflict($"The standby of {Instance} on {context.Self.Name} could not keep the present data.");
    }
}
