using System.Collections.Immutable;
using Pryvd.Model.Receivers;

namespace Pryvd.Model.Rows;

/// <summary>A row of table told, which holds the notification state, keyed by receiver name.</summary>
public static class ToldRow
{
    public static byte[] Write(Told told) => new CanonicalJson()
        .Text("receiver", told.Receiver)
        .OptionalText("problem", told.Problem)
        .OptionalNumber("sent_ms", told.SentMs)
        .OptionalNumber("pause_ms", told.PauseMs)
        .Objects("open", told.Open.Select(item => new CanonicalJson().Text("key", item.Key).Number("since_ms", item.Value.SinceMs).Flag("told", item.Value.IsTold)))
        .End();

    public static Told Read(string key, string json) => RowReader.Read(key, json, row => new Told(
        row.Text("receiver"),
        row.OptionalText("problem"),
        row.OptionalNumber("sent_ms"),
        (int)row.OptionalNumber("pause_ms"),
        row.Objects("open", item => KeyValuePair.Create(item.Text("key"), new OpenMatter(item.Number("since_ms"), item.Flag("told")))).ToImmutableSortedDictionary(StringComparer.Ordinal)));
}
