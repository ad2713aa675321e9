using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;
using Actor = Pryvd.Model.Actor;
using Case = Pryv.Internal.V1.CommandEnvelope.CommandOneofCase;

namespace Pryvd.Commands;

/// <summary>
/// Applies one command to the cluster state. The same command on the same state gives the same result on every node.
/// </summary>
/// <param name="replyRetention">Number of log entries for which replies are retained. It must be the same on all nodes; only tests
/// change it.</param>
public sealed class CommandApplier(long replyRetention = Limits.ReplyRetentionEntries)
{
    private readonly RowChanges _changes = new();
    private Actor _actor = new("", -1, 0);
    private string _cause = "";

    /// <summary>Applies a command. The caller must have called <see cref="EntryCommand.CheckVersion"/> first.</summary>
    public Outcome Apply(ClusterState before, IRecords records, EntryCommand command)
    {
        if (command.Envelope is not { } envelope)
        {
            return Unchanged(
                before,
                command.Index,
                Reply.Invalid(
                    $"the entry at index {command.Index} is not a valid command, or is longer than {Limits.CommandBytes} bytes; nothing was changed."
                )
            );
        }

        if (envelope.TimeMs is < 0 or > Limits.MaxTimeMs)
        {
            return Unchanged(
                before,
                command.Index,
                Reply.Invalid(
                    $"the command's time {envelope.TimeMs} is not in milliseconds since 1970; nothing was changed. Set the clock of the leader's machine."
                )
            );
        }

        // Cluster time never decreases, even when the leader changes. Only SetTimeBack can lower it.
        var state = envelope.TimeMs > before.TimeMs ? before with { TimeMs = envelope.TimeMs } : before;
        var id = new RequestId(envelope.RequestId, new LogIndex(envelope.RequestIndex));
        if (!id.IsNone && FindEarlyReply(id, records, command.Index) is { } earlyReply)
        {
            // From cluster version 4 on, a command that is not applied must not advance the cluster time. Such a command does not
            // adjust when deleted components expire, so their data could be deleted too early.
            return Unchanged(
                before.Cluster is { ClusterVersion: >= FeatureVersions.DeletionRetention } ? before : state,
                command.Index,
                earlyReply
            );
        }

        return Decide(state, envelope.TimeMs - before.TimeMs, records, command.Index, envelope, id);
    }

    private Outcome Decide(
        ClusterState state,
        long passedMs,
        IRecords records,
        LogIndex index,
        CommandEnvelope envelope,
        RequestId id
    )
    {
        var actor = _actor = ActorOf(envelope, _actor);
        var cause = _cause = envelope.Cause == _cause ? _cause : envelope.Cause;
        var transaction = BeginTransaction();
        Exception? fault = null;
        var reply = Validate(state, envelope) is { } error
            ? Reply.Invalid(error)
            : TryDispatch(transaction, records, envelope, out fault);
        if (reply.Code != ReplyCodes.Ok)
        {
            transaction = BeginTransaction();
        }

        reply.Index = index.Value;
        StatePruner.Apply(transaction, records);
        StoreReply(transaction, records, index, id, reply);
        return new Outcome(reply, transaction.State, _changes, transaction.Remembered, fault);

        StateTransaction BeginTransaction()
        {
            var started = new StateTransaction(state, index, actor, cause, _changes);
            Deletions.AdvanceTime(started, passedMs);
            return started;
        }
    }

    /// <summary>
    /// Returns the reply for a request that must not be applied because it is a duplicate, malformed or too old. Otherwise
    /// returns null.
    /// </summary>
    private CommandReply? FindEarlyReply(RequestId id, IRecords records, LogIndex index)
    {
        if (!id.IsValid)
        {
            return Reply.Invalid(
                $"a request id must have {RequestId.Length} hexadecimal digits and the log index of its creation; get one from the daemon, or omit it"
            );
        }

        if (index - id.CreatedAt > replyRetention || id.CreatedAt > index)
        {
            return Reply.OutcomeUnknown(
                $"the request may already have been applied: it was created at index {id.CreatedAt}, the log is at "
                    + $"{index}, and replies are kept for only {replyRetention} entries. Check the state, then retry with a "
                    + "new request id."
            );
        }

        var stored = records.FindReply(id);
        return stored is { Message.Length: > 0 } ? LegacyReplyText.ToCurrent(stored) : stored;
    }

