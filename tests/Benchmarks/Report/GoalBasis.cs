namespace Benchmarks.Report;

internal enum GoalBasis
{
    Ratio,
    Value,
}
