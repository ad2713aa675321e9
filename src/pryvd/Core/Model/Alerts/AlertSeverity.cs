namespace Pryvd.Model.Alerts;

/// <summary>How urgent an alert is. The values are ordered from the worst to the mildest.</summary>
public enum AlertSeverity
{
    /// <summary>A service is down, data was lost, or a configured backup or other safeguard is missing.</summary>
    Critical,

    /// <summary>An operator should act, but the problem can wait until working hours.</summary>
    Warning,

    /// <summary>The alert is shown, but no notification is sent.</summary>
    Info,
}

public static class AlertSeverities
{
    public static string Word(this AlertSeverity severity) => severity.ToString().ToLowerInvariant();
}
