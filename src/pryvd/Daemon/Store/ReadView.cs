using System.Globalization;
using Pryv.Consensus;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Projects;
using Pryvd.Model.Rows;

namespace Pryvd.Store;

/// <summary>
/// A consistent view of the cluster state at one applied log index. In-memory data, including the newest events, is read
/// directly. Older events and history are read from disk, and rows written after that log index are skipped.
/// </summary>
public sealed class ReadView
{
    /// <summary>Maximum number of items that one call returns.</summary>
    public const int MaxPage = 10_000;

    private const string Version = "SELECT key, value FROM var_history WHERE key = ?1";

    private readonly StateStore _store;
    private readonly PublishedState _published;

    internal ReadView(StateStore store, PublishedState published)
    {
        _store = store;
        _published = published;
    }

    public LogPosition Position => _published.StoreProgress.Position;

    /// <summary>Cluster, nodes, variables, tokens and settings, held in memory.</summary>
    public ClusterState State => _published.State;

    /// <summary>The position just after the latest event. A watch that starts here neither misses nor repeats an event.</summary>
    public EventPosition Now => EventPosition.EndOf(State.Cluster?.Epoch ?? Epoch.First, Position.Index);

    /// <summary>Whether events after the position have already been pruned, so that resuming from it would leave a gap.</summary>
    public bool HasGapAfter(EventPosition position) => position < State.EventsPrunedTo;

    /// <summary>
    /// Like <see cref="HasGapAfter"/>, but also detects events that were pruned from disk after this view was created. Call this
    /// after reading the events.
    /// </summary>
    public bool HasLostAfter(EventPosition position) =>
        HasGapAfter(position) || position < _store.ReadRows(AppliedRow.Read).StoreProgress.EventsPrunedTo;

    public bool IsRevoked(string serial) => State.Revoked.ContainsKey(serial.ToLowerInvariant());

    /// <summary>Returns a page of variables.</summary>
    /// <param name="scope">Null for all scopes.</param>
    /// <param name="after">The token from the previous page, or empty.</param>
    public VarPage Vars(VarScope? scope, string prefix, string after, int limit, Func<ExtraVar, bool>? includes = null)
    {
        var bound = Math.Clamp(limit, 1, MaxPage);
        var all = scope is { } one ? State.Vars.InScope(one) : State.Vars.All();
        var rest = VarName.TryParse(after, out var last) ? all.SkipWhile(item => item.Name.CompareTo(last) <= 0) : all;
        rest = includes is null ? rest : rest.Where(includes);
        var page = rest.Where(item => item.Name.Key.StartsWith(prefix, StringComparison.Ordinal)).Take(bound + 1).ToList();
        return page.Count > bound ? new VarPage(page[..bound], page[bound - 1].Name.ToString()) : new VarPage(page, "");
    }

    /// <summary>
    /// Whether a variable is a secret, or was one when it was deleted. Such a variable stays secret when it is set again.
    /// </summary>
    public bool IsSecret(VarName name) =>
        State.Vars.FindAny(name) is { } now && (now.IsSecret || (now.Deleted && WasSecret(now)));

    /// <summary>
    /// Returns the retained versions of a variable, newest first. If a version is secret, the values of all older versions are
    /// masked too.
    /// </summary>
    /// <param name="revealSecrets">Disables the masking. The result must then not be shown to users.</param>
    public IReadOnlyList<ExtraVar> VarHistory(VarName name, bool revealSecrets = false)
    {
        if (State.Vars.FindAny(name) is not { } newest)
        {
            return [];
        }

        _store.Flush();
        return _store.ReadRows(database =>
        {
            using var history = database.PrepareOnce(Version);
            var buffer = new char[RowKey.BufferLength];
            var found = new List<ExtraVar>();
            var isSecret = false;
            for (var version = newest.Version; version >= newest.OldestVersion; version--)
            {
                // Skip versions that were written after this view was created. The version number alone does not show this,
                // because a variable that is pruned and recreated reuses its version numbers.
                if (
                    Find(history, VarRow.HistoryKey(name, version, buffer).ToString()) is { } item
                    && item.Index <= Position.Index
                )
                {
                    found.Add(isSecret && !revealSecrets ? item.Concealed : item);
                    isSecret |= item.IsSecret;
                }
            }

            return found;
        });
    }

