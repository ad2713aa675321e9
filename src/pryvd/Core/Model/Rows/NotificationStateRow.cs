using System.Collections.Immutable;
using Pryvd.Model.Receivers;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'told' table, which stores the notification state, keyed by receiver name.</summary>
public static class NotificationStateRow
{
    public static byte[] Write(NotificationState notifications) =>
        new CanonicalJson()
            .Text("receiver", notifications.Receiver)
            .OptionalText("problem", notifications.Error)
            .OptionalText(
                "fault",
                notifications.RecordedFault == DeliveryFault.None
                    ? ""
                    : Components.ComponentEnumNames.WordOf(notifications.RecordedFault)
            )
            .OptionalNumber("sent_ms", notifications.SentMs)
            .OptionalNumber("pause_ms", notifications.DelayMs)
            .Objects(
                "open",
                notifications.Open.Select(item =>
                    new CanonicalJson()
                        .Text("key", item.Key)
                        .Number("since_ms", item.Value.SinceMs)
                        .Flag("told", item.Value.IsNotified)
                )
            )
            .End();

    public static NotificationState Read(string key, string json) =>
        RowReader.Read(key, json, row => new NotificationState(
            row.Text("receiver"),
            row.OptionalText("problem"),
            row.OptionalNumber("sent_ms"),
            (int)row.OptionalNumber("pause_ms"),
            row.Objects("open", item =>
                    KeyValuePair.Create(item.Text("key"), new OpenAlert(item.Number("since_ms"), item.Flag("told")))
                )
                .ToImmutableSortedDictionary(StringComparer.Ordinal)
        )
        {
            Fault = row.Has("fault") ? row.Choice<DeliveryFault>("fault") : DeliveryFault.None,
        });
}
