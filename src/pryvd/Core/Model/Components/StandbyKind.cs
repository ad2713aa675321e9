namespace Pryvd.Model.Components;

/// <summary>The kinds of continuous standby, from the weakest to the strongest.</summary>
internal enum StandbyKind
{
    None,

    /// <summary>A mirror for which nothing waits. It is never in sync, needs no lease, and takes over only when told to.</summary>
    Copy,

    /// <summary>A mirror that has every confirmed write, and takes over by itself.</summary>
    Failover,
}