    /// <summary>
    /// Visits the retained versions of all secrets until the visitor returns false. The rows may be newer than this view.
    /// </summary>
    internal void VisitSecrets(Func<ExtraVar, bool> visit)
    {
        _store.Flush();
        _store.ReadRows(database =>
        {
            using var rows = database.PrepareOnce(
                "SELECT key, value FROM var_history WHERE json_extract(value, '$.sealed') IS NOT NULL"
            );
            var wantsMore = true;
            while (wantsMore && rows.Step())
            {
                wantsMore = visit(VarRow.ReadVersion(rows.Text(0), rows.Text(1)));
            }

            return wantsMore;
        });
    }

    /// <summary>Returns the retained state changes of a node, newest first.</summary>
    public IReadOnlyList<NodeTransition> NodeHistory(NodeId node) =>
        NodeHistoryOnDisk(node).Where(item => item.Index <= Position.Index).ToList();

    /// <summary>
    /// Returns the variables that apply to a component on a node, including those of the node's group. If no active node has this
    /// name, uses the group that was registered for the name in advance.
    /// </summary>
    public IReadOnlyList<ResolvedVar> Resolve(string node, string component)
    {
        var group = State.Nodes.FindActive(node)?.Group ?? State.Commissioned.GetValueOrDefault(node)?.Group ?? "";
        component = Project.NameOf(State.Running, component);
        var original = Model.Components.Clones.OriginalOf(State, component);
        IReadOnlyList<ExtraVar> ofClone = original == component ? [] : [.. State.Vars.InScope(VarScope.ForComponent(component))];
        return VarResolution.Resolve(State.Vars, node, group, original, ofClone);
    }

    /// <summary>Returns the events after a position, oldest first.</summary>
    /// <param name="subjectPrefix">Prefix of the object that the event is about, such as a node or variable; empty for all
    /// events.</param>
    public EventPage EventsAfter(EventPosition after, string subjectPrefix, int limit)
    {
        var bound = Math.Clamp(limit, 1, MaxPage);
        var found = new List<Event>();
        if (after < EventPosition.EndOf(Now.Epoch, _published.Events.OnDisk))
        {
            found.AddRange(EventsOnDisk("ASC", after, Now, subjectPrefix, bound));
        }

        foreach (var item in _published.Events.Items)
        {
            if (found.Count < bound && item.Position > after && IsRetainedMatch(item, subjectPrefix))
            {
                found.Add(item);
            }
        }

        return new EventPage(found.ConvertAll(Concealed), found.Count == bound ? found[^1].Position : Max(after, Now));
    }

    /// <summary>Returns the newest events, in chronological order.</summary>
    /// <param name="before">Only events before this position count.</param>
    public EventPage NewestEvents(string subjectPrefix, int limit, EventPosition? before = null)
    {
        var end = before ?? Now;
        var bound = Math.Clamp(limit, 1, MaxPage);
        var found = new List<Event>();
        for (var items = _published.Events.Items; items.Length > 0 && found.Count < bound; items = items[..^1])
        {
            if ((before is null || items[^1].Position < end) && IsRetainedMatch(items[^1], subjectPrefix))
            {
                found.Add(items[^1]);
            }
        }

        if (found.Count < bound)
        {
            found.AddRange(EventsOnDisk("DESC", EventPosition.Zero, end, subjectPrefix, bound - found.Count));
        }

        found.Reverse();
        return new EventPage(found.ConvertAll(Concealed), Now);
    }

    /// <summary>Returns the position of the oldest retained event, or null if there is none.</summary>
    public EventPosition? OldestEvent() => EventsAfter(EventPosition.Zero, "", 1).Events.FirstOrDefault()?.Position;

