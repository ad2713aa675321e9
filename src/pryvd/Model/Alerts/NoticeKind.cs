namespace Pryvd.Model.Alerts;

/// <summary>The category of an alert. Operators use these names to route notifications to receivers.</summary>
public enum NoticeKind
{
    /// <summary>The cluster as a whole: its voters, its leader, its settings.</summary>
    Cluster,

    /// <summary>Alerts about a dead node and about anything that waits for that node.</summary>
    Node,

    /// <summary>An instance that is not running correctly.</summary>
    Instance,

    Update,

    /// <summary>Alerts about an execution of a scheduled component.</summary>
    Run,

    Job,

    Backup,

    Standby,

    Disk,

    Certificate,

    Reboot,

    /// <summary>Alerts about unmanaged programs on a machine, or about a discovery source.</summary>
    Machine,

    /// <summary>Notifications that cannot be delivered.</summary>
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
