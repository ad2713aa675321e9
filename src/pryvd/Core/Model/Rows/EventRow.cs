using Pryv.Consensus;

namespace Pryvd.Model.Rows;

/// <summary>
/// Serializes a row of the 'events' table, keyed by the sortable form of the event's position. The position is stored only in the
/// key.
/// </summary>
public static class EventRow
{
    /// <summary>The returned bytes are valid until the scratch writer is reused.</summary>
    public static ReadOnlySpan<byte> Write(Event item, CanonicalJson scratch) =>
        WriteHeader(item, scratch).Text("subject", item.Subject).Json("old", item.OldValue).Json("new", item.NewValue).Close();

    /// <summary>
    /// Serializes the event that records a change of a variable. The row does not contain the variable's name or values. It
    /// stores only a key into the variable history table, which has them.
    /// </summary>
    /// <param name="history">The history table key of the variable's new version.</param>
    public static ReadOnlySpan<byte> Write(Event item, ReadOnlySpan<char> history, CanonicalJson scratch) =>
        WriteHeader(item, scratch).Text("history", history).Close();

    /// <summary>Parses a row.</summary>
    /// <param name="valuesOf">
    /// Looks up the old and new value of a changed variable. Its arguments are a key in the variable history table and the
    /// event's log index.
    /// </param>
    public static Event Read(string key, string json, Func<string, LogIndex, (Utf8Text Old, Utf8Text New)> valuesOf) =>
        RowReader.Read(key, json, row =>
        {
            var position = EventPosition.TryParse(key, out var found)
                ? found
                : throw new FormatException("its key is not an event position");
            var history = row.OptionalText("history");
            var (old, @new) =
                history.Length > 0
                    ? valuesOf(history, position.Index)
                    : (Utf8Text.From(row.Json("old")), Utf8Text.From(row.Json("new")));
            var subject = history.Length > 0 ? SubjectOf(history) : new EventSubject(row.Text("subject"));
            return new Event(
                position,
                row.Number("time_ms"),
                row.Actor("actor"),
                row.Text("kind"),
                subject,
                old,
                @new,
                row.Text("cause")
            );
        });

    /// <summary>Extracts the variable's name from the key of a row in the variable history table.</summary>
    /// <param name="history">A key of the form <c>VERSION:SCOPE:KEY</c>.</param>
    private static EventSubject SubjectOf(string history) =>
        VarName.TryParse(history[(history.IndexOf(':') + 1)..], out var name)
            ? new EventSubject(name)
            : throw new FormatException("its history key has no variable name");

    private static CanonicalJson WriteHeader(Event item, CanonicalJson scratch) =>
        scratch
            .Clear()
            .Number("time_ms", item.TimeMs)
            .Actor("actor", item.Actor)
            .Text("kind", item.Kind)
            .Text("cause", item.Cause);
}