    /// <summary>Stores a request's reply, so that a retry can be recognized. Also deletes replies that are too old.</summary>
    private void StoreReply(StateTransaction transaction, IRecords records, LogIndex index, RequestId id, CommandReply reply)
    {
        for (var number = 0; number < Limits.PrunedRequests; number++)
        {
            if (records.OldestRequest(number) is not { } old || index - old.CreatedAt <= replyRetention)
            {
                break;
            }

            transaction.DeleteReply(old);
        }

        if (!id.IsNone)
        {
            var isLegacy =
                reply.Message.Length > 0 && transaction.State.Cluster is not { ClusterVersion: >= FeatureVersions.ReplyWording };
            transaction.StoreReply(id, isLegacy ? LegacyReplyText.ToLegacy(reply) : reply);
        }
    }

    private static string? Validate(ClusterState state, CommandEnvelope envelope)
    {
        if (envelope.Version == 0)
        {
            return "the command does not specify a command set version; set CommandEnvelope.version";
        }

        return state.Cluster is null && envelope.CommandCase != Case.BootstrapCluster
            ? "there is no cluster yet; create one with 'pryvd init', or join one with 'pryvd join'"
            : null;
    }

    /// <summary>
    /// Runs the command handler, and rejects the command if the handler throws because of a bug. Every node applies the same
    /// command, so an uncaught exception would crash all nodes, again after each restart. Errors from reading the local database
    /// are not caught, because they affect only this node.
    /// </summary>
    private static CommandReply TryDispatch(
        StateTransaction transaction,
        IRecords records,
        CommandEnvelope envelope,
        out Exception? fault
    )
    {
        try
        {
            fault = null;
            return Dispatch(transaction, records, envelope);
        }
        catch (Exception failure)
            when (failure
                    is ArgumentException
                        or ArithmeticException
                        or FormatException
                        or IndexOutOfRangeException
                        or InvalidCastException
                        or KeyNotFoundException
                        or NotSupportedException
                        or NullReferenceException
                || failure is InvalidOperationException and not ObjectDisposedException
            )
        {
            fault = failure;
            return Reply.Invalid(
                "the command failed with an internal error; nothing was changed. Please report this bug with the daemon's log"
            );
        }
    }

