using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Model.Users;
using Pryvd.Rpc;
using Pryvd.Store;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations;

/// <summary>Turns a request to delete all data of a user into a job.</summary>
internal static class UserEraseRequest
{
    /// <param name="users">The cluster's current users, and the records (tombstones) of removed users.</param>
    /// <exception cref="Grpc.Core.RpcException">The request cannot be carried out now. The message gives the reason.</exception>
    public static Job CreateJob(ClusterState state, StoredUsers users, EraseUserRequest request)
    {
        var (name, component) = (UserRequests.Name(request.Name), UserRequests.Component(state, request.Component));
        var known = users.Get(component, name.Key);
        List<InstanceId> instances =
        [
            .. users
                .RemovalsOf(component, name.Key)
                .Where(tombstone => !(NamespaceName.IsQualified(component) && PurgedUsers.Contains(state, tombstone)))
                .Select(tombstone => tombstone.Instance)
                .Concat(state.UserReplicas.ForUser(component, name.Key).Select(replica => replica.Instance))
                .Where(instance => instance != known?.Instance)
                .Distinct()
                .Order(),
            .. known is null ? [] : new[] { known.Instance },
        ];
        if (instances.Count == 0)
        {
            throw Errors.NotFound(
                $"There is no user {name.Text} in {component}, and none ever existed. Nothing was deleted. To delete "
                    + $"old backups, run 'pryvd backup forget --user {name.Text}'."
            );
        }

        return state.Running.Components.GetValueOrDefault(component) is { } found && !UserStorage.HasDeleteHook(found.Spec)
            ? throw Errors.Conflict(
                $"{component} has no '{HookNames.Delete}' hook, so the cluster cannot delete a single user's data. "
                    + $"Delete the data in the component yourself, and then run 'pryvd user remove {name.Text}'."
            )
            : UserEraseJob.Create(state, component, name, instances);
    }
}
