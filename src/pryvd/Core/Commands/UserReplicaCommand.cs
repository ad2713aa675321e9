using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;

namespace Pryvd.Commands;

/// <summary>
/// Records which instances store a read-only copy of a user's data. The nodes of those instances copy the data.
/// </summary>
internal static class UserReplicaCommand
{
    public static CommandReply Apply(StateTransaction transaction, IRecords records, ReplicateUser command)
    {
        var known = transaction.State.UserReplicas.Find(command.Component, command.Key, command.To);
        if (command.Ends)
        {
            if (known is null)
            {
                return Reply.NotFound(
                    $"{Clip.To(command.Component, Names.MaxName)}/{command.To} has no read-only copy of that user"
                );
            }

            RemoveReplica(transaction, known);
            return Reply.Ok();
        }

        if (UserCommands.Find(transaction, records, command.Component, command.Key) is not { } user)
        {
            return Reply.NotFound("there is no such user; nothing was changed");
        }

        var replica = new UserReplica(user.Component, user.Key, user.Name, command.To, command.Part, transaction.Index);
        if (Validate(transaction, user, replica) is { } rejection)
        {
            return rejection;
        }

        if (known is null || known.Part != replica.Part)
        {
            Put(transaction, replica, known);
        }

        return Reply.Ok();
    }

    public static void Put(StateTransaction transaction, UserReplica replica, UserReplica? previous)
    {
        transaction.Put(Tables.UserReplicas, replica);
        transaction.Emit(
            UserEvent.Replicated,
            UserEvent.SubjectOf(replica.Component, replica.Key),
            previous is null ? "" : Show(previous),
            Show(replica)
        );
    }

    /// <summary>
    /// Removes the read-only replicas of a user's data. If an instance is given because the user moves there, only the replica on
    /// that instance is removed.
    /// </summary>
    public static void RemoveReplicas(StateTransaction transaction, User user, int? onlyAt = null)
    {
        foreach (
            var replica in transaction
                .State.UserReplicas.ForUser(user.Component, user.Key)
                .Where(item => onlyAt is null || item.To == onlyAt)
        )
        {
            RemoveReplica(transaction, replica);
        }
    }

    private static void RemoveReplica(StateTransaction transaction, UserReplica replica)
    {
        transaction.Remove(Tables.UserReplicas, replica);
        transaction.AddTombstone(
            replica.Instance,
            new User(replica.Component, replica.Key, replica.Name, replica.To, transaction.Index),
            isDataPresent: true
        );
        transaction.Emit("user.replica_ended", UserEvent.SubjectOf(replica.Component, replica.Key), Show(replica), "");
    }

    private static string Show(UserReplica replica) => UserEvent.Write(replica.Instance, [replica.Name]);

    private static CommandReply? Validate(StateTransaction transaction, User user, UserReplica replica)
    {
        if (replica.To == user.Home)
        {
            return Reply.Conflict($"{user.Name} lives in {user.Instance}, so a copy there would be of no use");
        }

        if (replica.Part.Length > 0 && !Names.IsName(replica.Part))
        {
            return Reply.Invalid("a part name may contain only letters, digits and ._-");
        }

        if (transaction.State.Running.Assignments.ServingOf(replica.Instance) is null)
        {
            return Reply.NotFound(
                $"there is no instance {replica.Instance}; 'pryvd component show {replica.Component}' lists the existing ones"
            );
        }

        if (transaction.State.UserReplicas.Count >= Limits.UserReplicas)
        {
            return Reply.Conflict(
                $"there are {Limits.UserReplicas} copies of users, which is the limit allowed; end some with 'pryvd user replicate USER --to INSTANCE --end'"
            );
        }

        return null;
    }
}
