namespace Benchmarks.Flushing;

/// <summary>The start and end of a successful fdatasync or fsync, or of a client's write, in wall-clock microseconds.</summary>
internal readonly record struct Interval(long Start, long End)
{
    public bool Contains(Interval other) => Start <= other.Start && other.End <= End;
}
