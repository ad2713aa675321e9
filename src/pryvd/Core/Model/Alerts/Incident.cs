using System.Globalization;

namespace Pryvd.Model.Alerts;

/// <summary>
/// One occurrence of an alert, recorded by the leader. All nodes read the alert's start time from this record, which is kept
/// after the alert ends.
/// </summary>
/// <param name="Key">The alert's <see cref="Notice.Key"/>.</param>
/// <param name="Code">The name of the alert code that applied when the incident was most severe.</param>
/// <param name="Text">The alert text from when the incident was most severe.</param>
public sealed record Incident(string Key, string Code, string Text, bool IsCritical, long SinceMs)
{
    /// <summary>Maximum number of stored incidents.</summary>
    public const int MaxCount = 1_000;

    public const int MaxTextLength = 1_000;

    /// <summary>Cluster time at which the alert was last seen, or 0 while the incident is open.</summary>
    public long EndedMs { get; init; }

    /// <summary>Cluster time at which an operator acknowledged the incident, or 0.</summary>
    public long AcknowledgedMs { get; init; }

    public string Id => string.Create(CultureInfo.InvariantCulture, $"{SinceMs:D15} {Key}");

    public bool IsLoss => AlertCode.Find(Code)?.IsLoss == true;

    /// <summary>Whether the incident is the report of a failover, which is recorded only when the failover is over.</summary>
    internal bool IsFailover => Code == AlertCode.FailedOver.Name;

    /// <summary>Whether the incident is no alert, but a report that is sent once.</summary>
    internal bool IsReport => IsFailover || Code == AlertCode.MaintenanceReport.Name || Code == AlertCode.GitDeployReport.Name;

    /// <summary>
    /// Whether the incident is still open. A data-loss incident stays open until it is acknowledged. Any other incident closes
    /// when its alert ends.
    /// </summary>
    public bool IsOpen => IsLoss ? AcknowledgedMs == 0 : EndedMs == 0;

    public static Incident From(Notice notice, long sinceMs) =>
        new(notice.Key, notice.Code.Name, Clip.AtWord(notice.Text, MaxTextLength), notice.IsCritical, sinceMs);

    /// <summary>Returns the alert as it was recorded, or null if this release does not know its code.</summary>
    public Notice? ToNotice() =>
        AlertCode.Find(Code) is { } code
            ? new Notice(code, Notice.SubjectOf(Key), Text)
            {
                SinceMs = SinceMs,
                Severity = this switch
                {
                    { IsCritical: true } => AlertSeverity.Critical,
                    { IsReport: true } => AlertSeverity.Info,
                    _ => AlertSeverity.Warning,
                },
            }
            : null;
}
