using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>
/// Creates, updates or deletes a clone of a component on behalf of a job. Only a job can create a clone, because the job also
/// copies the clone's data.
/// </summary>
internal static class CloneCommands
{
    /// <summary>Returns the rejection, or null if the change was applied.</summary>
    public static CommandReply? Apply(StateTransaction transaction, CloneWrite write)
    {
        var running = transaction.State.Running;
        if (write.IsNew && Clones.FindNameConflict(running, write.Name) is { } conflict)
        {
            return Reply.Conflict(conflict);
        }

        if (!write.IsNew && running.Components.GetValueOrDefault(write.Name)?.Spec.Cloned is null)
        {
            return Reply.Conflict("the job's clone no longer exists");
        }

        var reply = write.SpecJson.Length == 0 ? Purge(transaction, write) : Put(transaction, write);
        return reply.Code == ReplyCodes.Ok ? null : reply;
    }

    private static CommandReply Purge(StateTransaction transaction, CloneWrite write) =>
        ComponentCommands.Apply(transaction, new DeleteComponent { Name = write.Name, Data = DataRetention.Purged.Word() });

    private static CommandReply Put(StateTransaction transaction, CloneWrite write)
    {
        var command = new PutComponent
        {
            Writes =
            {
                new ComponentWrite { Name = write.Name, SpecJson = write.SpecJson },
            },
        };
        return ComponentCommands.Apply(transaction, command, isForJob: true);
    }
}
