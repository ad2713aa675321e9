namespace Pryvd.Model.Alerts;

/// <summary>The category of a notice. Operators use these names to choose which receiver gets which notifications.</summary>
public enum NoticeKind
{
    /// <summary>The cluster as a whole: its voters, its leader, its settings.</summary>
    Cluster,

    /// <summary>A dead node, and anything that is waiting for it.</summary>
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

    /// <summary>Alerts about a machine that runs something the cluster does not manage, or about a discovery source.</summary>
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
