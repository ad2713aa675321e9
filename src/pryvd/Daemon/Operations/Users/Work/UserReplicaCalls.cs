using Pryv.Internal.V1;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Answers the questions of other nodes about the users and replicas on this node.</summary>
internal static class UserReplicaCalls
{
    /// <summary>Returns the cluster time up to which a replica on this node has the user's writes, or null if it is not complete.</summary>
    public static long? DataMsOf(AgentContext context, UserReplica replica)
    {
        var state = context.Session.Store.Read().State;
        return
            state.Running.Assignments.ServingOf(replica.Instance)?.Node == context.Self.Node
            && context.Session.Store.Users.Get(replica.Component, replica.Key) is { } user
            ? context.UserReplicas.DataMsOf(replica, UserReplicaOrigin.From(state, user, replica).Target)
            : null;
    }

    public static DataReply Date(StreamRequest request, UserReplicaIds asked)
    {
        var (ids, times) = (asked.Ids.ToHashSet(StringComparer.Ordinal), new UserReplicaTimes());
        foreach (var replica in request.State.UserReplicas.All.Where(replica => ids.Contains(replica.Id)))
        {
            if (DataMsOf(request.Context, replica) is { } dataMs)
            {
                times.DataMs[replica.Id] = dataMs;
            }
        }

        return new DataReply { UserReplicas = times };
    }

    public static async Task<DataReply> ListPartsAsync(StreamRequest request, UserKey asked, CancellationToken cancel)
    {
        if (request.State.Nodes.Find(request.Caller) is not { } caller || !caller.MayOperate())
        {
            throw Errors.Conflict($"Node {request.Caller} is not allowed to read the data of users.");
        }

        var user = request.Context.Session.Store.Users.Get(asked.Component, asked.Key)
            ?? throw Errors.NotFound("The user no longer exists.");
        try
        {
            var move = new UserMove(user.Name, user.Instance, user.Instance, "", IsFinalPass: false);
            var output = await new UserHooks(request.Context).RunAsync(
                move,
                user.Instance,
                HookNames.UserParts,
                () => true,
                cancel
            );
            var names = output.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
            return new DataReply { UserParts = new UserParts { Names = { names } } };
        }
        catch (WorkException failure)
        {
            throw Errors.Conflict(failure.Message);
        }
    }
}
