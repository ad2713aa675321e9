using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Commands;

/// <summary>
/// The changes of one command: the new state so far, and the rows to write. If the command is rejected halfway, the transaction
/// is discarded and nothing changes.
/// </summary>
internal sealed partial class StateTransaction
{
    private readonly RowChanges _changes;

    /// <param name="changes">Collects the rows. Its previous content is cleared.</param>
    public StateTransaction(ClusterState state, LogIndex index, Actor actor, string cause, RowChanges changes)
    {
        _changes = changes;
        _changes.Clear();
        State = state;
        Index = index;
        Actor = actor;
        Cause = Clip.To(cause, Limits.CauseCharacters);
    }

    public ClusterState State { get; private set; }

    public LogIndex Index { get; }

    public long TimeMs => State.TimeMs;

    public Actor Actor { get; }

    public string Cause { get; }

    /// <summary>Number of events that this command has emitted so far.</summary>
    public int EventCount { get; private set; }

    /// <summary>The id of the request for which this command stored a reply, or null if the command had no request id.</summary>
    public RequestId? Remembered { get; private set; }

    public void SetTimeBack(long timeMs) => State = State with { TimeMs = timeMs };

    /// <summary>
    /// Writes a row and updates the in-memory state. Components have their own overload, because other rows depend on them.
    /// </summary>
    public void Put<T>(Table<T> table, T item) => State = table.Put(State, item, _changes);

    /// <summary>Removes a row. Nodes and components have their own overloads.</summary>
    /// <param name="item">If null, nothing is removed.</param>
    public void Remove<T>(Table<T> table, T? item) => State = item is null ? State : table.Remove(State, item, _changes);

    public void Remove(Node node)
    {
        Remove(Tables.Nodes, node);
        RemoveGrace(node.Id);
        for (var number = Math.Max(1, node.Transitions - Node.MaxTransitions + 1); number <= node.Transitions; number++)
        {
            _changes.Delete(Tables.NodeHistory, NodeHistoryRow.Key(node.Id, number));
        }
    }

    public void Put(NodeTransition transition)
    {
        var key = NodeHistoryRow.Key(transition.Node, transition.Number);
        _changes.Put(Tables.NodeHistory, key, NodeHistoryRow.Write(transition), isNew: true);
        if (transition.Number > Node.MaxTransitions)
        {
            var oldest = NodeHistoryRow.Key(transition.Node, transition.Number - Node.MaxTransitions);
            _changes.Delete(Tables.NodeHistory, oldest);
        }
    }

    /// <summary>Writes a variable. A new version is also added to its history.</summary>
    public void Put(ExtraVar item, bool isNewVersion)
    {
        State = State with { Vars = State.Vars.Put(item) };
        var row = VarRow.Write(item, _changes.Scratch);
        Span<char> buffer = stackalloc char[RowKey.BufferLength];
        _changes.Put(Tables.Vars, VarRow.Key(item.Name, buffer), row, isNew: false);
        if (isNewVersion)
        {
            _changes.Put(Tables.VarHistory, VarRow.HistoryKey(item.Name, item.Version, buffer), row, isNew: true);
        }
    }

    public void Remove(ExtraVar item)
    {
        State = State with { Vars = State.Vars.Remove(item) };
        _changes.Delete(Tables.Vars, VarRow.Key(item.Name, stackalloc char[RowKey.BufferLength]));
    }

    public void ReplaceVersion(ExtraVar item) =>
        _changes.Put(
            Tables.VarHistory,
            VarRow.HistoryKey(item.Name, item.Version, stackalloc char[RowKey.BufferLength]),
            VarRow.Write(item, _changes.Scratch),
            isNew: false
        );

    public void RemoveVersion(VarName name, long version) =>
        _changes.Delete(Tables.VarHistory, VarRow.HistoryKey(name, version, stackalloc char[RowKey.BufferLength]));

    /// <summary>
    /// Reloads the cluster settings from the variables. If the timeout for declaring a node dead was lowered, the old value is
    /// also stored, because nodes may still hold leases that are based on it.
    /// </summary>
    public void UseSettingsFromVars()
    {
        var before = State.Settings.DeadTimeoutMs;
        State = State with { Settings = Settings.From(State.Vars) };
        if (before > State.Settings.DeadTimeoutMs && State.Cluster is { } cluster && before > cluster.PreviousDeadTimeoutMs)
        {
            Put(Tables.Cluster, cluster with { PreviousDeadTimeoutMs = before });
        }
    }

    /// <summary>
    /// Stores the current time as the last backup time of an instance, of the cluster state, or of the backup schedule. If the
    /// table is full, its oldest entry is dropped; that entry normally belongs to a removed instance.
    /// </summary>
    public void PutBackup(string subject, long? timeMs = null)
    {
        Put(Tables.Backups, KeyValuePair.Create(subject, timeMs ?? TimeMs));
        var timesPerSubject = State.Cluster is { ClusterVersion: >= FeatureVersions.BackupDataTime } ? 2 : 1;
        if (State.Backups.Count > Limits.Backups * timesPerSubject)
        {
            Remove(Tables.Backups, State.Backups.MinBy(item => item.Value));
        }
    }

    /// <summary>Emits an event about a change. The old and new values are JSON text or empty.</summary>
    /// <param name="cause">The reason to record in the event, or null to use the reason given in the command.</param>
    public void Emit(string kind, string subject, string old, string @new, string? cause = null)
    {
        var item = NextEvent(kind, new EventSubject(subject), Utf8Text.From(old), Utf8Text.From(@new)) with
        {
            Cause = cause ?? Cause,
        };
        Put(item, EventRow.Write(item, _changes.Scratch));
    }

    /// <summary>Emits an event about a variable's new version.</summary>
    public void Emit(string kind, ExtraVar? old, ExtraVar @new)
    {
        var item = NextEvent(kind, new EventSubject(@new.Name), old?.DisplayValue ?? default, @new.DisplayValue);
        Put(
            item,
            EventRow.Write(
                item,
                VarRow.HistoryKey(@new.Name, @new.Version, stackalloc char[RowKey.BufferLength]),
                _changes.Scratch
            )
        );
    }

    private Event NextEvent(string kind, EventSubject subject, Utf8Text old, Utf8Text @new)
    {
        var position = new EventPosition(State.Cluster?.Epoch ?? Epoch.First, Index, ++EventCount);
        return new Event(position, TimeMs, Actor, kind, subject, EventValue.From(old), EventValue.From(@new), Cause);
    }

    private void Put(Event item, ReadOnlySpan<byte> row) =>
        _changes.Put(Tables.Events, item.Position.SortKey(stackalloc char[RowKey.BufferLength]), row, isNew: true, item);

    public void DeleteEvent(EventPosition position)
    {
        State = State with { EventsPrunedTo = position };
        _changes.Delete(Tables.Events, position.SortKey(stackalloc char[RowKey.BufferLength]));
    }

    public void PutAudit(string key, AuditEntry entry) => _changes.Put(Tables.Audit, key, AuditRow.Write(entry), isNew: true);

    public void DeleteAudit(string key) => _changes.Delete(Tables.Audit, key);

    public void StoreReply(RequestId id, CommandReply reply)
    {
        Remembered = id;
        _changes.Put(
            Tables.Requests,
            RequestRow.Key(id, stackalloc char[RowKey.BufferLength]),
            RequestRow.Write(reply, _changes.Scratch),
            isNew: true
        );
    }

    public void DeleteReply(RequestId id) =>
        _changes.Delete(Tables.Requests, RequestRow.Key(id, stackalloc char[RowKey.BufferLength]));
}
