namespace Pryvd.Model.Components;

/// <summary>The outcome of a component version.</summary>
public enum VersionOutcome
{
    /// <summary>The outcome is not known: the version is the current one, or it was replaced before it ran.</summary>
    Open,

    /// <summary>This component version has run and was healthy.</summary>
    Ran,

    /// <summary>The update to this version failed and was rolled back.</summary>
    Failed,
}

/// <summary>An entry in a component's version history.</summary>
public sealed record ComponentVersion
{
    public required string Component { get; init; }

    public required long Version { get; init; }

    /// <summary>The spec as canonical JSON, as in <see cref="Component.SpecJson"/>.</summary>
    public required string SpecJson { get; init; }

    /// <summary>Cluster time at which the version was submitted, or 0 if that was before version history was recorded.</summary>
    public required long TimeMs { get; init; }

    /// <summary>The author of the version. The node name is empty if the version predates the version history.</summary>
    public required Actor Actor { get; init; }

    public required string Cause { get; init; }

    /// <summary>The cause without the name of a credential or an HTTP token, which precedes it for a remote caller.</summary>
    internal string Request => Cause.Split(": ", 2)[^1];

    internal bool IsApply => Request == RestorePoints.ApplyCause;

    /// <summary>Whether a user has rolled back to an earlier version.</summary>
    internal bool IsRollback => Request.StartsWith(RestorePoints.RollbackCause, StringComparison.Ordinal);

    /// <summary>Whether an operator has changed only a count, without a file.</summary>
    internal bool IsScale { get; init; }

    /// <summary>The git commit from which a follower has deployed the version, or empty.</summary>
    public string Commit { get; init; } = "";

    public VersionOutcome Outcome { get; init; } = VersionOutcome.Open;

    /// <summary>The reason why the version failed.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The time of the restore point that was taken when the next update stopped this version, or 0.</summary>
    public long EndedMs { get; init; }

    /// <summary>The spec of this version. It is parsed on first use, because most versions are never read again.</summary>
    public ComponentSpec Spec => field ??= Components.SpecJson.Read(SpecJson);
}
