using System.Globalization;
using Grpc.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// The steps of <see cref="LostFiles"/>. The node that serves an operator's request connects them: the first and third run on the
/// node with the retired copy, and the others on the instance's node.
/// </summary>
internal static class LostFileStreams
{
    public const string List = "lost-list";
    public const string Compare = "lost-compare";
    public const string Send = "lost-send";
    public const string Receive = "lost-receive";

    public static readonly IReadOnlyList<StreamKind> All =
    [
        Create(List, RetiredFolderOf),
        Create(Compare, HomeOf),
        Create(Send, RetiredFolderOf),
        Create(Receive, HomeOf),
    ];

    /// <summary>Runs one step in a <see cref="SnapshotProcess"/>.</summary>
    public static void Run(string step, string folder, long sinceMs, Stream input, Stream output)
    {
        switch (step)
        {
            case List:
                LostFile.WriteAll(output, LostFiles.List(folder, sinceMs));
                break;
            case Compare:
                LostFile.WriteAll(output, LostFiles.Compare(folder, LostFile.ReadAll(input)));
                break;
            case Send:
                LostFiles.Send(folder, LostFile.ReadAll(input), output);
                break;
            default:
                LostFiles.Receive(folder, input);
                break;
        }
    }

    private static StreamKind Create(string step, Func<StreamRequest, InstanceId, string> folderOf)
    {
        return new StreamKind(step, (request, cancel) => Task.Run(() => BuildCommand(request), cancel)) { IsForJobs = false };

        BoundedCommand BuildCommand(StreamRequest request)
        {
            if (request.State.Nodes.Find(request.Caller) is { } caller && !caller.MayOperate())
            {
                throw new RpcException(new Status(StatusCode.PermissionDenied, caller.ReadOnlyMessage()));
            }

            var instance = RequestParser.ParseInstance(request.Opening.Replica);
            var folder = folderOf(request, instance);
            DataAnonymizer.RequireDone(request.State, instance, folder);
            return SnapshotProcess.Own.Command(step, folder, request.Opening.TimeMs.ToString(CultureInfo.InvariantCulture));
        }
    }

    private static string RetiredFolderOf(StreamRequest request, InstanceId instance) =>
        CopyCatalog
            .Create(request.Context.Session)
            .Scan()
            .FirstOrDefault(copy =>
                copy.Id == request.Opening.Since && copy.Instance == instance && copy.Role == CopyRole.Retired
            )
            is { } retired
            ? $"{request.Context.Self.Paths.Homes}/{retired.Folder}"
            : throw Errors.Conflict($"Node {request.Context.Self.Name} no longer has that copy of {instance}.");

    private static string HomeOf(StreamRequest request, InstanceId instance)
    {
        var self = request.Context.Self;
        if (request.State.Running.Assignments.Find(instance) is not { } assignment || assignment.Node != self.Node)
        {
            throw Errors.Conflict($"{instance} is no longer on node {self.Name}; try again.");
        }

        if (
            request.Opening.What == Receive
            && JobRules.OpenJobOn(request.State, instance) is { } job
            && job.Kind != BackupJob.Kind.Name
        )
        {
            throw Errors.Conflict($"Job {job.Id} ({job.Kind}) is using {instance}; try again when it has ended.");
        }

        return HomeFolders.FindDataError(assignment, self.Paths.Home(instance)) is { } lost
            ? throw Errors.Conflict(lost)
            : self.Paths.Home(instance);
    }
}
