using Pryv.V1;
using Pryvd.Alerts;
using Pryvd.Model;
using Pryvd.Model.Alerts;

namespace Pryvd.Api;

/// <summary>Converts alerts and incidents to API messages.</summary>
internal static class AlertMessages
{
    private const int MaxInstances = 100;

    public static Need ToProto(Notice notice) =>
        new()
        {
            Code = notice.Code.Name,
            Kind = notice.Kind.Word(),
            Subject = notice.Subject,
            Text = notice.Text,
            Outage = notice.IsOutage,
            Passing = notice.IsTransient,
            Severity = notice.Severity.Word(),
            SinceMs = notice.SinceMs,
            Effect = notice.Effect,
            Command = notice.Command,
            Instances = { notice.Instances.Take(MaxInstances).Select(instance => instance.ToString()) },
            FailoverMs = notice.FailoverMs,
            Loss = notice.Code.IsLoss,
            Acceptable = AcceptedAlerts.Codes.Contains(notice.Code.Name),
        };

    /// <summary>Returns null if this pryvd version does not know the incident's code.</summary>
    public static Need? ToProto(ClusterState state, Incident incident)
    {
        if (FailoverReports.ToNotice(state, incident) is not { } notice)
        {
            return null;
        }

        var message = ToProto(notice);
        message.EndedMs = incident.IsLoss ? incident.AcknowledgedMs : incident.EndedMs;
        return message;
    }
}