    private static EventPosition Max(EventPosition left, EventPosition right) => left > right ? left : right;

    /// <summary>Masks the values in an event if the variable is now a secret, or was a secret when it was deleted.</summary>
    private Event Concealed(Event item) =>
        item.About.Variable is { } name
        && State.Vars.FindAny(name) is { } now
        && now.Index >= item.Position.Index
        && IsSecret(name)
            ? item with
            {
                OldValue = Mask(item.OldValue),
                NewValue = Mask(item.NewValue),
            }
            : item;

    private static Utf8Text Mask(Utf8Text value) => value.Bytes.Length == 0 ? value : ExtraVar.MaskText;

    private bool WasSecret(ExtraVar deleted)
    {
        var key = VarRow.HistoryKey(deleted.Name, deleted.Version - 1, new char[RowKey.BufferLength]).ToString();
        var row = _store.FindRow(Tables.VarHistory, key, database =>
        {
            using var history = database.PrepareOnce(Version);
            return ReadAll(history.Bind(1, key), (_, json) => json).FirstOrDefault();
        });
        return row is not null && VarRow.ReadVersion(key, row).IsSecret;
    }

    private bool IsRetainedMatch(Event item, string subjectPrefix) =>
        item.Position > State.EventsPrunedTo && item.About.StartsWith(subjectPrefix);

    /// <summary>Reads older events from disk, because they are no longer in memory.</summary>
    private List<Event> EventsOnDisk(
        string direction,
        EventPosition after,
        EventPosition before,
        string subjectPrefix,
        int limit
    ) =>
        _store.ReadRows(database =>
        {
            using var rows = database.PrepareOnce(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"SELECT key, value FROM events WHERE key > ?1 AND key < ?2 AND (?3 = '' OR "
                        + $"substr({Schema.EventSubject}, 1, length(?3)) = ?3) ORDER BY key {direction} LIMIT {limit}"
                )
            );
            var end = _published.Events.Items is [var first, ..] ? first.Position : Now;
            end = before < end ? before : end;
            using var history = database.PrepareOnce(Version);
            return ReadAll(
                rows.Bind(1, Max(after, State.EventsPrunedTo).SortKey()).Bind(2, end.SortKey()).Bind(3, subjectPrefix),
                (key, json) =>
                    EventRow.Read(key, json, (version, at) => EventValue.OfVersion(version, at, sought => Find(history, sought)))
            );
        });

    private static ExtraVar? Find(Statement history, string key) =>
        ReadAll(history.Bind(1, key), VarRow.ReadVersion).FirstOrDefault();

    private List<NodeTransition> NodeHistoryOnDisk(NodeId node)
    {
        _store.Flush();
        return _store.ReadRows(database =>
        {
            // Keys have the form NODE:NUMBER. In ASCII, ';' follows ':', so all of a node's keys sort before "NODE;".
            using var rows = database.PrepareOnce(
                "SELECT key, value FROM node_history WHERE key > ?1 AND key < ?2 ORDER BY key DESC"
            );
            return ReadAll(rows.Bind(1, node.Value + ":").Bind(2, node.Value + ";"), NodeHistoryRow.Read);
        });
    }

    private static List<T> ReadAll<T>(Statement rows, Func<string, string, T> read)
    {
        var found = new List<T>();
        while (rows.Step())
        {
            found.Add(read(rows.Text(0), rows.Text(1)));
        }

        return found;
    }
}

/// <summary>A page of variables, sorted by name.</summary>
/// <param name="NextToken">The token for the next page; empty on the last page.</param>
public sealed record VarPage(IReadOnlyList<ExtraVar> Vars, string NextToken);

/// <summary>A page of events, in chronological order.</summary>
/// <param name="Next">The position to resume from. No matching event lies between the page's last event and this
/// position.</param>
public sealed record EventPage(IReadOnlyList<Event> Events, EventPosition Next);
