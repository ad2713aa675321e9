using Pryvd.Model.Alerts;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the alert history (the 'incidents' table), keyed by start time and alert key.</summary>
public static class IncidentRow
{
    public static byte[] Write(Incident incident) =>
        new CanonicalJson()
            .Text("key", incident.Key)
            .Text("code", incident.Code)
            .Text("text", incident.Text)
            .Flag("critical", incident.IsCritical)
            .Number("since_ms", incident.SinceMs)
            .OptionalNumber("ended_ms", incident.EndedMs)
            .OptionalNumber("acknowledged_ms", incident.AcknowledgedMs)
            .End();

    public static Incident Read(string key, string json) =>
        RowReader.Read(key, json, row => new Incident(
            row.Text("key"),
            row.Text("code"),
            row.Text("text"),
            row.Flag("critical"),
            row.Number("since_ms")
        )
        {
            EndedMs = row.OptionalNumber("ended_ms"),
            AcknowledgedMs = row.OptionalNumber("acknowledged_ms"),
        });
}
