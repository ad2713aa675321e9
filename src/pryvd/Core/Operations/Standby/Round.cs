using Pryvd.Model.Components;

namespace Pryvd.Operations;

internal enum RoundKind
{
    Scheduled,

    /// <summary>An update, a job or a failover waits for the round.</summary>
    Urgent,

    /// <summary>The instance's machine is shutting down. The round runs whatever the state of that node and of its jobs.</summary>
    Last,

    /// <summary>Waits for a change of the data, and otherwise advances the standby's time. Any other round replaces it.</summary>
    Watch,
}

/// <summary>An order to bring one standby up to date.</summary>
/// <param name="Number">Tells the rounds of one node apart.</param>
internal sealed record Round(long Number, InstanceId Instance, RoundKind Kind)
{
    /// <summary>Whether the history may get a point afterwards.</summary>
    public bool MayKeepPoint { get; init; }

    /// <summary>Whether a mirror has the instance's node confirm its data, stores its status, and thins its history.</summary>
    public bool Confirms { get; init; }

    /// <summary>Whether a mirror's first copy may still wait for a folder to start from, or for a failover to end.</summary>
    public bool MayDelayFirstCopy { get; init; }

    /// <summary>Whether a mirror whose link is still down gets a sync over the peer port instead.</summary>
    public bool MayBypassLink { get; init; }
}

internal enum RoundOutcome
{
    /// <summary>The standby is complete, and follows the data.</summary>
    Current,

    /// <summary>Nothing has failed, but the standby lacks writes.</summary>
    Behind,

    /// <summary>The round had no work, or its work cannot begin yet.</summary>
    Skipped,
    Failed,
}

/// <param name="Error">Why the round failed, or empty.</param>
internal sealed record RoundResult(RoundOutcome Outcome, string Error = "")
{
    public static readonly RoundResult Current = new(RoundOutcome.Current);
    public static readonly RoundResult Behind = new(RoundOutcome.Behind);
    public static readonly RoundResult Skipped = new(RoundOutcome.Skipped);

    /// <summary>Whether the instance's node answers although its sender does not connect, usually because of a firewall.</summary>
    public bool IsLinkDown { get; init; }

    /// <summary>How long the history took, or null if the round did not get to it.</summary>
    public TimeSpan? HistoryTime { get; init; }

    public static RoundResult Failed(string error) => new(RoundOutcome.Failed, error);
}

/// <summary>What a node knows about one of its standbys.</summary>
/// <param name="IsRequested">Whether work on this node waits for a round.</param>
/// <param name="IsLastRequested">Whether the instance's machine waits for a round before it shuts down.</param>
internal sealed record StandbyDemand(Assignment Assignment, StandbyCopy? Copy, bool IsRequested, bool IsLastRequested);
