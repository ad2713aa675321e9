using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Handles the requests to copy the data of a project into another namespace.</summary>
internal sealed class NamespaceCopies(NodeHost host, Writes writes, Restores restores)
{
    private const string Method = "/pryv.v1.DataCopies/CreateNamespaceCopy";

    private ClusterState State => host.RequireStore().Read().State;

    public void Register() =>
        writes.Register<NamespaceCopyRequest>(
            Method,
            "data copy",
            request => request.RequestId,
            (request, envelope) =>
            {
                var jobs = NamespaceCopy.Parse(State, request).ToJobs(request.Sources);
                envelope.StartJobs = new StartJobs
                {
                    Jobs = { jobs.Select(job => JobRecords.ToProto(new JobChange(job, [])).Job) },
                };
            }
        );

    public async Task<RestorePlan> PlanAsync(NamespaceCopyRequest request, ServerCallContext context)
    {
        await Reads.ConfirmPromptlyAsync(host.RequireSession(), context);
        var copy = NamespaceCopy.Parse(State, request);
        if (!request.HasAtMs && copy.CanUseLiveData)
        {
            return copy.Complete(copy.PlanLive());
        }

        var restore = new RestoreDataRequest { Target = request.Component };
        if (request.HasAtMs)
        {
            restore.AtMs = request.AtMs;
        }

        return copy.Complete(await restores.PlanAsync(restore, context));
    }

    public async Task<RestoreDataReply> StartAsync(NamespaceCopyRequest request, ServerCallContext context)
    {
        var reply = new RestoreDataReply();
        await Reads.ConfirmAsync(host.RequireSession(), context);
        if (request.Sources.Count == 0)
        {
            var plan = await PlanAsync(request, context);
            if (plan.Obstacles.Count > 0)
            {
                throw Errors.NotFound($"Nothing was copied. {plan.Obstacles[0].Message}");
            }

            reply.Warnings.Add(plan.Warnings);
            request.Sources.Add(plan.Copies.Select(RestorePlanner.SourceOf));
        }

        var started = await writes.SendAsync<WriteReply>(request, NamespaceCopy.Parse(State, request).Subject, context);
        reply.Index = started.Index;
        reply.Jobs.Add(started.Versions);
        reply.Sources.Add(request.Sources);
        return reply;
    }
}
