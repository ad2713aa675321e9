using Pryv.Internal.V1;
using Pryvd.Agent.Conversion;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Kind = Pryv.Internal.V1.DataCall.KindOneofCase;

namespace Pryvd.Operations.Work;

/// <summary>Answers the calls of other nodes about an instance's data. Each handler checks that the caller may ask.</summary>
internal static class DataCalls
{
    public static bool NeedsJob(DataCall call, StreamOpening opening) =>
        call.KindCase is Kind.Swap or Kind.DescribePatch or Kind.KeepPresent
        || (call.KindCase == Kind.Measure && opening.Job != 0);

    /// <exception cref="Grpc.Core.RpcException">The call is refused.</exception>
    public static Task<DataReply> AnswerAsync(StreamRequest request, DataCall call, CancellationToken cancel) =>
        call.KindCase switch
        {
            Kind.Measure => MeasureAsync(request, cancel),
            Kind.MeasureDatabase => Task.Run(() => MeasureDatabase(request, call.MeasureDatabase), cancel),
            Kind.Swap => RoleSwap.AnswerAsync(request, cancel),
            Kind.DescribePatch or Kind.KeepPresent => PatchSource.For(request).AnswerAsync(call, cancel),
            Kind.TakeRestorePoint => RestorePointCopier.AnswerAsync(request, needsHistory: false, cancel),
            Kind.KeepHistoryPoint => RestorePointCopier.AnswerAsync(request, needsHistory: true, cancel),
            Kind.FindRestorePointMs => Task.FromResult(UpdatePoint.AnswerFind(request, call.FindRestorePointMs)),
            Kind.TakeDeploySnapshot or Kind.CheckDeploySnapshot => DeploySnapshot.AnswerAsync(request, call, cancel),
            Kind.SyncLast => LastRounds.AnswerAsync(request, cancel),
            Kind.AwaitChange => StandbyStream.AwaitChangeAsync(request, cancel),
            Kind.SetMirrorTarget => StandbyStream.SetMirrorTargetAsync(request, call.SetMirrorTarget, cancel),
            Kind.DateUserReplicas => Task.FromResult(UserReplicaCalls.Date(request, call.DateUserReplicas)),
            Kind.ListUserParts => UserReplicaCalls.ListPartsAsync(request, call.ListUserParts, cancel),
            _ => throw Errors.Invalid("This node's version of pryvd does not know the call."),
        };

    private static DataReply MeasureDatabase(StreamRequest request, string name)
    {
        var (self, instance) = (
            request.Context.Self,
            request.State.Running.Assignments.Find(RequestParser.ParseInstance(request.Opening.Replica))
        );
        var service =
            instance?.Node == self.Node
                ? PartAssignments.For(instance).FirstOrDefault(item => item.Parent is null || item.Service == name)
                : null;
        return service is not null && DatabaseLocation.Measure(self.Paths, service, service.Spec) is { } bytes
            ? new DataReply { Bytes = bytes }
            : throw Errors.NotFound("the database is not on that node");
    }

    private static async Task<DataReply> MeasureAsync(StreamRequest request, CancellationToken cancel)
    {
        if (request.Job.Work is { Action: Model.Jobs.JobWork.Fetch })
        {
            return await CopyFetch.MeasureAsync(request, cancel);
        }

        return CopySpaceCheck.Measure(request.Opening.Job == 0 ? StandbyStream.HomeOf(request).Home : HomeStream.HomeOf(request));
    }
}
