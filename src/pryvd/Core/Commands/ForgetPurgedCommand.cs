using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;

namespace Pryvd.Commands;

/// <summary>Removes the rows that still name a purged project or namespace. The leader selects them.</summary>
internal static class ForgetPurgedCommand
{
    public static CommandReply Apply(StateTransaction transaction, IRecords records, ForgetPurged command)
    {
        var state = transaction.State;
        var users = command
            .Users.Distinct()
            .Select(row => row.Split('/', 2) is [var component, var key] ? records.FindUser(component, key) : null)
            .OfType<User>()
            .Where(user => PurgedUsers.Contains(state, user));
        foreach (var ofComponent in users.GroupBy(user => user.Component))
        {
            UserCommands.RemovePurged(transaction, [.. ofComponent]);
        }

        foreach (var id in command.Jobs)
        {
            RemoveJob(transaction, id);
        }

        foreach (var name in command.Vars)
        {
            RemoveDeletedVar(transaction, name);
        }

        foreach (var key in command.Backups.Where(state.Backups.ContainsKey))
        {
            transaction.Remove(Tables.Backups, KeyValuePair.Create(key, state.Backups[key]));
        }

        foreach (var id in command.Incidents)
        {
            transaction.Remove(Tables.Incidents, state.Incidents.GetValueOrDefault(id));
        }

        return Reply.Ok();
    }

    private static void RemoveJob(StateTransaction transaction, long id)
    {
        if (transaction.State.Jobs.GetValueOrDefault(id) is { IsOpen: false } job)
        {
            var cluster = transaction.State.Cluster!;
            transaction.Remove(Tables.Jobs, job);
            transaction.Put(Tables.Cluster, cluster with { LastPurgedJob = Math.Max(cluster.LastPurgedJob, id) });
        }
    }

    private static void RemoveDeletedVar(StateTransaction transaction, string text)
    {
        if (!VarName.TryParse(text, out var name) || transaction.State.Vars.FindAny(name) is not { Deleted: true } item)
        {
            return;
        }

        for (var version = item.OldestVersion; version <= item.Version; version++)
        {
            transaction.RemoveVersion(name, version);
        }

        transaction.Remove(item);
    }
}
