using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;

namespace Pryvd.Commands;

/// <summary>Records which instances keep a read-only copy of a user's data. Their nodes do the copying.</summary>
internal static class UserReplicaCommand
{
    public static CommandReply Apply(Draft draft, IRecords records, ReplicateUser command)
    {
        var known = draft.State.UserReplicas.Find(command.Component, command.Key, command.To);
        if (command.Ends)
        {
            if (known is null)
            {
                return Reply.NotFound($"{Clip.To(command.Component, Names.MaxName)}/{command.To} keeps no copy of that user");
            }

            End(draft, known);
            return Reply.Ok();
        }

        if (records.FindUser(command.Component, command.Key) is not { } user)
        {
            return Reply.NotFound("there is no such user; nothing was changed");
        }

        var replica = new UserReplica(user.Component, user.Key, user.Name, command.To, command.Part, draft.Index);
        if (Problem(draft, user, replica) is { } refusal)
        {
            return refusal;
        }

        if (known is null || known.Part != replica.Part)
        {
            draft.Put(Tables.UserReplicas, replica);
            draft.Emit("user.replicated", UserEvent.SubjectOf(user.Component, user.Key), known is null ? "" : Show(known), Show(replica));
        }

        return Reply.Ok();
    }

    /// <summary>
    /// Removes the replicas of a removed user, or only the replica on the instance that becomes the user's home.
    /// </summary>
    public static void End(Draft draft, User user, int? onlyAt = null)
    {
        foreach (var replica in draft.State.UserReplicas.Of(user.Component, user.Key).Where(item => onlyAt is null || item.To == onlyAt))
        {
            End(draft, replica);
        }
    }

    private static void End(Draft draft, UserReplica replica)
    {
        draft.Remove(Tables.UserReplicas, replica);
        draft.Leave(replica.Instance, new User(replica.Component, replica.Key, replica.Name, replica.To, draft.Index), isThere: true);
        draft.Emit("user.replica_ended", UserEvent.SubjectOf(replica.Component, replica.Key), Show(replica), "");
    }

    private static string Show(UserReplica replica) => UserEvent.Write(replica.Instance, [replica.Name]);

    private static CommandReply? Problem(Draft draft, User user, UserReplica replica)
    {
        if (replica.To == user.Home)
        {
            return Reply.Conflict($"{user.Name} lives in {user.Instance}, so a copy there would be of no use");
        }

        if (replica.Part.Length > 0 && !Names.IsName(replica.Part))
        {
            return Reply.Invalid("a part has letters, digits and ._-");
        }

        if (draft.State.Running.Assignments.ServingOf(replica.Instance) is null)
        {
            return Reply.NotFound($"there is no instance {replica.Instance}; 'pryvd component show {replica.Component}' shows those that there are");
        }

        if (draft.State.UserReplicas.Count >= Limits.UserReplicas)
        {
            return Reply.Conflict($"there are {Limits.UserReplicas} copies of users, which is the most that may be; end some with 'pryvd user replicate USER --to INSTANCE --end'");
        }

        return null;
    }
}
