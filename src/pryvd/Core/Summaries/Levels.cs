using Pryv.V1;

namespace Pryvd.Summaries;

/// <summary>The values of <see cref="StateSummary.Level"/>.</summary>
internal static class Levels
{
    public const string Bad = "bad";
    public const string Warning = "warning";
    public const string Busy = "busy";
    public const string Idle = "idle";
    public const string Good = "good";

    private static readonly string[] WorstFirst = [Bad, Warning, Busy, Idle, Good];

    /// <summary>The worst level has the lowest rank.</summary>
    public static int RankOf(string level) => Array.IndexOf(WorstFirst, level);

    public static bool IsProblem(string level) => level is Bad or Warning;

    /// <summary>Returns the level of a state that a node reports for an instance or a part.</summary>
    public static string ForState(string state) =>
        state switch
        {
            "healthy" or "done" or "scheduled" => Good,
            "stopped" => Idle,
            "pending" or "fetching" or "preparing" or "starting" => Busy,
            "unknown" => Warning,
            _ => Bad,
        };

    public static StateSummary Create(string level, string state, string text = "") =>
        new()
        {
            Level = level,
            State = state,
            Text = text,
        };
}
