namespace Benchmarks.Report;

/// <summary>The required value and the target value of a metric.</summary>
/// <param name="Basis">Whether the goal applies to the ratio to the other product or to the value itself.</param>
internal sealed record Goal(string Metric, GoalBasis Basis, Better Better, double Must, double Aim)
{
    public static IReadOnlyList<Goal> All { get; } =
    [
        new("write-64 rate", GoalBasis.Ratio, Better.Higher, 1, 1.5),
        new("write-64 p99", GoalBasis.Ratio, Better.Lower, 0.8, 0.4),
        new("read-64 rate", GoalBasis.Ratio, Better.Higher, 2, 3),
        new("failover-kill median", GoalBasis.Ratio, Better.Lower, 0.5, 0.3),
        new("failover-stop median", GoalBasis.Ratio, Better.Lower, 0.5, 0.3),
        new("leader-changes terms", GoalBasis.Value, Better.Lower, 0, 0),
        new("restart", GoalBasis.Ratio, Better.Lower, 1.2, 0.7),
        new("cold-start median", GoalBasis.Ratio, Better.Lower, 1, 0.6),
        new("memory fresh", GoalBasis.Ratio, Better.Lower, 3, 2.3),
        new("memory full", GoalBasis.Ratio, Better.Lower, 1.1, 0.7),
        new("idle processor time", GoalBasis.Ratio, Better.Lower, 2, 1),
    ];

    /// <summary>Returns the highest goal that the value reaches.</summary>
    public string Verdict(double metric) =>
        (Reached(metric, Aim), Reached(metric, Must)) switch
        {
            (true, _) => "aim",
            (_, true) => "must",
            _ => "MISSED",
        };

    private bool Reached(double metric, double limit) => Better == Better.Higher ? metric >= limit : metric <= limit;
}
