namespace Benchmarks.Flushing;

/// <summary>The start and end of a successful fdatasync or fsync, or of a client's write, in wall-clock microseconds.</summary>
internal readonly record struct Interval(long Began, long Ended)
{
    public bool Holds(Interval other) => Began <= other.Began && other.Ended <= Ended;
}
