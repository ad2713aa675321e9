using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>Records the lease durations of instances. This is not a change that the instances' nodes must act on.</summary>
internal static class LongLeaseCommand
{
    public static CommandReply Apply(StateTransaction transaction, SetLongLeases command)
    {
        if (command.Leases.Count is 0 or > Limits.DecisionsInCommand)
        {
            return Reply.Invalid($"a command must set from 1 to {Limits.DecisionsInCommand} leases, not {command.Leases.Count}");
        }

        foreach (var record in command.Leases)
        {
            if (record.TtlMs < 0 || record.MaxTtlMs < record.TtlMs)
            {
                return Reply.Invalid($"a lease of {record.TtlMs} ms is invalid; expected 0 to {record.MaxTtlMs} ms");
            }

            var assignment = transaction.State.Running.Assignments.Find(InstanceId.FromNumber(record.Component, record.Ordinal));
            if (assignment is not null && assignment.LongLease.ChangedIndex == record.BasedOn && IsAllowed(assignment, record))
            {
                transaction.Put(assignment with { LongLease = new(record.TtlMs, record.MaxTtlMs, transaction.Index.Value) });
            }
        }

        return Reply.Ok();
    }

    /// <summary>The standby may have caught up since the leader decided to lift the lease.</summary>
    private static bool IsAllowed(Assignment assignment, LongLeaseRecord record) =>
        record.TtlMs != LongLease.Lifted || assignment.History.Sync is { HasAllWrites: false, AwaitsLease: false };
}
