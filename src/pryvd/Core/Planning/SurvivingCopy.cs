namespace Pryvd.Planning;

/// <summary>The kinds of copies that outlast a machine.</summary>
public enum SurvivingCopy
{
    None,
    Backup,

    /// <summary>A backup and the database's log since then.</summary>
    Archive,

    /// <summary>A standby that lacks the writes since its last sync.</summary>
    Standby,

    /// <summary>A standby that has every flushed write.</summary>
    Mirror,
    Replica,
}
