using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Records the start, the end and the acknowledgement of alerts.</summary>
internal static class IncidentCommand
{
    public static CommandReply Apply(StateTransaction transaction, RecordIncidents command)
    {
        if (!command.Put.All(IsValid))
        {
            return Reply.Invalid($"an incident needs a key of at most {Notice.MaxKey} characters, a code and valid times");
        }

        foreach (var id in command.Remove)
        {
            transaction.Remove(Tables.Incidents, transaction.State.Incidents.GetValueOrDefault(id));
        }

        foreach (var record in command.Put)
        {
            Put(transaction, record);
        }

        return transaction.State.Incidents.Count > Incident.MaxCount
            ? Reply.Conflict($"at most {Incident.MaxCount} incidents can be recorded")
            : Reply.Ok();
    }

    public static IncidentRecord ToRecord(Incident incident, bool acknowledge = false) =>
        new()
        {
            Key = incident.Key,
            Code = incident.Code,
            Text = incident.Text,
            Critical = incident.IsCritical,
            SinceMs = incident.SinceMs,
            EndedMs = incident.EndedMs,
            Acknowledge = acknowledge,
        };

    private static bool IsValid(IncidentRecord record) =>
        record.Key.Length is > 0 and <= Notice.MaxKey
        && Names.IsKey(record.Code)
        && record is { SinceMs: >= 0 and <= Limits.MaxTimeMs, EndedMs: >= 0 and <= Limits.MaxTimeMs };

    /// <summary>
    /// Stores an incident, which is one occurrence of an alert. The leader's report and an operator's acknowledgement may arrive
    /// in either order, and neither overwrites the other.
    /// </summary>
    private static void Put(StateTransaction transaction, IncidentRecord record)
    {
        var text = Clip.To(record.Text, Incident.MaxTextLength);
        var incident = new Incident(record.Key, record.Code, text, record.Critical, record.SinceMs) { EndedMs = record.EndedMs };
        var old = transaction.State.Incidents.GetValueOrDefault(incident.Id);
        if (!record.Acknowledge)
        {
            transaction.Put(Tables.Incidents, incident with { AcknowledgedMs = old?.AcknowledgedMs ?? 0 });
        }
        else if (old is not { AcknowledgedMs: > 0 })
        {
            transaction.Put(Tables.Incidents, (old ?? incident) with { AcknowledgedMs = transaction.TimeMs });
            var details = new CanonicalJson().Text("code", record.Code).Text("text", text).EndText();
            transaction.Emit("alert.acknowledged", Notice.SubjectOf(record.Key), "", details);
        }
    }
}
