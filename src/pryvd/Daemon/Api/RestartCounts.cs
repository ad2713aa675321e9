using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;

namespace Pryvd.Api;

/// <summary>
/// Adds restart counts and the ages of standby copies to API replies. They are fetched from the leader, because nodes report them
/// only there.
/// </summary>
internal sealed class RestartCounts(NodeHost host, LeaderCalls leader)
{
    private const string Method = "/pryv.v1.Components/GetRestarts";
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Fetches restart counts and standby ages from the leader. The values are optional, so the result is empty for a stale read
    /// or if the leader does not respond.
    /// </summary>
    public async Task<GetRestartsReply> ReadAsync(ReadInfo info, ServerCallContext context)
    {
        if (info.Stale)
        {
            return new GetRestartsReply();
        }

        try
        {
            var until = DateTime.UtcNow + LeaderTimeout;
            return await leader.CallAsync<GetRestartsReply>(
                Method,
                new GetRestartsRequest(),
                Caller.Identify(context, host.RequireSession().NodeName),
                until < context.Deadline ? until : context.Deadline,
                context.CancellationToken
            );
        }
        catch (RpcException) when (!context.CancellationToken.IsCancellationRequested)
        {
            // The leader has changed, or runs a pryvd version that does not support this call. The values are optional, so return
            // an empty reply.
            return new GetRestartsReply();
        }
    }

    public Component Add(Model.ClusterState state, Component component, GetRestartsReply reported)
    {
        var loss = new Planning.MachineLoss(state, host.RequireSession().Voters) { Reported = reported };
        component.Safety = DataSafetyMessages.Create(state, component.Name, loss);
        foreach (var instance in component.Instances)
        {
            instance.Restarts = reported.Instances.TryGetValue(instance.Id, out var restarts) ? restarts : null;
            instance.Standby = reported.Standbys.TryGetValue(instance.Id, out var standby) ? standby : instance.Standby;
        }

        return component;
    }
}
