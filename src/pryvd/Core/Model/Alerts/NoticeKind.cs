namespace Pryvd.Model.Alerts;

/// <summary>
/// The category of an alert. Operators use the category names to choose which notification receiver gets which alerts.
/// </summary>
public enum NoticeKind
{
    /// <summary>Alerts about the cluster as a whole, such as its voters, leader or settings.</summary>
    Cluster,

    /// <summary>Alerts about a dead node, and about anything that cannot continue until that node returns.</summary>
    Node,

    /// <summary>Alerts about an instance that is not running correctly.</summary>
    Instance,

    Update,

    /// <summary>Alerts about a run of a component that has a cron schedule.</summary>
    Run,

    Job,

    Backup,

    Standby,

    Disk,

    Certificate,

    Reboot,

    /// <summary>Alerts about programs on a machine that pryvd does not manage, or about a source for machine discovery.</summary>
    Machine,

    /// <summary>Alerts about notifications that cannot be delivered.</summary>
    Message,
}

public static class NoticeKinds
{
    public static readonly IReadOnlyList<string> AllNames =
    [
        .. Enum.GetNames<NoticeKind>().Select(name => name.ToLowerInvariant()),
    ];

    public static string Word(this NoticeKind kind) => AllNames[(int)kind];
}
