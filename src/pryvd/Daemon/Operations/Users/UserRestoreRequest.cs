using Pryv.V1;
using Pryvd.Model;
using Pryvd.Store;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations;

/// <summary>Turns a request to restore a user's data into a job.</summary>
internal static class UserRestoreRequest
{
    /// <param name="users">The cluster's current users, and the records (tombstones) of removed users.</param>
    /// <exception cref="Grpc.Core.RpcException">The request cannot be carried out now. The message gives the reason.</exception>
    public static Job CreateJob(ClusterState state, StoredUsers users, RestoreBackupRequest request)
    {
        var (name, component) = (UserRequests.Name(request.User), UserRequests.Component(state, request.Component));
        var known = users.Get(component, name.Key);
        var home = known?.Instance
            ?? UserMoveRequest.ChooseInstance(
                state,
                component,
                except: null,
                previousHome: users
                    .RemovalsOf(component, name.Key)
                    .OrderBy(user => user.RemovedAt, StringComparer.Ordinal)
                    .LastOrDefault()
                    ?.Instance
            );
        UserMoveRequest.Require(state, home, "restore");
        return UserRestoreJob.Create(name, home, request.Copy, isNew: known is null, request.OnlyVerify);
    }
}
