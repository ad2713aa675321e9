namespace Benchmarks.Components;

/// <summary>Counts answered and rejected reports, and the bytes in both directions before encryption.</summary>
internal sealed class ReportCounts
{
    private long _answered;
    private long _refused;
    private long _bytes;
    private volatile string _lastRejection = "";

    /// <summary>The reason for the most recent rejection.</summary>
    public string LastRejection => _lastRejection;

    public (long Answered, long Refused, long Bytes) Now =>
        (Interlocked.Read(ref _answered), Interlocked.Read(ref _refused), Interlocked.Read(ref _bytes));

    /// <param name="bytes">Combined size of the report and its reply.</param>
    /// <param name="rejection">Empty if the report was accepted.</param>
    public void Add(int bytes, string rejection)
    {
        Interlocked.Increment(ref rejection.Length == 0 ? ref _answered : ref _refused);
        Interlocked.Add(ref _bytes, bytes);
        _lastRejection = rejection.Length > 0 ? rejection : _lastRejection;
    }
}
