using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Commands;

/// <summary>Records whether the standby of a mirrored instance is in sync. Only the instance's node can ask for that state.</summary>
internal static class StandbySyncCommand
{
    /// <summary>Returns why the command would be rejected, or null.</summary>
    public static string? FindConflict(ClusterState state, SetStandbySync command)
    {
        if (Find(state, command) is not { } assignment || assignment.Node.Value != command.NodeId)
        {
            return "the instance is not on that node";
        }

        var sync = assignment.History.Sync;
        if (sync.Epoch != command.Epoch)
        {
            return $"the standby of {assignment.Instance} has changed";
        }

        if (command.InSync && (assignment.Standby is null || command.Stream == 0 || !sync.IsMirrored))
        {
            return $"{assignment.Instance} has no mirrored standby";
        }

        if (command.InSync && assignment.HasLiftedLease && sync.AwaitsLease)
        {
            return $"the lease of {assignment.Instance} is not short again yet";
        }

        // The next sender of a copy relies on this, because it does not wait for a leader.
        if (
            command is { InSync: true, EndsHandover: false }
            && Standbys.IsCopy(assignment.Spec)
            && state.Cluster is { ClusterVersion: >= FeatureVersions.StandbyCopies }
        )
        {
            return $"{assignment.Instance} has a copy, which is never in sync";
        }

        if (command.EndsHandover && sync.Next is null)
        {
            return $"the standby of {assignment.Instance} is not being handed over";
        }

        // The failover relies on the record as it is.
        var subject = InstanceTransactionExtensions.Subject(assignment.Instance);
        var isBeingPromoted = state.Jobs.Values.Any(job =>
            job is { IsOpen: true, Work.Action: Model.Jobs.JobWork.Take } && job.Subjects.Contains(subject)
        );
        return isBeingPromoted ? $"{assignment.Instance} is failing over to its standby" : null;
    }

    public static CommandReply Apply(StateTransaction transaction, SetStandbySync command)
    {
        if (FindConflict(transaction.State, command) is { } conflict)
        {
            return Reply.Conflict(conflict);
        }

        var old = Find(transaction.State, command)!;
        if (command.InSync && old.HasLiftedLease)
        {
            // A standby that is in sync must be able to take over. The sender repeats its request.
            transaction.Put(old with { History = old.History with { Sync = old.History.Sync with { AwaitsLease = true } } });
            return Reply.Ok();
        }

        var next = command.EndsHandover
            ? AfterHandover(old, command.NextIsComplete)
            : old with
            {
                History = old.History with { Sync = NextRecord(transaction, old.History.Sync, command) },
            };
        transaction.Put(next);
        if (command.EndsHandover || command.InSync != old.History.Sync.InSync)
        {
            transaction.Emit(
                "instance.standby",
                InstanceTransactionExtensions.Subject(old.Instance),
                transaction.Show(old),
                transaction.Show(next)
            );
        }

        return Reply.Ok();
    }

    /// <summary>No write was confirmed during the handover, so either standby has all of them.</summary>
    private static Assignment AfterHandover(Assignment old, bool isNextComplete)
    {
        var sync = old.History.Sync;
        var history = old.History with { Sync = sync with { Epoch = sync.Epoch + 1, Next = null } };
        return isNextComplete
            ? old with
            {
                Standby = sync.Next,
                History = history with { StandbyTerm = history.Spread.Term, Spread = default },
            }
            : old with
            {
                History = history,
            };
    }

    /// <summary>A standby that may lack a confirmed write stays so until it is in sync again.</summary>
    private static StandbySync NextRecord(StateTransaction transaction, StandbySync old, SetStandbySync command)
    {
        var next = new StandbySync(command.Epoch + 1, command.Stream, command.InSync) { IsGated = command.Gated };
        if (command.InSync || transaction.State.Cluster is not { ClusterVersion: >= FeatureVersions.IntactStandbys })
        {
            return next;
        }

        var intactStream = old.InSync ? old.Stream : old.IntactStream;
        return next with
        {
            IntactStream = command.Intact ? intactStream : 0,
            BehindMs = old.InSync ? transaction.TimeMs : old.BehindMs,
        };
    }

    private static Assignment? Find(ClusterState state, SetStandbySync command) =>
        InstanceId.TryParse(command.Instance, out var instance) ? state.Running.Assignments.Find(instance) : null;
}
