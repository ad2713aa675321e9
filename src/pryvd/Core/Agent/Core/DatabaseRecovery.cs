namespace Pryvd.Agent.Core;

/// <summary>Why a database that listens still refuses its clients.</summary>
public enum DatabaseRecovery
{
    None,

    /// <summary>It checks its files and replays its log, which can take minutes.</summary>
    Replaying,

    /// <summary>It writes the result, which often takes no longer than the start of a client.</summary>
    Ending,
}