    private static CommandReply Dispatch(StateTransaction transaction, IRecords records, CommandEnvelope envelope) =>
        envelope.CommandCase switch
        {
            Case.BootstrapCluster => ClusterCommands.Apply(transaction, envelope.BootstrapCluster),
            Case.RaiseClusterVersion => ClusterCommands.Apply(transaction, envelope.RaiseClusterVersion),
            Case.BeginEpoch => ClusterCommands.Apply(transaction, envelope.BeginEpoch),
            Case.BeginRestore => RestoreCommands.Apply(transaction, envelope.BeginRestore),
            Case.FinishRestore => RestoreCommands.Finish(transaction),
            Case.SettleDeadTimeout => ClusterCommands.Apply(transaction, envelope.SettleDeadTimeout),
            Case.SetTimeBack => ClusterCommands.Apply(transaction, envelope.SetTimeBack),
            Case.PassTime => Reply.Ok(),
            Case.SetNetwork => NetworkCommands.Apply(transaction, envelope.SetNetwork),
            Case.SetStandbySync => StandbySyncCommand.Apply(transaction, envelope.SetStandbySync),
            Case.SetNetworkKey => NetworkCommands.Apply(transaction, envelope.SetNetworkKey),
            Case.ReplaceKeys => KeyCommands.Apply(transaction, envelope.ReplaceKeys),
            Case.ConfirmKeyStage => KeyCommands.Apply(transaction, envelope.ConfirmKeyStage),
            Case.FinishKeyStage => KeyCommands.Apply(transaction, envelope.FinishKeyStage),
            Case.ResealVars => KeyCommands.Apply(transaction, records, envelope.ResealVars),
            Case.SetVars => VarCommands.Apply(transaction, envelope.SetVars),
            Case.DeleteVars => VarCommands.Apply(transaction, envelope.DeleteVars),
            Case.CreateToken => TokenCommands.Apply(transaction, envelope.CreateToken),
            Case.RevokeToken => TokenCommands.Apply(transaction, envelope.RevokeToken),
            Case.CreateGrant => GrantCommands.Apply(transaction, envelope.CreateGrant),
            Case.RevokeGrant => GrantCommands.Apply(transaction, envelope.RevokeGrant),
            Case.AdmitNode => AdmitCommand.Apply(transaction, envelope.AdmitNode),
            Case.RejoinNode => MemberCommands.Apply(transaction, envelope.RejoinNode),
            Case.RecordOldDisk => OldDisks.Apply(transaction, envelope.RecordOldDisk),
            Case.RenewCertificate => MemberCommands.Apply(transaction, envelope.RenewCertificate),
            Case.DismissNode => MemberCommands.Apply(transaction, envelope.DismissNode),
            Case.CommissionNode => NodeCommands.Apply(transaction, envelope.CommissionNode),
            Case.ChangeNodeState => NodeCommands.Apply(transaction, envelope.ChangeNodeState),
            Case.ChangeNodeTags => NodeCommands.Apply(transaction, envelope.ChangeNodeTags),
            Case.RecordSource => MachineCommands.Apply(transaction, envelope.RecordSource),
            Case.RecordTold => NotificationCommand.Apply(transaction, envelope.RecordTold),
            Case.RecordIncidents => IncidentCommand.Apply(transaction, envelope.RecordIncidents),
            Case.RecordAudit => AuditCommands.Apply(transaction, envelope.RecordAudit),
            Case.ExpireAudit => AuditCommands.Apply(transaction, envelope.ExpireAudit),
            Case.ForgetMachine => MachineCommands.Apply(transaction, envelope.ForgetMachine),
            Case.RecordLeader => ClusterCommands.RecordLeader(transaction, envelope.Actor?.Node ?? ""),
            Case.KeepNode => MachineCommands.Apply(transaction, envelope.KeepNode),
            Case.OperateNode => OperateCommand.ApplyForOperator(transaction, envelope.OperateNode),
            Case.ReportNode => NodeCommands.Apply(transaction, envelope.ReportNode),
            Case.PutComponent => ComponentCommands.Apply(transaction, envelope.PutComponent),
            Case.ChangeComponent => ComponentCommands.Apply(transaction, envelope.ChangeComponent),
            Case.DeleteComponent => ComponentCommands.Apply(transaction, envelope.DeleteComponent),
            Case.DeleteNamespace => NamespaceCommands.Apply(transaction, envelope.DeleteNamespace),
            Case.ForgetPurged => ForgetPurgedCommand.Apply(transaction, records, envelope.ForgetPurged),
            Case.CorrectBackups => CorrectBackupsCommand.Apply(transaction, envelope.CorrectBackups),
            Case.Decide => DecideCommand.Apply(transaction, envelope.Decide),
            Case.RecordStatuses => StatusCommands.Apply(transaction, envelope.RecordStatuses),
            Case.SetGrace => StatusCommands.Apply(transaction, envelope.SetGrace),
            Case.ChangePromiseGroups => PromiseGroupCommand.Apply(transaction, envelope.ChangePromiseGroups),
            Case.SetLongLeases => LongLeaseCommand.Apply(transaction, envelope.SetLongLeases),
            Case.PutJob => JobCommand.Apply(transaction, records, envelope.PutJob),
            Case.StartJobs => JobCommand.Apply(transaction, records, envelope.StartJobs),
            Case.AddUsers => UserCommands.Apply(transaction, records, envelope.AddUsers),
            Case.RemoveUsers => UserCommands.Apply(transaction, records, envelope.RemoveUsers),
            Case.ReplicateUser => UserReplicaCommand.Apply(transaction, records, envelope.ReplicateUser),
            _ => Reply.Invalid("the entry contains no command that this version supports; nothing was changed"),
        };

    /// <summary>
    /// Returns the actor (the account or node that issued the command). If the previous command had the same actor, that object
    /// is reused. This saves memory, because every variable and event references an actor.
    /// </summary>
    private static Actor ActorOf(CommandEnvelope envelope, Actor last)
    {
        var node = Clip.To(envelope.Actor?.Node ?? "", Names.MaxName);
        var actor = new Actor(node == last.Node ? last.Node : node, envelope.Actor?.Uid ?? -1, envelope.Actor?.Pid ?? 0);
        return actor == last ? last : actor;
    }

    private Outcome Unchanged(ClusterState state, LogIndex index, CommandReply reply)
    {
        if (reply.Index == 0)
        {
            reply.Index = index.Value;
        }

        _changes.Clear();
        return new Outcome(reply, state, _changes, null);
    }
}

/// <summary>
/// The result of applying a command: the reply, the new state, and the changed database rows, including the rows of new events.
/// </summary>
/// <param name="Changes">The database rows that the command changed. Valid only until the next command is applied.</param>
/// <param name="Remembered">The request id under which the reply is saved, so that a retry can be recognized.</param>
/// <param name="Fault">The unexpected exception (a bug) that made the command fail, if any.</param>
public readonly record struct Outcome(
    CommandReply Reply,
    ClusterState After,
    RowChanges Changes,
    RequestId? Remembered,
    Exception? Fault = null
);
