using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Opens, ends and removes the groups of guards that may extend a node's leases.</summary>
internal static class PromiseGroupCommand
{
    public static CommandReply Apply(StateTransaction transaction, ChangePromiseGroups command)
    {
        var count = command.Opened.Count + command.Ended.Count + command.Removed.Count;
        if (count is 0 or > Limits.DecisionsInCommand)
        {
            return Reply.Invalid($"a command must change from 1 to {Limits.DecisionsInCommand} promise groups, not {count}");
        }

        if (command.Opened.Any(record => record.Needed < 1 || record.Needed > record.Promisers.Count || record.TtlMs < 1))
        {
            return Reply.Invalid("a promise group needs a duration, and at least as many promisers as it needs promises");
        }

        foreach (var group in Find(transaction.State, command.Ended).Where(group => group.IsOpen))
        {
            transaction.Put(Tables.PromiseGroups, group with { EndedIndex = transaction.Index.Value });
        }

        foreach (var group in Find(transaction.State, command.Removed))
        {
            transaction.Remove(Tables.PromiseGroups, group);
        }

        foreach (var record in command.Opened)
        {
            var holder = new NodeId(record.Holder);
            if (!transaction.State.Running.PromiseGroups.ContainsKey(holder))
            {
                var promisers = record.Promisers.Select(node => new NodeId(node));
                transaction.Put(
                    Tables.PromiseGroups,
                    new PromiseGroup(holder, transaction.Index.Value, record.Epoch, [.. promisers], record.Needed, record.TtlMs)
                    {
                        Guard = record.Guard,
                    }
                );
            }
        }

        return Reply.Ok();
    }

    private static List<PromiseGroup> Find(ClusterState state, IDictionary<string, long> indexes) =>
        [
            .. indexes
                .Keys.Order(StringComparer.Ordinal)
                .Select(holder => state.Running.PromiseGroups.GetValueOrDefault(new NodeId(holder)))
                .OfType<PromiseGroup>()
                .Where(group => group.Index == indexes[group.Holder.Value]),
        ];
}
